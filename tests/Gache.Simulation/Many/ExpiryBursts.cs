using System.Globalization;
using System.Text;
using Gache.Replication.Proposals;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Simulation.Many;

/// <summary>
/// Sets many keys that expire at the same time, and sends many requests just then: first repeats of its transactions, then writes to
/// expired keys.
/// </summary>
/// <remarks>
/// Each entry deletes only a few expired keys besides its own work. Replicas must agree on which ones, even those that restart in between.
/// The stored answers to the writes tell how many keys were deleted before each.
/// </remarks>
internal sealed class ExpiryBursts
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Early = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan AllExpired = TimeSpan.FromMilliseconds(8); // the time between the first and the last expiry
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan MostPause = TimeSpan.FromSeconds(4);

    private readonly World world;
    private readonly SeededRandom random;
    private readonly string[] tags;
    private readonly int keysOfATag;
    private readonly int requests;
    private readonly List<(byte[] Key, TxnCommand Txn, WriteAnswer Answer)> opened = [];
    private int rounds;
    private int writes;
    private int left; // the slots whose keys are still to be deleted
    private bool isStopped;

    /// <summary>Starts after a first pause.</summary>
    /// <param name="world">The world with the nodes.</param>
    /// <param name="random">The random source of these requests.</param>
    /// <param name="tags">The tags of the slots.</param>
    /// <param name="keysOfATag">The number of keys that expire in each slot.</param>
    /// <param name="requests">The number of requests when the keys expire.</param>
    public ExpiryBursts(World world, SeededRandom random, string[] tags, int keysOfATag, int requests)
    {
        (this.world, this.random, this.tags, this.keysOfATag, this.requests) = (world, random, tags, keysOfATag, requests);
        Pause();
    }

    /// <summary>True once nothing is pending and nothing more will be sent.</summary>
    public bool IsIdle { get; private set; }

    /// <summary>Starts no new round. The present one is completed.</summary>
    public void Stop() => isStopped = true;

    // Everything goes to one leader, so that much of it is in the same batch.
    private string? Leader => world.Shards.Select(shard => shard.Leader).FirstOrDefault(leader => leader is not null)?.ApiAddress;

    private void Pause() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostPause), () =>
    {
        if (isStopped) IsIdle = true;
        else Open();
    });

    /// <summary>
    /// Sets the keys. One key expires slightly early. The leader proposes the time for it, and does not do so again before the other keys
    /// expire and the requests arrive. In some slots the key of the keyed transaction expires first, and the other keys only after those of
    /// other slots.
    /// </summary>
    private void Open()
    {
        rounds++;
        opened.Clear();
        TxnOperation early = Set(tags[0], "early", -(int)Early.TotalMilliseconds);
        Errand.Write(world, random, Key(tags[0], ""), new TxnCommand([], [early], []).Encode, _ => { }, Leader);
        for (int i = 0; i < tags.Length; i++)
        {
            string tag = tags[i];
            (int first, int others) = (i % 3) switch { 0 => (0, 0), 1 => (1, 3), _ => (2, 2) };
            OpenKeyed(tag, Set(tag, "first", first));
            TxnOperation[] all = [.. Enumerable.Range(0, keysOfATag).Select(n => Set(tag, Name(n), others))];
            Errand.Write(world, random, Key(tag, ""), new TxnCommand([], all, []).Encode, _ => { }, Leader);
        }

        world.Scheduler.After(Ttl + AllExpired, AskMuch);
    }

    private void OpenKeyed(string tag, TxnOperation set)
    {
        int round = rounds;
        var txn = new TxnCommand([], [set], [], Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"burst{round}")));
        Errand.Write(world, random, Key(tag, ""), txn.Encode, answer =>
        {
            if (round == rounds) opened.Add((Key(tag, ""), txn, answer));
        }, Leader);
    }

    private void AskMuch()
    {
        for (int i = 0; i < requests; i++)
            world.Scheduler.After(i * Burst / requests, opened.Count > 0 && random.Next(requests) >= i ? Repeat : Write);
        world.Scheduler.After(Burst, () =>
        {
            left = tags.Length;
            foreach (string tag in tags) DeleteAll(tag, new ScanPosition(Slot.Of(Key(tag, "")), default));
        });
    }

    private void Repeat()
    {
        (byte[] key, TxnCommand txn, WriteAnswer first) = random.Pick(opened);
        Errand.Write(world, random, key, txn.Encode, again =>
        {
            if (!OwnKeysClient.IsSame(first, again))
                world.Fail(new("a repeat got another answer", $"{Encoding.ASCII.GetString(key)}: first {first}, then {again}"));
        }, Leader);
    }

    private void Write()
    {
        string tag = random.Pick(tags);
        var txn = new TxnCommand(
            [], [Set(tag, Name(random.Next(keysOfATag)), 0)], [],
            Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"write{++writes}")));
        Errand.Write(world, random, Key(tag, ""), txn.Encode, _ => { }, Leader);
    }

    private void DeleteAll(string tag, ScanPosition from)
    {
        byte[] prefix = Key(tag, "");
        Errand.Write(
            world, random, prefix, new DeleteRangeCommand(prefix, from, from.Slot, DeleteRangeCommand.MaxKeysOfSlice, 1).Encode, answer =>
        {
            (ScanEnd end, ScanPosition next) = DeleteRangeCommand.ParseAnswer(answer.Body)!.Value;
            if (end != ScanEnd.Complete) DeleteAll(tag, next);
            else if (--left == 0) Pause();
        });
    }

    private TxnOperation Set(string tag, string name, int lateMilliseconds) =>
        new(TxnOperationKind.Set, Key(tag, name), "1"u8.ToArray(), TtlMilliseconds: (ulong)((int)Ttl.TotalMilliseconds + lateMilliseconds));

    private static string Name(int number) => number.ToString(CultureInfo.InvariantCulture);

    private byte[] Key(string tag, string name) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{{{tag}}}burst{rounds}.{name}"));
}
