using System.Diagnostics;
using Microsoft.Win32.SafeHandles;

namespace Gache.Compare.Loads;

/// <summary>Appends to one file at a steady rate, and syncs it. Its stalls are those of the disk alone.</summary>
internal static class BareLog
{
    private const int MaxBatch = 256;

    /// <summary>Returns for each write the time from when it was due until it was synced, the shortest first.</summary>
    public static TimeSpan[] Measure(string path, int bytesOfWrite, int perSecond, TimeSpan duration, CancellationToken stop)
    {
        var times = new TimeSpan[(int)(duration.TotalSeconds * perSecond)];
        byte[] batch = new byte[MaxBatch * bytesOfWrite];
        Array.Fill(batch, (byte)'v');
        using SafeFileHandle file = File.OpenHandle(
            path, FileMode.CreateNew, FileAccess.Write, FileShare.None, FileOptions.DeleteOnClose, (long)times.Length * bytesOfWrite);
        var clock = Stopwatch.StartNew();
        for (int done = 0; done < times.Length; Thread.Sleep(1)) // the pause lets the next writes become due
        {
            stop.ThrowIfCancellationRequested();
            int due = Math.Min(Math.Min(times.Length, done + MaxBatch), (int)(clock.Elapsed.TotalSeconds * perSecond) + 1);
            RandomAccess.Write(file, batch.AsSpan(0, (due - done) * bytesOfWrite), (long)done * bytesOfWrite);
            RandomAccess.FlushToDisk(file);
            for (; done < due; done++) times[done] = clock.Elapsed - TimeSpan.FromSeconds((double)done / perSecond);
        }

        Array.Sort(times);
        return times;
    }
}
