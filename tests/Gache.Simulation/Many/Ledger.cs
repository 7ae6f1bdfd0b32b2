using System.Globalization;
using System.Text;
using Gache.Replication.Proposals;
using Gache.Simulation.Checker;
using Gache.Store;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Simulation.Many;

/// <summary>A transfer, or a reading of all accounts.</summary>
internal sealed record BankOperation(int From, int To, long Amount, bool IsLook)
{
    /// <summary>The positions of the request and of its answer in the order of all events; 0 while there is no answer.</summary>
    public (long Invoked, long Completed) Places { get; set; }

    /// <summary>The status that apply returned.</summary>
    public ApplyStatus Status { get; set; }

    /// <summary>The results of the transaction; null if it was declined.</summary>
    public TxnAnswer? Answer { get; set; }
}

/// <summary>
/// All requests of one bank's bankers with their answers. Checks that each transfer took effect completely and once, at one time
/// between request and answer.
/// </summary>
/// <remarks>
/// Each transfer increments a count. So its own answer tells its position among all transfers, and each reading tells after how many it
/// was. Only one order can explain all answers, and it only has to be checked.
/// </remarks>
/// <param name="keys">The keys of the accounts, and then that of the count.</param>
internal sealed class Ledger(byte[][] keys)
{
    /// <summary>The number of accounts.</summary>
    public const int Accounts = 3;

    /// <summary>The opening balance of each account.</summary>
    public const long Opening = 100;

    private readonly List<BankOperation> operations = [];
    private long place;

    /// <summary>The keys of the accounts, and then that of the count.</summary>
    public byte[][] Keys => keys;

    /// <summary>The number of transfers that were carried out.</summary>
    public int Transfers => operations.Count(one => !one.IsLook && one.Answer is { Succeeded: true });

    /// <summary>Returns a ledger whose keys share a tag, and so a slot.</summary>
    public static Ledger InOneSlot(string tag) =>
        new([.. Enumerable.Range(0, Accounts + 1).Select(i => Encoding.ASCII.GetBytes($"{{{tag}}}account{i}"))]);

    /// <summary>Returns a ledger with one key that has the tag. The others are in random slots of the same shard.</summary>
    public static Ledger InRandomSlots(string tag, IEnumerable<SlotSet> shards, SeededRandom random)
    {
        byte[] tagged = Encoding.ASCII.GetBytes($"{{{tag}}}spread");
        SlotSet owned = shards.First(slots => slots.Contains(Slot.Of(tagged)));
        IEnumerable<byte[]> names = Enumerable.Range(random.Next(1 << 20), Slot.Count).Select(i => Encoding.ASCII.GetBytes($"account{i}"));
        List<byte[]> spread = [.. names.Where(key => owned.Contains(Slot.Of(key))).Take(Accounts)];
        spread.Insert(random.Next(Accounts + 1), tagged);
        return new Ledger([.. spread]);
    }

    /// <summary>Records a request.</summary>
    public BankOperation Invoke(BankOperation operation)
    {
        operation.Places = (++place, 0);
        operations.Add(operation);
        return operation;
    }

    /// <summary>Records the answer to a request.</summary>
    public void Complete(BankOperation operation, WriteAnswer answer)
    {
        operation.Places = (operation.Places.Invoked, ++place);
        operation.Status = answer.Status;
        operation.Answer = answer.Status == ApplyStatus.Done ? TxnAnswer.Parse(answer.Body) : null;
    }

    /// <summary>Checks all answers. Call this when no request is pending.</summary>
    public Violation? Check()
    {
        var bySerial = new SortedDictionary<long, BankOperation>();
        int openings = 0;
        foreach (BankOperation one in operations)
        {
            if (one.Places.Completed == 0) return new("a transaction without an answer", $"{one}");
            if (one.Status is not (ApplyStatus.Done or ApplyStatus.OutOfRange or ApplyStatus.SlotElsewhere or ApplyStatus.SlotMoving))
                return new("a transaction came to what it cannot", $"{one}");
            if (one.Answer is { Succeeded: false } && ++openings > 1) return new("the accounts were opened twice", $"{one}");
            if (one is { IsLook: false, Answer.Succeeded: true } && !bySerial.TryAdd(SerialOf(one), one))
                return new("two transfers at one place", $"{one} and {bySerial[SerialOf(one)]}");
        }

        return CheckBalances(bySerial) ?? CheckMoments();
    }

    /// <summary>Checks that the transfers, in their order, lead to the balances that each transfer and each reading reported.</summary>
    private Violation? CheckBalances(SortedDictionary<long, BankOperation> bySerial)
    {
        long[] balances = [.. Enumerable.Repeat(Opening, Accounts)];
        var states = new List<long[]> { balances.ToArray() };
        foreach ((long serial, BankOperation one) in bySerial)
        {
            if (serial != states.Count)
                return new("a transfer is missing, or was done twice", $"after {states.Count - 1} comes {serial}: {one}");
            balances[one.From] -= one.Amount;
            if (one.Answer!.Results[0].Number != balances[one.From] || balances[one.From] < 0)
                return new("a transfer took from another balance", $"{one} told {one.Answer.Results[0].Number}, is {balances[one.From]}");
            balances[one.To] += one.Amount;
            if (one.Answer.Results[1].Number != balances[one.To])
                return new("a transfer gave to another balance", $"{one} told {one.Answer.Results[1].Number}, is {balances[one.To]}");
            states.Add(balances.ToArray());
        }

        foreach (BankOperation look in operations.Where(one => one is { IsLook: true, Answer: not null } && one.Answer.Results[0].Existed))
        {
            long[] seen = [.. look.Answer!.Results.Take(Accounts).Select(NumberOf)];
            long serial = SerialOf(look);
            if (serial < 0 || serial >= states.Count || !seen.SequenceEqual(states[(int)serial]))
                return new("a look saw what never was", $"{string.Join(", ", seen)} at {serial} of {states.Count - 1}");
        }

        return null;
    }

    /// <summary>Checks that a request which was answered before another one was sent also comes before it in the order.</summary>
    private Violation? CheckMoments()
    {
        var answered = new Queue<BankOperation>(operations.Where(one => one.Answer is not null).OrderBy(one => one.Places.Completed));
        long latest = -1;
        foreach (BankOperation one in operations.Where(one => one.Answer is not null)) // in the order of the requests
        {
            while (answered.TryPeek(out BankOperation? before) && before.Places.Completed < one.Places.Invoked)
                latest = Math.Max(latest, SerialOf(answered.Dequeue()));
            bool isLate = one.IsLook || one.Answer is { Succeeded: false } ? SerialOf(one) < latest : SerialOf(one) <= latest;
            if (isLate)
                return new("a transaction at a moment before it was asked", $"{one} at {SerialOf(one)}, {latest} was answered before");
        }

        return null;
    }

    /// <summary>Returns the number of transfers right after a request; -1 before the accounts were opened.</summary>
    private static long SerialOf(BankOperation one) =>
        one.IsLook ? one.Answer!.Results[^1].Existed ? NumberOf(one.Answer.Results[^1]) : -1 : one.Answer!.Succeeded
            ? one.Answer.Results[^1].Number : 0;

    private static long NumberOf(TxnResult result) =>
        long.TryParse(
            Encoding.ASCII.GetString(result.Value.Span), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : long.MinValue;
}
