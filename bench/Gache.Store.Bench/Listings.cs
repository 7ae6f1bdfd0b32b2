using System.Diagnostics;
using System.Text;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Store.Bench;

/// <summary>Measures the processor time of listings, with keys of 15 bytes and values of 100 bytes.</summary>
internal static class Listings
{
    private const int Repeats = 200;

    /// <summary>Prints what it costs to find six keys among 200,000, and to list a million.</summary>
    public static void Run()
    {
        using (KeyValueStore store = Fill(200_000))
        {
            foreach (string prefix in (string[])["app/", "key:00000100000/"]) // before all other keys, and in their middle
            {
                byte[] bytes = Encoding.ASCII.GetBytes(prefix);
                for (int i = 0; i < 6; i++) store.Apply(store.AppliedIndex + 1, Command.EncodeSet([.. bytes, (byte)('a' + i)], "v"u8));
                Measure($"{prefix} among 200,000, by slot", Repeats, calls => ListBySlot(store, bytes, calls));
                Measure($"{prefix} among 200,000, by key", Repeats, calls => ListByKey(store, bytes, calls));
            }
        }

        using KeyValueStore million = Fill(1_000_000);
        Measure("all of a million, by slot", 1, calls => ListBySlot(million, [], calls));
        Measure("all of a million, by key", 1, calls => ListByKey(million, [], calls));
    }

    private static KeyValueStore Fill(int count)
    {
        var store = new KeyValueStore();
        byte[] value = new byte[100];
        int[] numbers = [.. Enumerable.Range(0, count)];
        new Random(1).Shuffle(numbers);
        foreach (int i in numbers) store.Apply(store.AppliedIndex + 1, Command.EncodeSet(Encoding.ASCII.GetBytes($"key:{i:d11}"), value));
        return store;
    }

    private static int ListBySlot(KeyValueStore store, byte[] prefix, List<double> calls)
    {
        int keys = 0;
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd;)
        {
            long began = Stopwatch.GetTimestamp();
            ScanPage page = store.Scan(new ScanQuery(prefix, at, Slot.Count - 1, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage, false));
            calls.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            keys += page.Keys.Count;
            at = page.Next;
        }

        return keys;
    }

    private static int ListByKey(KeyValueStore store, byte[] prefix, List<double> calls)
    {
        int keys = 0;
        ReadOnlyMemory<byte> after = default;
        do
        {
            var merge = new OrderedMerge(new OrderedQuery(prefix, after, SlotSet.All, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage));
            while (!merge.IsComplete)
            {
                long began = Stopwatch.GetTimestamp();
                OrderedPage page = store.Scan(merge.Rest);
                calls.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
                merge.Add(page);
            }

            keys += merge.Keys.Count;
            after = merge.Through;
        }
        while (!after.IsEmpty);
        return keys;
    }

    /// <summary>Prints the processor time of a listing, and how long one call of the store holds the replica's step.</summary>
    private static void Measure(string what, int repeats, Func<List<double>, int> list)
    {
        for (int i = 0; i < repeats; i++) list([]); // lets the compiler optimize the code
        var calls = new List<double>();
        int keys = 0;
        TimeSpan before = Environment.CpuUsage.TotalTime;
        for (int i = 0; i < repeats; i++) keys = list(calls);
        double used = (Environment.CpuUsage.TotalTime - before).TotalMilliseconds / repeats;
        calls.Sort();
        double median = calls[calls.Count / 2];
        Console.WriteLine($"{what}: {keys} keys, {used:f2} ms of processor, {calls.Count / repeats} calls, median {median:f2} ms");
    }
}
