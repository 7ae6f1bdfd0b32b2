using System.Text;
using Gache.Simulation.Watching;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Transactions;
using Xunit;

namespace Gache.Simulation.Tests.Checker;

/// <summary>The initial values of a watch may lack a key only if its deadline had passed at <c>ready</c>.</summary>
public sealed class InitialValuesTests : IDisposable
{
    private const int Keys = 20; // more than an entry deletes beside its command
    private const ulong TtlMilliseconds = 2_000;

    private readonly KeyValueStore store = new();
    private readonly CommittedChanges changes;
    private TimeSpan now;

    /// <summary>The keys expire at second 2. Some are deleted then, and the others at second 5.</summary>
    public InitialValuesTests()
    {
        changes = new CommittedChanges(() => now, static violation => Assert.Fail($"{violation}"));
        store.Observe(changes.ObserverOf(default, store));
        TxnOperation[] sets =
        [
            .. Enumerable.Range(0, Keys).Select(static n => new TxnOperation(
                TxnOperationKind.Set, Encoding.ASCII.GetBytes($"{{a}}{n}"), "1"u8.ToArray(), TtlMilliseconds: TtlMilliseconds)),
        ];
        Apply(second: 0, new TxnCommand([], sets, []).Encode());
        Apply(second: 1, Command.EncodeDelete("other"u8));
        Apply(second: 2, Command.EncodeDelete("other"u8));
        Assert.InRange(store.ExpiredKeys, 1, Keys - 1);
        Apply(second: 5, Command.EncodeTime(0));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, Keys)]
    public void A_missing_key_is_excused_from_its_deadline_on(int readySecond, int excused)
    {
        CommittedChange[][] histories = [.. changes.InOrder.GroupBy(static change => change.Key).Select(static ofKey => ofKey.ToArray())];

        Assert.All(
            histories, static ofKey => Assert.Equal([KeyChangeKind.Put, KeyChangeKind.Expire], ofKey.Select(static one => one.Kind)));
        Assert.Equal(excused, histories.Count(ofKey => changes.MayBeLeftOut(ofKey[0], ofKey[1], TimeSpan.FromSeconds(readySecond))));
    }

    public void Dispose() => store.Dispose();

    private void Apply(int second, byte[] command)
    {
        now = TimeSpan.FromSeconds(second);
        Command.StampTime(command, (ulong)now.TotalMilliseconds);
        store.Apply(store.AppliedIndex + 1, command);
    }
}
