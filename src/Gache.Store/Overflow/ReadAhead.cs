using System.IO.Hashing;
using Gache.Store.Memory;

namespace Gache.Store.Overflow;

/// <summary>Loads cold values on another thread, before commands read them.</summary>
/// <remarks>
/// Workers take jobs in the order of writing, or in the opposite one. That holds for the items of a list, and for a key for each job.
/// A read from disk marks its neighbours in that order. If a marked one is read soon, the values after it are loaded and marked.
/// Marks expire after some unexpected reads. Otherwise random reads would mark all values, and each would then load a batch.
/// </remarks>
internal sealed unsafe class ReadAhead(ColdValues owner, NativeLedger ledger)
{
    private const int MarkedNeighbours = 8; // the values of several queues may alternate
    private const int MaxBatchBytes = 2 << 20;

    /// <summary>A batch begins when a cold value is so near. Many workers take their jobs in one step, faster than a disk reads.</summary>
    private const int NearNeighbours = 128;

    /// <summary>A mark lasts until the end of the next epoch.</summary>
    private const int MissesOfEpoch = 16;

    private readonly List<Batch> batches = [];
    private ValueStub* last;
    private long misses; // reads that no mark has expected

    /// <summary>True while values are loaded for <see cref="Load"/>.</summary>
    public bool IsAwaited => batches.Exists(static batch => batch.IsAwaited && !batch.IsDone);

    private byte Epoch => (byte)(misses / MissesOfEpoch);

    /// <summary>Adds a stub at the end of the order.</summary>
    public void Add(ValueStub* stub)
    {
        stub->Previous = last;
        stub->Next = null;
        if (last != null) last->Next = stub;
        last = stub;
    }

    public void Remove(ValueStub* stub)
    {
        if (stub->Previous != null) stub->Previous->Next = stub->Next;
        if (stub->Next != null) stub->Next->Previous = stub->Previous;
        else last = stub->Previous;
    }

    /// <summary>Follows the read of a value that was cold or marked.</summary>
    public void Follow(ValueStub* stub)
    {
        (ReadDirection direction, stub->Expected) = (stub->Expected, ReadDirection.None);
        if (direction == ReadDirection.None || (byte)(Epoch - stub->MarkedEpoch) > 1)
        {
            misses++;
            Mark(stub, ReadDirection.Forward, MarkedNeighbours, long.MaxValue, cold: null);
            Mark(stub, ReadDirection.Backward, MarkedNeighbours, long.MaxValue, cold: null);
            return;
        }

        // More values than the memory for recent ones holds would be dropped before their turn.
        long nearBytes = owner.RecentBytesMax / 4;
        if (!Mark(stub, direction, NearNeighbours, nearBytes, cold: null) || batches.Exists(static batch => !batch.IsAwaited)) return;
        List<LargeBytes> cold = [];
        Mark(stub, direction, 2 * NearNeighbours, 2 * nearBytes, cold);
        Load(cold, isAwaited: false);
    }

    /// <summary>Begins to load the first of these values, as many as fit into a batch. Returns false if it loads none.</summary>
    public bool Load(List<LargeBytes> stubs, bool isAwaited)
    {
        if (owner.Background is not { } background) return false;
        long left = Math.Min(MaxBatchBytes, owner.RecentBytesMax / 2);
        Loaded[] values = [.. stubs.TakeWhile(stub => (left -= stub.Length) >= 0).Select(Prepare)];
        if (values.Length == 0) return false;
        var batch = new Batch(values, isAwaited);
        batches.Add(batch);
        background(() =>
        {
            batch.Read(ledger);
            if (isAwaited) owner.Loaded?.Invoke();
        });
        return true;
    }

    /// <summary>Gives the values that were read so far to their stubs.</summary>
    public void TakeLoaded()
    {
        for (int i = batches.Count - 1; i >= 0; i--)
        {
            Take(batches[i], batches[i].ReadCount);
            if (batches[i].Taken == batches[i].Values.Length) batches.RemoveAt(i);
        }
    }

    /// <summary>Lets go of all stubs. The other thread frees the values that it still reads.</summary>
    public void Clear()
    {
        foreach (Batch batch in batches)
        {
            foreach (Loaded value in batch.Values.AsSpan(batch.Taken)) Release(value);
        }

        batches.Clear();
    }

    /// <summary>Marks the cold ones among so many neighbours or bytes, and lists them. Returns true if there is one.</summary>
    private bool Mark(ValueStub* stub, ReadDirection direction, int neighbours, long bytes, List<LargeBytes>? cold)
    {
        bool isAny = false;
        while (neighbours-- > 0 && bytes >= 0 && (stub = direction == ReadDirection.Forward ? stub->Next : stub->Previous) != null)
        {
            bytes -= ValueStub.ValueOf(stub).Length;
            if (stub->Body != 0) continue;
            (stub->Expected, stub->MarkedEpoch, isAny) = (direction, Epoch, true);
            cold?.Add(ValueStub.ValueOf(stub));
        }

        return isAny;
    }

    private Loaded Prepare(LargeBytes stub)
    {
        var value = new Loaded(stub, stub.AllocateBody(ledger), owner.Describe(stub));
        stub.AddReference();
        value.Body.AddReference(); // one for each thread
        value.Source.Place.File.AddReference();
        return value;
    }

    private void Take(Batch batch, int count)
    {
        for (; batch.Taken < count; batch.Taken++)
        {
            Loaded value = batch.Values[batch.Taken];
            if (value.IsIntact && value.Stub.IsCold)
            {
                value.Body.AddReference();
                owner.Install(value.Stub.Stub, value.Body);
            }

            Release(value);
        }
    }

    private void Release(Loaded value)
    {
        value.Body.Release(ledger);
        value.Stub.Release(ledger);
    }

    private record struct Loaded(LargeBytes Stub, LargeBytes Body, ColdValue Source, bool IsIntact = false);

    private sealed class Batch(Loaded[] values, bool isAwaited)
    {
        private int readCount;

        public Loaded[] Values => values;

        public bool IsAwaited => isAwaited;

        /// <summary>The number of values that the other thread has finished.</summary>
        public int ReadCount => Volatile.Read(ref readCount);

        public bool IsDone => ReadCount == values.Length;

        /// <summary>The number of values that the store's owner has taken.</summary>
        public int Taken { get; set; }

        public void Read(NativeLedger ledger)
        {
            var hash = new XxHash128();
            foreach (ref Loaded value in values.AsSpan())
            {
                try
                {
                    value.Source.Read(skipped: 0, value.Body.Bytes, hash);
                    value.IsIntact = true;
                }
                catch (ColdValueException)
                {
                    // The value stays cold, and its owner knows of the failure.
                }

                value.Source.Place.File.Release();
                value.Body.Release(ledger);
                Volatile.Write(ref readCount, readCount + 1);
            }
        }
    }
}

/// <summary>A direction in the order in which values were written.</summary>
internal enum ReadDirection : byte
{
    None,
    Forward,
    Backward,
}
