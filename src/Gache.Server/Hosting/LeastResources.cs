using System.Globalization;

namespace Gache.Server.Hosting;

/// <summary>Checks that the system grants the least that a node needs, before a port or a folder is opened.</summary>
internal static class LeastResources
{
    /// <summary>Files for the node itself and for a few clients, in addition to those that are open already.</summary>
    private const int OpenFilesNeeded = 64;

    /// <summary>The size of a log file, which has its full size from the beginning.</summary>
    private const long FileBytesNeeded = 64 * 1024 * 1024;

    /// <summary>The threads that an idle node starts in addition to those that run already.</summary>
    private const int ThreadsNeeded = 9;

    /// <summary>Returns if the node has all that it needs.</summary>
    /// <exception cref="IOException">The message says what is missing and how to raise it.</exception>
    public static void Check()
    {
        int needed = OpenFilesNeeded + OpenFiles.Count();
        if (OpenFiles.Limit is var limit && limit < needed)
            throw new IOException(string.Create(CultureInfo.InvariantCulture,
                $"the limit of open files is {limit}, but this node needs at least {needed}. "
                + $"Raise the limit (ulimit -n, or LimitNOFILE= in systemd)"));

        if (ResourceLimits.Get(ResourceLimits.FileSize) is var largest && largest < FileBytesNeeded)
            throw new IOException(string.Create(CultureInfo.InvariantCulture,
                $"the file size limit is {largest / 1024} KiB, but the Raft log needs {FileBytesNeeded / 1024} KiB. "
                + $"Raise the limit (ulimit -f, or LimitFSIZE= in systemd)"));

        using var end = new ManualResetEvent(false);
        List<Thread> threads = [];
        try
        {
            while (threads.Count < ThreadsNeeded)
            {
                var thread = new Thread(() => end.WaitOne()) { IsBackground = true };
                thread.Start();
                threads.Add(thread);
            }
        }
        catch (OutOfMemoryException)
        {
            throw new IOException("cannot start enough threads: the limit on threads or on memory is too low. "
                + "Raise the limits (ulimit -u, ulimit -v, or TasksMax= in systemd)");
        }
        finally
        {
            end.Set();
            foreach (Thread thread in threads) thread.Join();
        }
    }
}
