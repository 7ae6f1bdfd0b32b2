using System.Text;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Commands on large values log, copy and allocate only what they must.</summary>
public sealed class LargeValueCostTests
{
    [Theory]
    [InlineData("BITOP OR t a b")]
    [InlineData("BITOP NOT t a")]
    [InlineData("BITOP ONE t a b")]
    [InlineData("PFMERGE t h")]
    [InlineData("PFADD h new")]
    [InlineData("SETRANGE s 9000 abc")]
    [InlineData("APPEND s abc")]
    public void A_computed_string_logs_only_its_difference_from_level_11_on(string line)
    {
        using TestKeys old = new(FeatureLevels.Oldest), keys = new();
        foreach (TestKeys each in (TestKeys[])[old, keys])
        {
            each.Ask("SET", "a", new string('a', 100_000));
            each.Ask("SET", "b", new string('b', 90_000));
            each.Ask("SET", "s", new string('s', 10_000));
            each.Ask(["PFADD", "h", .. Enumerable.Range(0, 5_000).Select(static i => $"{i}")]);
            if (line.Contains(" t ", StringComparison.Ordinal)) each.Ask(line);
            each.Ask("SETRANGE a 50000 changed");
            each.Ask("PFADD h one two three");
            each.Ask(line);
        }

        Assert.InRange(old.LoggedBytes, 10_000, 101_000);
        Assert.InRange(keys.LoggedBytes, 1, 200);
        Assert.Equal(old.Run(RandomLines.ArgsOf(["MGET", "t", "h", "s"])), keys.Run(RandomLines.ArgsOf(["MGET", "t", "h", "s"])));
    }

    [Fact]
    public void A_count_follows_each_change_of_its_value()
    {
        using var keys = new TestKeys();
        for (int i = 0; i < 300; i++)
        {
            keys.Ask($"PFADD h {i}");
            string count = keys.Ask("PFCOUNT h missing");
            keys.Play($"PFCOUNT h => {count} | PFCOUNT h => {count}");
        }
    }

    [Fact]
    public void Persist_neither_logs_nor_copies_a_large_value()
    {
        using var keys = new TestKeys();
        string text = new('v', 10_000);
        keys.Play($"SET s {text} EX 100 => +OK | PERSIST s => :1");
        Assert.Equal(0, keys.Store.DerivedBytes);
        keys.Play($"JSON.SET j $ \"{text}\" => +OK | EXPIRE j 100 => :1");
        ulong revision = keys.Store.Revision;
        keys.Play("PERSIST j => :1");
        Assert.InRange(keys.LoggedBytes, 1, 100);
        Assert.True(keys.Store.Revision > revision, "WATCH would miss the command");
        keys.Play($"TTL s => :-1 | GET s => {text} | TTL j => :-1 | JSON.GET j => \"{text}\"");
    }

    [Fact]
    public void Large_replies_of_one_request_are_allocated_once()
    {
        using var keys = new TestKeys();
        byte[] value = Encoding.ASCII.GetBytes(new string('v', 50_000));
        var kept = new ReadOnlyMemory<byte>[8];
        Answer(); // fills the pool
        ReadOnlyMemory<byte> first = kept[0];
        value.AsSpan().Fill((byte)'w');
        long before = GC.GetAllocatedBytesForCurrentThread();

        Answer();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 400_000, 450_000);
        Assert.False(first.Span.ContainsAnyExcept((byte)'v'));
        Assert.All(kept, reply => Assert.Equal(value, reply.ToArray()));

        void Answer()
        {
            using var share = new BudgetShare(new ByteBudget(long.MaxValue));
            var replies = ReplyBuffer.Borrow(share, new AppliedKeys(keys.Store));
            replies.BeginReply(0, 1 << 20);
            for (int i = 0; i < kept.Length; i++) new RespWriter(replies).Raw(value);
            for (int i = 0; i < kept.Length; i++) kept[i] = replies.Keep(i * value.Length, value.Length);
            replies.End();
        }
    }
}
