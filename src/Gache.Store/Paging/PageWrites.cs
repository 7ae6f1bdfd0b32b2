using Gache.Store.Memory;

namespace Gache.Store.Paging;

/// <summary>Collects the bytes that leave memory, and has another thread write them in batches.</summary>
/// <remarks>One batch is written at a time. So an old write never lands on a place that was freed and used again.</remarks>
internal sealed unsafe class PageWrites(Pager pager, ScratchPlaces places)
{
    private readonly Dictionary<long, (Batch Batch, int At)> unwritten = [];
    private Batch? filling;
    private Batch? writing;

    /// <summary>The memory of the batches, in bytes.</summary>
    public long Bytes => (filling?.Length ?? 0) + (writing?.Length ?? 0);

    /// <summary>All bytes that were passed to the disk.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>The write that must end before more bytes are taken; null if they are taken now.</summary>
    public PageJob? Obstacle => filling?.Length >= pager.Sizes.WriteBytes ? writing : null;

    /// <summary>Takes a place, and returns the buffer for its bytes. That is empty if they cannot be taken now.</summary>
    public Span<byte> TryAdd(int bytes, out Place place)
    {
        place = default;
        if (filling?.Length >= pager.Sizes.WriteBytes) Continue();
        if (Obstacle is not null || !places.TryTake(bytes, out place)) return default;
        filling ??= new Batch();
        unwritten[place.Unit] = (filling, filling.Length);
        return filling.Add(places.FileOf(place), place)[..bytes];
    }

    /// <summary>Returns true if the disk may lack the bytes of a place.</summary>
    public bool Has(Place place) => unwritten.Count > 0 && unwritten.ContainsKey(place.Unit);

    /// <summary>Copies the bytes of a place if <see cref="Has"/> is true.</summary>
    public bool TryRead(Place place, Span<byte> into)
    {
        if (unwritten.Count == 0 || !unwritten.TryGetValue(place.Unit, out (Batch Batch, int At) found)) return false;
        new ReadOnlySpan<byte>(found.Batch.Buffer + found.At, into.Length).CopyTo(into);
        return true;
    }

    public void Forget(Place place) => unwritten.Remove(place.Unit);

    /// <summary>Frees a batch that is written, and begins the next one.</summary>
    /// <exception cref="ScratchFailedException">A write has failed.</exception>
    public void Continue()
    {
        if (writing is { IsDone: true } done)
        {
            if (done.Failure is { } failure) throw pager.Fail(failure.Message, failure);
            foreach (long unit in done.Units)
                if (unwritten.GetValueOrDefault(unit).Batch == done) unwritten.Remove(unit);

            done.Free();
            writing = null;
        }

        if (filling is null) return;
        if (writing is null)
        {
            WrittenBytes += filling.Length;
            writing = filling;
            filling = null;
            pager.Run(writing.Run);
        }

        if (!writing.Await(pager.Wake)) Continue();
    }

    public void Clear()
    {
        writing?.Skip();
        writing?.Finish();
        writing?.Free();
        filling?.Free();
        (filling, writing) = (null, null);
        unwritten.Clear();
    }

    private sealed class Batch : PageJob
    {
        private const int LeastBytes = 2 << 20; // pages that are not touched take no memory

        private readonly List<(IScratchFile File, long Offset, int Length)> runs = [];
        private int capacity;

        public byte* Buffer { get; private set; }

        public int Length { get; private set; }

        public List<long> Units { get; } = [];

        public Span<byte> Add(IScratchFile file, Place place)
        {
            int bytes = place.Units * Place.UnitBytes;
            if (Length + bytes > capacity)
            {
                int larger = Math.Max(Length + bytes, LeastBytes);
                byte* grown = Pages.Take(larger);
                new ReadOnlySpan<byte>(Buffer, Length).CopyTo(new Span<byte>(grown, Length));
                Free();
                Buffer = grown;
                capacity = larger;
            }

            bool isNeighbor = runs.Count > 0 && runs[^1].File == file && runs[^1].Offset + runs[^1].Length == place.Offset;
            if (isNeighbor) runs[^1] = (file, runs[^1].Offset, runs[^1].Length + bytes);
            else runs.Add((file, place.Offset, bytes));
            Units.Add(place.Unit);
            var added = new Span<byte>(Buffer + Length, bytes);
            added[^Place.UnitBytes..].Clear();
            Length += bytes;
            return added;
        }

        public void Free()
        {
            if (capacity > 0) Pages.Free(Buffer, capacity);
        }

        private protected override void Work()
        {
            int at = 0;
            foreach ((IScratchFile file, long offset, int length) in runs)
            {
                try
                {
                    file.Write(offset, new ReadOnlySpan<byte>(Buffer + at, length));
                }
                catch (ObjectDisposedException)
                {
                    // All places of that file were freed meanwhile.
                }

                at += length;
            }
        }
    }
}
