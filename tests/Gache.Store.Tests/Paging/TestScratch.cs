using Gache.Store.Paging;

namespace Gache.Store.Tests.Paging;

/// <summary>A disk in memory for the pager of a store. Its background work runs only when a test says so, in any order.</summary>
internal sealed class TestScratch(int seed = 1) : IScratchFolder
{
    private readonly Random dice = new(seed);
    private readonly List<Action> jobs = [];
    private readonly List<File> files = [];

    /// <summary>The size of the open files, in bytes.</summary>
    public long Bytes => files.Sum(static file => (long)file.Bytes.Length);

    /// <summary>The size of the disk, in bytes.</summary>
    public long MaxBytes { get; set; } = long.MaxValue;

    /// <summary>The share of the reads that the system's cache answers.</summary>
    public double CachedShare { get; set; }

    /// <summary>Is called before each read that the system's cache does not answer.</summary>
    public Action? BeforeRead { get; set; }

    /// <summary>Gives a store this disk, and small buffers.</summary>
    public TestScratch Attach(KeyValueStore store, long budgetBytes)
    {
        (store.Pager.Folder, store.Pager.Background, store.Pager.BudgetBytes) = (this, jobs.Add, budgetBytes);
        store.Pager.Sizes = new PagerSizes { ReadBytes = 1 << 20, WriteBytes = 32 << 10, LeastFileBytes = 256 << 10 };
        return this;
    }

    /// <summary>Runs background work, up to a number of jobs.</summary>
    public void RunJobs(int most = int.MaxValue)
    {
        for (; most > 0 && jobs.Count > 0; most--)
        {
            int next = dice.Next(jobs.Count);
            (Action job, jobs[next]) = (jobs[next], jobs[^1]);
            jobs.RemoveAt(jobs.Count - 1);
            job();
        }
    }

    /// <summary>Lets each wait for a read end all background work, as on a disk that does many reads at once.</summary>
    public void RunJobsInEachRead() => BeforeRead = () =>
    {
        BeforeRead = null;
        RunJobs();
        RunJobsInEachRead();
    };

    /// <summary>Changes every byte on the disk.</summary>
    public void Damage() => files.ForEach(static file => file.Bytes.AsSpan().Fill(1));

    /// <inheritdoc/>
    public IScratchFile? TryCreate(long bytes)
    {
        if (Bytes + bytes > MaxBytes) return null;
        files.Add(new File(this, new byte[bytes]));
        return files[^1];
    }

    private sealed class File(TestScratch disk, byte[] bytes) : IScratchFile
    {
        public byte[] Bytes => bytes;

        public void Read(long offset, Span<byte> into)
        {
            disk.BeforeRead?.Invoke();
            bytes.AsSpan((int)offset, into.Length).CopyTo(into);
        }

        public bool TryReadCached(long offset, Span<byte> into)
        {
            bool isCached = disk.dice.NextDouble() < disk.CachedShare;
            if (isCached) bytes.AsSpan((int)offset, into.Length).CopyTo(into);
            return isCached;
        }

        public void Write(long offset, ReadOnlySpan<byte> written) => written.CopyTo(bytes.AsSpan((int)offset));

        public void Dispose() => disk.files.Remove(this);
    }
}
