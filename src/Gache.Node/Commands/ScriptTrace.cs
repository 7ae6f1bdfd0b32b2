using System.Text;
using Gache.Commands;
using Gache.Store;

namespace Gache.Node.Commands;

/// <summary>Keeps the commands that the scripts of a request call, until it has ended. MONITOR must not show an undone run.</summary>
/// <param name="feed">Gets the commands.</param>
internal sealed class ScriptTrace(MonitorFeed feed)
{
    private const int BytesOfCommand = 32;
    private const int BytesOfArgument = 8;

    private readonly List<(int Database, RespArgs Args)> kept = []; // the first commands
    private readonly List<(int Database, int Commands)> omitted = []; // for each call
    private (int Commands, long Bytes) all, beforeCall;
    private int lastDatabase;

    /// <summary>Adds a command. Beyond a page of the feed it is only counted (P10).</summary>
    public void Add(int database, RespArgs args)
    {
        if (!feed.Shows(database)) return;
        lastDatabase = database;
        all = (all.Commands + 1, all.Bytes + BytesOfCommand + args.Length + ((long)args.Count * BytesOfArgument));
        if (all.Bytes <= feed.MaxPageBytes) kept.Add((database, args));
    }

    /// <summary>Ends a call, and forgets its commands if it was undone.</summary>
    public void EndCall(bool isUndone)
    {
        if (!isUndone && all.Commands - Math.Max(kept.Count, beforeCall.Commands) is > 0 and var count) omitted.Add((lastDatabase, count));
        all = beforeCall = isUndone ? beforeCall : all;
        if (kept.Count > all.Commands) kept.RemoveRange(all.Commands, kept.Count - all.Commands);
    }

    /// <summary>Gives the commands to the feed.</summary>
    public void Show()
    {
        foreach ((int database, RespArgs args) in kept) feed.Add(database, "lua", args);
        foreach (IGrouping<Scope, int> counts in omitted.GroupBy(static one => Scope.OfDatabase(one.Database), static one => one.Commands))
        {
            ReadOnlyMemory<byte> rest = Encoding.ASCII.GetBytes($"... ({counts.Sum()} more commands)");
            feed.Add(counts.Key.DatabaseOf(0), "lua", RespArgs.Of(rest));
        }
    }
}
