using System.Runtime.InteropServices;
using Gache.Cli.CommandLine;

namespace Gache.Cli;

/// <summary>
/// Another program in the same folder, which has the commands that this one lacks. An installed <c>gache</c> is this program; for such a command it
/// replaces itself by the other one.
/// </summary>
/// <param name="Path">The file of the program.</param>
/// <param name="Arguments">The arguments that it gets.</param>
internal sealed partial record OtherProgram(string Path, string[] Arguments)
{
    private const string Server = "gache";
    private const string Bench = "gache-bench";

    /// <summary>Returns the program for a command line, or null if this program has the command.</summary>
    /// <param name="args">The command line as it was typed after <c>gache</c>.</param>
    /// <param name="folder">The folder with all programs.</param>
    public static OtherProgram? For(string[] args, string folder) => args switch
    {
        // recover works on a data folder, and only the server reads those.
        ["cluster", "recover", .. string[] rest] => In(folder, Server, ["recover", .. rest]),
        ["bench", ..] => In(folder, Bench, args),
        [var word, ..] when ToolCommand.Has(word) => null,
        _ => In(folder, Server, args), // a node, or the server's own commands; the server also reports unknown commands
    };

    /// <summary>Executes the program in this process, which keeps its id, folder, environment and files.</summary>
    /// <returns>The error code of the system. Does not return if the program starts.</returns>
    public int Become()
    {
        _ = Execute(Path, [Path, .. Arguments, null]);
        return Marshal.GetLastPInvokeError();
    }

    private static OtherProgram In(string folder, string program, string[] arguments) => new(System.IO.Path.Combine(folder, program), arguments);

    [LibraryImport("libc", EntryPoint = "execv", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string path, string?[] arguments);
}
