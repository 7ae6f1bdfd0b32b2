using Gache.EndToEnd.Harness;

namespace Gache.Outside.StandIn;

/// <summary>Runs <c>gache redis-server</c> or a real Redis on one folder, one after the other.</summary>
internal sealed class FolderServer : IAsyncDisposable
{
    private readonly int port = Ports.Free();

    public TestFolder Folder { get; } = new();

    public Dictionary<string, string> Variables { get; } = [];

    public ChildProcess Process { get; private set; } = null!;

    public RespClient Client { get; private set; } = null!;

    /// <summary>Kills the last server, and starts the next. Returns false if that ends before it is ready.</summary>
    public async Task<bool> TryStartAsync(bool isGache, params string[] settings)
    {
        await KillAsync();
        string[] args = ["redis-server", "--port", $"{port}", "--bind", "127.0.0.1", .. settings];
        Process = new ChildProcess("server", isGache ? ServerBinary.Path : args[0], isGache ? args : args[1..], Folder.Path, Variables);
        await Wait.UntilAsync("the server is ready", () => Process.HasExited || Process.Output.Contains("Ready to accept connections"));
        if (Process.HasExited)
        {
            await Process.ExitAsync();
            return false;
        }

        Client = await ConnectAsync();
        return true;
    }

    public async Task StartAsync(bool isGache, params string[] settings) =>
        Assert.True(await TryStartAsync(isGache, settings), $"{Process.Log}");

    public Task<RespClient> ConnectAsync() => RespClient.OpenAsync(port);

    public async Task ExpectAsync(string command, string partOfReply) =>
        Assert.Contains(partOfReply, await Client.AskLineAsync(command), StringComparison.Ordinal);

    public Task WaitForInfoAsync(string line) =>
        Wait.UntilAsync(line, async () => (await Client.AskLineAsync("INFO persistence")).Contains(line, StringComparison.Ordinal));

    /// <summary>Ends the server with a command, or with SIGTERM if that is null.</summary>
    public async Task StopAsync(string? command = null)
    {
        if (command is not null) await Client.SendAsync(RespClient.Encode(command.Split(' ')));
        else Process.Send(UnixSignal.Terminate);
        Assert.True(await Process.ExitAsync(Wait.Deadline) == 0, $"{Process.Log}");
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Folder.Dispose();
    }

    private async Task KillAsync()
    {
        Client?.Dispose();
        if (Process is null) return;
        if (!Process.HasExited) await Process.KillAsync();
        await Process.DisposeAsync();
    }
}
