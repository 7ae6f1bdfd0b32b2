using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>The hold of <see cref="Strace.HoldSyncs"/>. It must end before the process does, or even a kill would wait for it.</summary>
/// <param name="process">The traced process.</param>
internal sealed class HeldSyncs(ChildProcess process) : IDisposable
{
    /// <summary>Ends strace at once, if it still runs. The process continues.</summary>
    public void Dispose()
    {
        if (process.HasExited) return;
        string line = File.ReadLines($"/proc/{process.Id}/status").First(one => one.StartsWith("TracerPid:", StringComparison.Ordinal));
        int tracer = int.Parse(line.Split('\t')[1], CultureInfo.InvariantCulture);
        if (tracer == 0) return;
        using var strace = Process.GetProcessById(tracer);
        ProcessSignals.Send(strace, UnixSignal.Kill); // if it were asked to end, strace would wait for the delay
    }
}
