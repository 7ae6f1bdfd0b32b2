using System.Globalization;
using System.Text;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;

namespace Gache.Simulation.Many;

/// <summary>
/// Moves money between the accounts of a ledger by transactions, and sometimes reads all accounts at once. Repeats each request unchanged
/// until it is answered.
/// </summary>
internal sealed class Banker
{
    private static readonly TimeSpan MostThinking = TimeSpan.FromSeconds(1);
    private const double Looks = 0.3;
    private const double NeedlessRepeats = 0.2;

    private readonly int number;
    private readonly World world;
    private readonly SeededRandom random;
    private readonly Ledger ledger;
    private int transfers;
    private bool isStopped;

    /// <summary>Creates a banker that starts after a first pause.</summary>
    public Banker(int number, World world, SeededRandom random, Ledger ledger)
    {
        (this.number, this.world, this.random, this.ledger) = (number, world, random, ledger);
        Think();
    }

    /// <summary>True once the banker has no pending request and will send no more.</summary>
    public bool IsIdle { get; private set; }

    /// <summary>Sends no new requests from now on. Pending ones are still completed.</summary>
    public void Stop() => isStopped = true;

    /// <summary>Reads all accounts a last time.</summary>
    public void LookAgain()
    {
        IsIdle = false;
        Look();
    }

    private void Think() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostThinking), () =>
    {
        if (isStopped) IsIdle = true;
        else if (random.Chance(Looks)) Look();
        else Transfer();
    });

    private void Look()
    {
        BankOperation operation = ledger.Invoke(new BankOperation(0, 0, 0, IsLook: true));
        TxnOperation[] gets = [.. Enumerable.Range(0, Ledger.Accounts).Select(i => new TxnOperation(TxnOperationKind.Get, Account(i))),
            new TxnOperation(TxnOperationKind.Get, Count)];
        Send(operation, new TxnCommand([], gets, []), _ => Think());
    }

    private void Transfer()
    {
        (int from, int to, long amount) = (random.Next(Ledger.Accounts), random.Next(Ledger.Accounts), 1 + random.Next(60));
        BankOperation operation = ledger.Invoke(new BankOperation(from, to, amount, IsLook: false));
        byte[] name = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"b{number}-{++transfers}"));
        var txn = new TxnCommand(
            [new TxnCompare(Count, null)],
            [Add(Account(from), -amount, min: 0), Add(Account(to), amount), Add(Count, 1)],
            [.. Enumerable.Range(0, Ledger.Accounts).Select(i => Set(Account(i), Ledger.Opening)), Set(Count, 0)],
            name);
        Send(operation, txn, first =>
        {
            if (!random.Chance(NeedlessRepeats))
            {
                Think();
                return;
            }

            Ask(txn, again =>
            {
                if (!again.Body.AsSpan().SequenceEqual(first.Body) || again.Status != first.Status)
                    world.Fail(new("a repeat got another answer", $"{operation}: first {first.Status}, then {again.Status}"));
                Think();
            });
        });
    }

    private void Send(BankOperation operation, TxnCommand txn, Action<WriteAnswer> then) => Ask(txn, answer =>
    {
        ledger.Complete(operation, answer);
        world.Trace?.Add("banker", $"{number}: {operation} came to {answer.Status}");
        then(answer);
    });

    /// <summary>Repeats a request while its slots are in different shards. The slots are at rest when the banker stops.</summary>
    private void Ask(TxnCommand txn, Action<WriteAnswer> then) => Errand.Write(world, random, FirstKeyOf(txn), txn.Encode, answer =>
    {
        if (isStopped || answer.Status is not (ApplyStatus.SlotElsewhere or ApplyStatus.SlotMoving)) then(answer);
        else world.Scheduler.After(random.Between(TimeSpan.Zero, MostThinking), () => Ask(txn, then));
    });

    private static byte[] FirstKeyOf(TxnCommand txn) => (txn.Compare.Count > 0 ? txn.Compare[0].Key : txn.Then[0].Key).ToArray();

    private byte[] Account(int i) => ledger.Keys[i];

    private byte[] Count => ledger.Keys[Ledger.Accounts];

    private static TxnOperation Add(byte[] key, long delta, long min = long.MinValue) =>
        new(TxnOperationKind.Add, key, default, new CounterTerms(delta, min));

    private static TxnOperation Set(byte[] key, long number) =>
        new(TxnOperationKind.Set, key, Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));
}
