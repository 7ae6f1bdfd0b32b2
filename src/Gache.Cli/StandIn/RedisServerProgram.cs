using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Commands;
using Gache.Server.Hosting;

namespace Gache.Cli.StandIn;

/// <summary>The program under the name <c>redis-server</c>. See DESIGN.md.</summary>
internal static class RedisServerProgram
{
    /// <summary>The command that people type, and the name of their link.</summary>
    public const string Name = "redis-server";

    /// <summary>Returns the command as the help lists it.</summary>
    public static Command Describe() => new Command(
        Name,
        "Starts one node with the arguments of Redis.\nYou can also run gache through a link named redis-server. The default port is 6379. "
        + "FLUSHALL and SHUTDOWN are enabled. An unsupported setting is an error.")
    {
        new Argument<string[]>("SETTINGS") { Description = "a redis.conf (- for stdin), followed by settings such as --port 6380" },
    }.WithExamples("gache redis-server --save '' --port 6380", "gache redis-server /etc/redis/redis.conf");

    /// <summary>Returns Redis's arguments if the program was called for them; else null.</summary>
    public static string[]? ArgumentsOf(string[] args) => args switch
    {
        [Name, ..] => args[1..],
        [DumpLoader.FirstOption, ..] => null, // the program's own file may have Redis's name
        _ => CalledName() is Name or "valkey-server" ? args : null,
    };

    /// <summary>Runs a node until it ends, or answers <c>--help</c> and <c>--version</c>. Returns the exit code.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        if (args is ["-h" or "--help", ..])
            return await GacheCommand.RunAsync([Name, "--help"], Terminal.OfProcess(), TimeProvider.System).ConfigureAwait(false);
        if (args is ["-v" or "--version", ..])
        {
            // Tools read this form to learn which commands they may use.
            Console.WriteLine($"Redis server v={CommandTable.RedisVersion} sha=00000000:0 bits=64 build=gache-{ServerProcess.Version}");
            return ServerExitCode.Stopped;
        }

        NodeProgram.PrepareProcess();
        bool isInBackground = args is [Daemon.Argument];
        if (isInBackground) Daemon.LeaveTerminal();
        try
        {
            IReadOnlyList<Directive> directives = RedisConfReader.Read(isInBackground ? ["-"] : args, Environment.CurrentDirectory);
            StandInNode node = RedisConf.Translate(directives, Environment.GetEnvironmentVariables(), Environment.CurrentDirectory);
            return await (node.IsDaemon && !isInBackground ? Daemon.StartAsync(directives) : node.RunAsync()).ConfigureAwait(false);
        }
        catch (StartException refusal)
        {
            return refusal.Report();
        }
    }

    /// <summary>Returns the name by which the program was called. The runtime only knows the file to which a link points.</summary>
    private static string? CalledName()
    {
        const string Arguments = "/proc/self/cmdline";
        string? path = File.Exists(Arguments) ? File.ReadAllText(Arguments).Split('\0', 2)[0] : Environment.ProcessPath;
        return Path.GetFileNameWithoutExtension(path);
    }
}
