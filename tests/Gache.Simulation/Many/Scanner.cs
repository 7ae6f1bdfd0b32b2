using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Simulation.Workload;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Simulation.Many;

/// <summary>
/// Writes some keys that stay, and then scans all keys, page by page, again and again. Each scan must report each of these keys exactly
/// once. Scans take turns: in key order, by slot with merged pages, and by slot with single pages.
/// </summary>
internal sealed class Scanner
{
    private const int Stable = 12;
    private const int KeysOfPage = 3; // small, so that a scan has many pages, and slots move and nodes crash during it
    private const int KeysOfOrderedPage = 8; // such a page asks every shard
    private const ulong TtlMilliseconds = 1_000_000_000; // of the first stable key; no world lasts that long
    private static readonly TimeSpan MostThinking = TimeSpan.FromMilliseconds(400);

    private readonly World world;
    private readonly SeededRandom random;
    private readonly List<byte[]> stable;
    private readonly List<ScannedKey> told = [];
    private int written;
    private bool isStopped;
    private ScanMerge? merge; // used in scans whose pages skip the slots of other shards and are combined
    private ulong pages;

    /// <summary>Starts to write the keys.</summary>
    public Scanner(World world, SeededRandom random, WorkloadOptions workload)
    {
        (this.world, this.random) = (world, random);
        stable = [.. Enumerable.Range(0, Stable).Select(i => Encoding.ASCII.GetBytes(string.Create(
            CultureInfo.InvariantCulture, $"{(workload.Tags == 0 ? "" : $"{{s{i % workload.Tags}}}")}stays{i}")))];
        Write();
    }

    /// <summary>The number of completed scans.</summary>
    public int Scans { get; private set; }

    /// <summary>True once nothing is pending and nothing more will be sent.</summary>
    public bool IsIdle { get; private set; }

    /// <summary>Starts no new scan. The present one is completed.</summary>
    public void Stop() => isStopped = true;

    /// <summary>Pages grow during a scan, so that it also ends among the many keys of other clients.</summary>
    private int MoreKeys => Math.Min(500, (told.Count + (merge?.Keys.Count ?? 0)) / 4);

    private bool IsInKeyOrder => Scans % 3 == 0;

    private void Write()
    {
        byte[] key = stable[written];
        _ = new Errand(world, random, async machine =>
        {
            // Writing it twice changes nothing for a scan.
            var expiring = new TxnOperation(TxnOperationKind.Set, key, "stays"u8.ToArray(), TtlMilliseconds: TtlMilliseconds);
            byte[] command = key == stable[0] ? new TxnCommand([], [expiring], []).Encode() : Command.EncodeSet(key, "stays"u8);
            WriteAnswer answer = await machine.WriteAsync(key, command).ConfigureAwait(false);
            return (answer.Refusal is null ? Written : null, answer.Refusal);
        });

        void Written()
        {
            if (++written < Stable) Write();
            else Begin();
        }
    }

    private void Begin()
    {
        told.Clear();
        merge = Scans % 3 == 1 ? new ScanMerge(ScanPosition.Start, Slot.Count - 1, int.MaxValue, int.MaxValue) : null;
        if (IsInKeyOrder) Read(PageAfter(default));
        else Read(ScanPosition.Start);
    }

    private OrderedMerge PageAfter(ReadOnlyMemory<byte> key) =>
        new(new OrderedQuery(default, key, SlotSet.All, KeysOfOrderedPage + MoreKeys, ScanQuery.MaxBytesOfPage) { WithExpiry = true });

    private void Read(OrderedMerge page) => _ = new Errand(world, random, async machine =>
    {
        if (page.IsComplete) return (null, null); // a late attempt; nobody takes its answer
        Inspected<OrderedPage> answer = await machine.ScanAsync(page.Rest).ConfigureAwait(false);
        return (answer.Seen is { } part ? () => Told(page, part) : null, answer.Refusal);
    });

    private void Told(OrderedMerge page, OrderedPage part)
    {
        page.Add(part);
        if (page.IsComplete) told.AddRange(page.Keys);
        OrderedMerge next = page.IsComplete ? PageAfter(page.Through) : page;
        if (page.IsComplete && page.Through.IsEmpty) End();
        else world.Scheduler.After(random.Between(TimeSpan.Zero, MostThinking), () => Read(next));
    }

    private void Read(ScanPosition from) => _ = new Errand(world, random, async machine =>
    {
        var query = new ScanQuery(
            default, from, Slot.Count - 1, KeysOfPage + MoreKeys, ScanQuery.MaxBytesOfPage, WithValues: false,
            PassesForeign: merge is not null);
        Inspected<ScanPage> answer = await machine.ScanAsync(query with { WithExpiry = true }).ConfigureAwait(false);
        return (answer.Seen is { } page ? () => Told(from, page) : null, answer.Refusal);
    });

    private void Told(ScanPosition from, ScanPage page)
    {
        // Each page counts as that of another node, so that the statements of an old page about later slots are used, too.
        merge?.Add(new NodeId(++pages), from, page);
        if (merge is null) told.AddRange(page.Keys);
        ScanPosition next = merge?.Position ?? page.Next;
        if (!next.IsEnd)
        {
            world.Scheduler.After(random.Between(TimeSpan.Zero, MostThinking), () => Read(next));
            return;
        }

        if (merge is not null) told.AddRange(merge.Keys);
        End();
    }

    private void End()
    {
        Judge();
        Scans++;
        world.Trace?.Add("scanner", $"scan {Scans} told {told.Count} keys");
        if (isStopped) IsIdle = true;
        else Begin();
    }

    private void Judge()
    {
        for (int i = 1; i < told.Count; i++)
        {
            ReadOnlySpan<byte> before = told[i - 1].Key.Span, key = told[i].Key.Span;
            int bySlot = IsInKeyOrder ? 0 : Slot.Of(before).CompareTo(Slot.Of(key));
            if (bySlot < 0 || (bySlot == 0 && before.SequenceCompareTo(key) < 0)) continue;
            world.Fail(new(
                "a scan told a key twice, or out of order",
                $"{Encoding.ASCII.GetString(before)}, then {Encoding.ASCII.GetString(key)}"));
            return;
        }

        foreach (byte[] key in stable)
        {
            ScannedKey found = told.Find(one => one.Key.Span.SequenceEqual(key));
            ulong? left = found.ExpiresInMilliseconds;
            if (found.Key.IsEmpty) world.Fail(new("a scan left out a key that was there all along", Encoding.ASCII.GetString(key)));
            else if (key == stable[0] ? left is not (> TtlMilliseconds / 2 and <= TtlMilliseconds) : left is not null)
                world.Fail(new("a scan told a wrong time to live", $"{Encoding.ASCII.GetString(key)}: {left} ms"));
        }
    }
}
