namespace Gache.EndToEnd.Harness;

/// <summary>Runs clients in the background of a test, and passes their failures on to it.</summary>
internal sealed class BackgroundClients : IAsyncDisposable
{
    private static readonly TimeSpan RestAfterError = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource stop = new();
    private readonly ClientSpeed speed = new();
    private readonly Task[] tasks;

    /// <summary>Starts the clients.</summary>
    /// <param name="clients">Each function sends the next request of one client. It returns false after an error.</param>
    public BackgroundClients(IEnumerable<Func<Task<bool>>> clients) => tasks = [.. clients.Select(next => Task.Run(() => RunAsync(next)))];

    /// <summary>Waits for progress of the clients. Throws if one of them has failed.</summary>
    public Task UntilAsync(string what, Func<bool> isTrue) => speed.HurryUntilAsync(what, () =>
    {
        ThrowIfFailed();
        return Task.FromResult(isTrue());
    });

    /// <summary>Throws the exception of a client that has failed.</summary>
    public void ThrowIfFailed() => Array.Find(tasks, static task => task.IsFaulted)?.GetAwaiter().GetResult();

    /// <summary>Stops the clients after their present requests. Throws if one of them has failed.</summary>
    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(tasks);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stop.Dispose();
    }

    private async Task RunAsync(Func<Task<bool>> next)
    {
        while (!stop.IsCancellationRequested) await (await next() ? speed.RestAsync() : Task.Delay(RestAfterError));
    }
}
