using System.CommandLine;
using System.Runtime.InteropServices;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli;

/// <summary>Starts the load tool. It is a program of its own beside <c>gache</c>, because its plots need large libraries.</summary>
internal static partial class BenchProgram
{
    /// <summary>The command that people type.</summary>
    public const string Name = "bench";

    /// <summary>Returns the command as the help lists it.</summary>
    public static Command Describe() => new(Name, "Measures a cluster as its clients see it.\nFor its options, run gache bench --help.");

    /// <summary>Executes the load tool in this process, which keeps its id, folder, environment and files.</summary>
    /// <returns>The exit code if the tool cannot be started. Otherwise this method does not return.</returns>
    public static int Become(string[] args, Terminal terminal)
    {
        string path = Path.Combine(AppContext.BaseDirectory, "gache-bench");
        if (OperatingSystem.IsWindows())
            return terminal.Refuse(ToolExitCode.NotFound, "on Windows, run dotnet run --project src/Gache.Bench -- bench");
        _ = Execute(path, [path, .. args, null]);
        string why = Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());
        return terminal.Refuse(ToolExitCode.NotFound, $"{path} cannot be started: {why}. Install gache again");
    }

    [LibraryImport("libc", EntryPoint = "execv", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string path, string?[] arguments);
}
