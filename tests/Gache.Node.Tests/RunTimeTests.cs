using Gache.Commands;
using Gache.Commands.Tests;
using Gache.Node.Commands;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Effects;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Node.Tests;

/// <summary>P19: a command's run time decides about its turns, so it must not have the work of other clients.</summary>
public sealed class RunTimeTests : IDisposable
{
    private static readonly string Value = new('v', 300);

    private readonly KeyValueStore store = new();

    public void Dispose() => store.Dispose();

    /// <summary>The clock here advances only when the store grows.</summary>
    [Theory]
    [InlineData("HSET key# field value", "MGET a b")]
    [InlineData("HSET large new# VALUE", "HSCAN large 0")]
    public void A_command_is_not_charged_for_storing_what_others_have_deferred(string write, string read)
    {
        var keys = new Rehearsal(store, maxEntryBytes: 14 << 20);
        keys.Begin(default);
        for (int i = 0; i < 600; i++) Run(keys, $"HSET large old{i} VALUE");
        foreach (byte[] entry in keys.End()) store.Apply(store.AppliedIndex + 1, entry);

        keys.Begin(default);
        for (int i = 0; i < 50; i++) Run(keys, write.Replace("#", $"{i}", StringComparison.Ordinal));
        long before = store.DataBytes;
        Assert.Equal(0, Run(keys, read));
        Assert.InRange(store.DataBytes - before, 1_000, long.MaxValue);
        Assert.NotEqual(0, Run(keys, "MSET a VALUE b VALUE"));
        keys.End();
    }

    /// <summary>Returns the run time of a command.</summary>
    private long Run(Rehearsal keys, string line)
    {
        RespArgs args = RandomLines.ArgsOf(line.Replace("VALUE", Value, StringComparison.Ordinal).Split(' '));
        var call = new CommandCall([new Invocation(CommandTable.Find(args.Span(0))!, args)]) { Options = new(false, 1 << 20, 1 << 20) };
        using var share = new BudgetShare(new ByteBudget(64 << 20));
        var parts = new CommandParts(new ByteBudget(64 << 20), NullLogger.Instance) { Clock = () => store.DataBytes };
        new ShardRequest([call], share, ReadLevel.Linearizable, 0, isLong: false, default) { Parts = parts }.Run(keys, noSpace: null);
        return call.RunMicroseconds;
    }
}
