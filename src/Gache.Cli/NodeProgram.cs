using Gache.Cli.CommandLine;
using Gache.Cli.StandIn;
using Gache.Server.Hosting;
using Gache.Server.Options;

namespace Gache.Cli;

/// <summary>Runs a node. This path builds no list of commands, so a node pays nothing for them.</summary>
internal static class NodeProgram
{
    /// <summary>Returns true if the command line is empty or begins with an option.</summary>
    public static bool IsMeant(string[] args) => args is [] or [['-', ..], ..];

    /// <summary>Gives this process the settings that a node needs.</summary>
    public static void PrepareProcess()
    {
        // System.Net.Sockets reads this variable once, so set it before anything uses a socket. Completions then run on the thread that
        // polls (src/Gache.Server/DESIGN.md, "Threads").
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
        StandardStreams.AppendToFiles();
        OpenFiles.RaiseLimit();
    }

    /// <summary>Runs a node until it ends, or answers <c>--help</c> and <c>--version</c>. Returns the exit code.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        PrepareProcess();
        CommandLineResult line = Server.Options.CommandLine.Read(args, Environment.GetEnvironmentVariables(), ServerProcess.Version);
        if (line.Options is { IsTemporary: true }) return await new StandInNode(line.Options).RunAsync().ConfigureAwait(false);
        if (line.Options is { } options) return await ServerProcess.RunAsync(options).ConfigureAwait(false);

        TextWriter output = line.ExitCode == ServerExitCode.Stopped ? Console.Out : Console.Error;
        await output.WriteAsync(line.WantsHelp ? GacheCommand.Overview() : line.Text).ConfigureAwait(false);
        return line.ExitCode;
    }
}
