using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Simulation.Workload;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Simulation.Many;

/// <summary>
/// Writes some keys that stay, and then scans all keys, page by page, again and again. Each scan must report each of these keys exactly
/// once.
/// </summary>
internal sealed class Scanner
{
    private const int Stable = 12;
    private const int KeysOfPage = 3; // small, so that a scan has many pages, and slots move and nodes crash during it
    private static readonly TimeSpan MostThinking = TimeSpan.FromMilliseconds(400);

    private readonly World world;
    private readonly SeededRandom random;
    private readonly List<byte[]> stable;
    private readonly List<byte[]> told = [];
    private int written;
    private bool isStopped;
    private ScanMerge? merge; // used in every second scan, whose pages skip the slots of other shards and are combined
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

    private void Write()
    {
        byte[] key = stable[written];
        _ = new Errand(world, random, async machine =>
        {
            // Writing it twice changes nothing for a scan.
            WriteAnswer answer = await machine.WriteAsync(key, Command.EncodeSet(key, "stays"u8)).ConfigureAwait(false);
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
        merge = Scans % 2 == 0 ? new ScanMerge(ScanPosition.Start, Slot.Count - 1, int.MaxValue, int.MaxValue) : null;
        Read(ScanPosition.Start);
    }

    private void Read(ScanPosition from) => _ = new Errand(world, random, async machine =>
    {
        Inspected<ScanPage> answer = await machine.ScanAsync(new ScanQuery(
            default, from, Slot.Count - 1, KeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false, PassesForeign: merge is not null))
                .ConfigureAwait(false);
        return (answer.Seen is { } page ? () => Told(from, page) : null, answer.Refusal);
    });

    private void Told(ScanPosition from, ScanPage page)
    {
        // Each page counts as that of another node, so that the statements of an old page about later slots are used, too.
        merge?.Add(new NodeId(++pages), from, page);
        if (merge is null) told.AddRange(page.Keys.Select(key => key.Key.ToArray()));
        ScanPosition next = merge?.Position ?? page.Next;
        if (!next.IsEnd)
        {
            world.Scheduler.After(random.Between(TimeSpan.Zero, MostThinking), () => Read(next));
            return;
        }

        if (merge is not null) told.AddRange(merge.Keys.Select(key => key.Key.ToArray()));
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
            int bySlot = Slot.Of(told[i - 1]).CompareTo(Slot.Of(told[i]));
            if (bySlot < 0 || (bySlot == 0 && told[i - 1].AsSpan().SequenceCompareTo(told[i]) < 0)) continue;
            world.Fail(new(
                "a scan told a key twice, or out of order",
                $"{Encoding.ASCII.GetString(told[i - 1])}, then {Encoding.ASCII.GetString(told[i])}"));
            return;
        }

        foreach (byte[] key in stable)
        {
            if (!told.Exists(one => one.AsSpan().SequenceEqual(key)))
                world.Fail(new("a scan left out a key that was there all along", Encoding.ASCII.GetString(key)));
        }
    }
}
