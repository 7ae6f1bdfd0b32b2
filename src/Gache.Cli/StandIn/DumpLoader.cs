using System.Diagnostics;
using Gache.Cli.Terminals;
using Gache.Cli.Transfer;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Server.Hosting;
using Gache.Server.Options;
using Gache.Transfer;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Cli.StandIn;

/// <summary>Makes a data folder from a file of Redis. It imports the file into a node that no client can reach.</summary>
internal static class DumpLoader
{
    /// <summary>The first argument of that node, which must not outlive this process.</summary>
    public const string FirstOption = "--stop-with-stdin";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StartPoll = TimeSpan.FromMilliseconds(10);

    /// <summary>Replaces a folder by one that has all keys of a file. Only a cache that exceeds the memory loses some.</summary>
    /// <exception cref="StartException">A key is missing. The folder is deleted.</exception>
    public static async Task LoadAsync(string file, string folder, ServerOptions options)
    {
        if (FolderLock.IsHeld(folder)) throw new IOException("an earlier process is still shutting down; try again");
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        using var hidden = new TemporaryFolder();
        string socket = Path.Combine(hidden.FullName, "s");

        // The path of a socket is short. Linux has a short name for the working folder of a process.
        bool isTooLong = OperatingSystem.IsLinux() && OptionValues.UnixSocket(new OptionsDraft(), socket) is not null;
        using Process node = StartNode(folder, isTooLong ? "/proc/self/cwd/s" : socket, hidden.FullName, options);
        if (isTooLong) socket = $"/proc/{node.Id}/cwd/s";
        bool isWhole;
        try
        {
            isWhole = await ListensAsync(node, socket).ConfigureAwait(false)
                && await Task.Run(() => Import(file, socket)).ConfigureAwait(false);
        }
        finally
        {
            node.StandardInput.Close();
            await node.WaitForExitAsync().ConfigureAwait(false);
        }

        if (isWhole && node.ExitCode == ServerExitCode.Stopped) return;
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        throw new StartException(
            $"{file} cannot be loaded completely; see the errors above. To start without the file, move it away. "
            + "You can then copy its usable keys with gache import",
            ServerExitCode.DamagedData);
    }

    private static Process StartNode(string folder, string socket, string workingFolder, ServerOptions options)
    {
        List<string> args = [FirstOption, "--port=0", "--unix-socket", socket, "--raft-dir", folder, "--keep-log=0", "--log-level=error"];
        var plan = MemoryPlan.OfProcess(options);
        args.Add($"--max-value={plan.MaxValueBytes}");
        if (options.MaxMemoryBytes is not null)
        {
            // Redis loads a file whatever maxmemory says. Afterwards the node evicts, or refuses writes.
            args.Add($"--max-memory={plan.FindStoreCapacity()}");
            if (options.Defaults.Evict is { } cache) args.Add($"--evict={cache}");
        }

        if (options.Defaults is { Overflow: not null } or { MaxDataBytes: not null }) args.Add($"--max-data={1L << 50}");
        var start = new ProcessStartInfo(Environment.ProcessPath!, args) { RedirectStandardInput = true, WorkingDirectory = workingFolder };
        foreach (string variable in OptionTable.Rows.SelectMany(static row => row.Variables)) start.Environment.Remove(variable);
        start.Environment.Remove(ServiceNotices.Variable);
        start.Environment.Remove(Passwords.Variable);
        InheritedSignals.Reset();
        return Process.Start(start)!;
    }

    private static RespEndpoint EndpointOf(string socket) => new("gache", [new HostPort("localhost", 0)]) { UnixSocket = socket };

    private static async Task<bool> ListensAsync(Process node, string socket)
    {
        for (long began = Stopwatch.GetTimestamp(); !node.HasExited;)
        {
            try
            {
                EndpointOf(socket).Open(default).Dispose();
                return true;
            }
            catch (IOException) when (Stopwatch.GetElapsedTime(began) < StartTimeout)
            {
                await Task.Delay(StartPoll).ConfigureAwait(false);
            }
        }

        return false;
    }

    private static void SetJson(string socket, string value)
    {
        using RespSession node = RespSession.Open(EndpointOf(socket), TimeProvider.System);
        if (node.Run(new RespCommand(null, "CONFIG", "SET", "json", value)).Error is { } error) throw new TransferException(error);
    }

    private static bool Import(string file, string socket)
    {
        var terminal = new Terminal(TextReader.Null, Console.Error, Console.Error, IsScreen: false, CanAsk: false, HasColour: false);
        using var report = new TransferReport(TransferOptions.ShowOn(terminal), TimeProvider.System, TransferMode.Copy);
        try
        {
            report.Tell($"loading {file}");
            if (new FileInfo(file) is { Length: 0, Extension: ".rdb" }) throw new TransferException("the file is empty");
            SetJson(socket, "no"); // the node has created a cluster, but its clients know a Redis without modules
            var run = new TransferRun(TransferMode.Copy, new KeySelection([], null), overwrites: false, report, TimeProvider.System)
            {
                LoadsAsRedis = true,
                TurnJsonOn = () => SetJson(socket, "yes"),
            };
            run.Move(file, Stream.Null, leaseTtl: null, countsDowntime: null, EndpointOf(socket));
            return report.Finish(null) == ToolExitCode.Done;
        }
        catch (TransferException stop)
        {
            report.Finish(stop);
            return false;
        }
    }
}
