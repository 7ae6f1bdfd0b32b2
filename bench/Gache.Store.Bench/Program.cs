using System.Diagnostics;
using System.Globalization;
using System.Text;
using Gache.Store;
using Gache.Store.Bench;
using Gache.Store.Commands;
using Gache.Store.Snapshots;

// Measures the store alone, on one thread, with 1,000,000 keys of 15 bytes and values of 100 bytes.
CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
if (args is ["listings"])
{
    Listings.Run();
    return;
}

const int Keys = 1_000_000;
byte[] value = new byte[100];
Random.Shared.NextBytes(value);
byte[][] keys = [.. Enumerable.Range(0, Keys).Select(i => Encoding.ASCII.GetBytes($"key:{i:00000000000}"))];
new Random(1).Shuffle(keys);
byte[][] sets = [.. keys.Select(key => Command.EncodeSet(key, value))];
GC.Collect();

for (int round = 0; round < 3; round++)
{
    using var store = new KeyValueStore();
    ulong index = 0;
    long residentBefore = Resident();
    PerKey("set a new key", () =>
    {
        foreach (byte[] set in sets) store.Apply(++index, set);
    });
    Console.WriteLine($"  bytes a key: {(double)store.Bytes / Keys:f1}, resident: {(double)(Resident() - residentBefore) / Keys:f1}");
    PerKey("replace", () =>
    {
        foreach (byte[] set in sets) store.Apply(++index, set);
    });
    PerKey("replace, told before", () =>
    {
        var next = new ReadOnlyMemory<byte>[KeyValueStore.MaxExpected];
        foreach (byte[][] some in sets.Chunk(next.Length))
        {
            for (int i = 0; i < some.Length; i++) next[i] = Command.KeyOf(some[i]);
            store.Expect(next.AsSpan(0, some.Length));
            foreach (byte[] set in some) store.Apply(++index, set);
        }
    });
    new Random(2).Shuffle(keys);
    long read = 0;
    PerKey("get, random", () =>
    {
        foreach (byte[] key in keys) read += store.TryGet(key, out ValueRef found) ? found.Bytes[0] : 0;
    });

    SnapshotCapture capture = store.BeginSnapshot();
    var chunks = new List<byte[]>();
    byte[] chunk = new byte[SnapshotCapture.ChunkBytes];
    long bytes = 0;
    double longestFill = 0;
    var fill = new Stopwatch();
    while (!capture.IsComplete)
    {
        double before = fill.Elapsed.TotalMilliseconds;
        fill.Start();
        int length = capture.Fill(chunk);
        fill.Stop();
        longestFill = Math.Max(longestFill, fill.Elapsed.TotalMilliseconds - before);
        if (length > 0) chunks.Add(chunk[..length]);
        bytes += length;
    }

    Console.WriteLine($"  snapshot: {bytes / fill.Elapsed.TotalSeconds / 1e6:f0} MB/s, longest slice {longestFill:f3} ms, {bytes / 1e6:f0} MB");

    // All keys change while the second snapshot is taken. One slice is taken after every thousand changes.
    capture = store.BeginSnapshot(long.MaxValue / 2);
    double longest = 0;
    long mostKept = 0;
    int over1Ms = 0;
    TimeSpan usedBefore = Environment.CpuUsage.TotalTime;
    for (int i = 0; i < sets.Length; i++)
    {
        long begun = Stopwatch.GetTimestamp();
        store.Apply(++index, sets[i]);
        double took = Stopwatch.GetElapsedTime(begun).TotalMilliseconds;
        longest = Math.Max(longest, took);
        if (took > 1) over1Ms++;
        if (i % 1_000 == 0) capture.Fill(chunk);
        mostKept = Math.Max(mostKept, capture.PreimageBytes);
    }

    Console.WriteLine($"  replace during a snapshot: {(Environment.CpuUsage.TotalTime - usedBefore).TotalNanoseconds / Keys:f0} ns of processor a key with its slices, longest {longest:f3} ms, {over1Ms} over 1 ms, kept at most {mostKept / 1e6:f0} MB, complete {capture.IsComplete}");
    capture.Abandon();

    SnapshotHead head;
    {
        using var target = new KeyValueStore();
        SnapshotCapture again = store.BeginSnapshot();
        head = again.Head;
        chunks.Clear();
        while (!again.IsComplete)
        {
            int length = again.Fill(chunk);
            if (length > 0) chunks.Add(chunk[..length]);
        }

        PerKey("restore", () =>
        {
            target.BeginRestore(head);
            foreach (byte[] taken in chunks) target.RestoreChunk(taken);
            target.FinishRestore(head.Checksum);
        });
        Console.WriteLine($"  bytes a key: {(double)target.Bytes / Keys:f1}");
    }

    long resident = Resident();
    PerKey("delete", () =>
    {
        foreach (byte[] key in keys) store.Apply(++index, Command.EncodeDelete(key));
    });
    Console.WriteLine($"  given back: {(double)(resident - Resident()) / Keys:f1} bytes a key; {read % 10}");
}

// Also measures processor time, because other work on the machine affects only the elapsed time.
static void PerKey(string what, Action action)
{
    TimeSpan before = Environment.CpuUsage.TotalTime;
    var watch = Stopwatch.StartNew();
    action();
    TimeSpan used = Environment.CpuUsage.TotalTime - before;
    Console.WriteLine($"  {what}: {watch.Elapsed.TotalNanoseconds / Keys:f0} ns, of processor {used.TotalNanoseconds / Keys:f0} ns");
}

static long Resident()
{
    using var process = Process.GetCurrentProcess();
    return process.WorkingSet64;
}
