using System.Text;
using Gache.Commands;

namespace Gache.Node.Commands;

/// <summary>Keeps the commands that the scripts of a request call, until it has ended. MONITOR must not show an undone run.</summary>
/// <param name="feed">Gets the commands.</param>
internal sealed class ScriptTrace(MonitorFeed feed)
{
    private const int BytesOfCommand = 32;
    private const int BytesOfArgument = 8;

    private readonly List<(int Database, RespArgs Args)> kept = []; // the first commands
    private (int Commands, long Bytes) all, beforeCall;

    /// <summary>Adds a command. Beyond a page of the feed it is only counted (P10).</summary>
    public void Add(int database, RespArgs args)
    {
        all = (all.Commands + 1, all.Bytes + BytesOfCommand + args.Length + ((long)args.Count * BytesOfArgument));
        if (all.Bytes <= feed.MaxPageBytes) kept.Add((database, args));
    }

    /// <summary>Ends a call, and forgets its commands if it was undone.</summary>
    public void EndCall(bool isUndone)
    {
        all = beforeCall = isUndone ? beforeCall : all;
        if (kept.Count > all.Commands) kept.RemoveRange(all.Commands, kept.Count - all.Commands);
    }

    /// <summary>Gives the commands to the feed.</summary>
    public void Show()
    {
        foreach ((int database, RespArgs args) in kept) feed.Add(database, "lua", args);
        if (all.Commands == kept.Count) return;
        ReadOnlyMemory<byte> rest = Encoding.ASCII.GetBytes($"... ({all.Commands - kept.Count} more commands)");
        feed.Add(0, "lua", RespArgs.Of(rest));
    }
}
