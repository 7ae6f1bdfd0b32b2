using System.Diagnostics;
using System.Runtime.InteropServices;
using Gache.Primitives;

namespace Gache.Cli.StandIn;

/// <summary>Keeps <c>daemonize yes</c>. The runtime cannot fork, so the program starts itself again.</summary>
internal static partial class Daemon
{
    /// <summary>The only argument of the process in the background. Its settings come from stdin, as a pipe can be read once.</summary>
    public const string Argument = "--in-background";

    /// <summary>Starts the node, and shows its output until it is ready. Returns 0, or the exit code of a failed start.</summary>
    public static async Task<int> StartAsync(IEnumerable<Directive> directives)
    {
        InheritedSignals.Reset();
        using Process node = Process.Start(new ProcessStartInfo(Environment.ProcessPath!, [RedisServerProgram.Name, Argument])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        Task errors = node.StandardError.BaseStream.CopyToAsync(Console.OpenStandardError());
        await node.StandardInput.WriteAsync(string.Join('\n', directives.Select(static one => one.ToLine()))).ConfigureAwait(false);
        node.StandardInput.Close();
        while (await node.StandardOutput.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            Console.WriteLine(line);
            if (line.Contains(StandInNode.ReadyText, StringComparison.Ordinal)) return ToolExitCode.Done;
        }

        await Task.WhenAll(errors, node.WaitForExitAsync()).ConfigureAwait(false);
        return node.ExitCode;
    }

    /// <summary>Keeps the signals of the caller's terminal away from this process.</summary>
    public static void LeaveTerminal()
    {
        if (!OperatingSystem.IsWindows()) _ = BeginSession();
    }

    [LibraryImport("libc", EntryPoint = "setsid")]
    private static partial int BeginSession();
}
