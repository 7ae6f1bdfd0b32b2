using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Locking;

/// <summary>A node with its own folder, for locks. It ends with the test.</summary>
internal sealed class LockNode : IAsyncDisposable
{
    private readonly TestFolder folder = new();
    private readonly Node node;

    private LockNode() => node = new Node("node", folder["data"]) { HasRaft = false, From = folder.Path };

    public string At => node.Api;

    public string Folder => folder.Path;

    /// <summary>Returns a path in the folder.</summary>
    public string this[string name] => folder[name];

    public static async Task<LockNode> StartAsync()
    {
        var started = new LockNode();
        await started.node.StartReadyAsync();
        return started;
    }

    /// <summary>Returns the remaining time of the lock without another renewal. Null means that the lock is free.</summary>
    public async Task<TimeSpan?> LeftAsync(string name)
    {
        Answer answer = await Wait.ForAnswerAsync(() => node.Client.SendAsync(HttpMethod.Get, node.Key(name)));
        if (answer.Status == 404) return null;
        return TimeSpan.FromMilliseconds(long.Parse(answer.Headers["Gache-Expires-In"], CultureInfo.InvariantCulture));
    }

    /// <summary>Pauses the node. It still accepts requests, but answers none.</summary>
    public void Pause() => node.Process.Send(UnixSignal.Stop);

    /// <summary>Takes the lock from its holder, as an operator may do.</summary>
    public Task TakeAwayAsync(string name) => Wait.ForAnswerAsync(() => node.Client.SendAsync(HttpMethod.Delete, node.Key(name)));

    public async ValueTask DisposeAsync()
    {
        await node.DisposeAsync();
        folder.Dispose();
    }
}
