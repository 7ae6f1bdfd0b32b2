using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using Gache.Compare.Subjects;
using Microsoft.Win32.SafeHandles;

namespace Gache.Compare.Backlog;

/// <summary>The most that a process has needed, in bytes.</summary>
/// <param name="ResidentBytes">Its resident memory.</param>
/// <param name="DiskBytes">Its directory, with the deleted files that it still holds open.</param>
/// <param name="ReadBytes">All that it has read from the device.</param>
internal readonly record struct Peaks(long ResidentBytes, long DiskBytes, long ReadBytes);

/// <summary>Follows the memory and the disk space of processes on a thread of its own. It can keep their files out of the cache.</summary>
internal sealed partial class ResourceWatch : IDisposable
{
    private const int DontNeed = 4; // POSIX_FADV_DONTNEED
    private const string Deleted = " (deleted)";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<MeasuredServer, (int Id, string Folder, Peaks Peaks)> watched = [];
    private readonly ManualResetEventSlim ended = new();
    private readonly Lock gate = new();
    private readonly Thread thread;

    public ResourceWatch()
    {
        thread = new Thread(() =>
        {
            while (!ended.Wait(Interval)) Poll();
        });
        thread.Start();
    }

    /// <summary>True while each poll drops the cached pages of the open files.</summary>
    public bool DropsCache { get; set; }

    /// <summary>Begins to follow a process that writes into a directory.</summary>
    public void Add(MeasuredServer process, string folder) => watched[process] = (process.Id, folder, default);

    /// <summary>Returns the highest figures of some processes. Those of an ended one are from its last poll.</summary>
    public Peaks Of(params IEnumerable<MeasuredServer> processes)
    {
        Poll();
        Peaks[] all = [.. processes.Select(process => watched[process].Peaks)];
        return new(all.Max(static one => one.ResidentBytes), all.Max(static one => one.DiskBytes), all.Max(static one => one.ReadBytes));
    }

    /// <summary>Reads the figures of all processes now.</summary>
    public void Poll()
    {
        lock (gate)
        {
            foreach ((MeasuredServer process, (int id, string folder, Peaks old)) in watched)
            {
                try
                {
                    long resident = Math.Max(old.ResidentBytes, Field(id, "status", "VmHWM:") << 10);
                    long read = Math.Max(old.ReadBytes, Field(id, "io", "read_bytes:"));
                    watched[process] = (id, folder, new(resident, Math.Max(old.DiskBytes, DiskBytesOf(id, folder)), read));
                }
                catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
                {
                    // The process has ended.
                }
            }
        }
    }

    public void Dispose()
    {
        ended.Set();
        thread.Join();
        ended.Dispose();
    }

    private static long Field(int id, string file, string name) => File.ReadLines($"/proc/{id}/{file}")
        .Where(line => line.StartsWith(name, StringComparison.Ordinal))
        .Sum(static line => long.Parse(line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture));

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    private long DiskBytesOf(int id, string folder)
    {
        Dictionary<string, long> lengths = [];
        string[] named = Directory.Exists(folder) ? Directory.GetFiles(folder, "*", SearchOption.AllDirectories) : [];
        foreach (string path in named.Concat(Directory.GetFileSystemEntries($"/proc/{id}/fd")))
        {
            try
            {
                var link = new FileInfo(path);
                if (link.LinkTarget is not { } target)
                {
                    lengths[path] = link.Length;
                }
                else if (target.StartsWith(folder + '/', StringComparison.Ordinal))
                {
                    using SafeFileHandle file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
                    bool isScratch = target.EndsWith($"/scratch{Deleted}", StringComparison.Ordinal); // they all had this name
                    lengths[isScratch ? path : target.Replace(Deleted, "", StringComparison.Ordinal)] = RandomAccess.GetLength(file);
                    if (DropsCache) _ = Advise(file, 0, 0, DontNeed);
                }
            }
            catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
            {
                // The file was closed or deleted meanwhile, or is the directory's lock.
            }
        }

        return lengths.Values.Sum();
    }
}
