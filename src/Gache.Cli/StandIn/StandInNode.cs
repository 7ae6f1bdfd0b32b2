using System.Globalization;
using System.Text;
using Gache.Primitives.Files;
using Gache.Server.Hosting;
using Gache.Server.Options;

namespace Gache.Cli.StandIn;

/// <summary>Runs one node as tools expect it of a redis-server: with a line when it is ready, and with SHUTDOWN.</summary>
/// <param name="Options">The options, without the data folder.</param>
internal sealed record StandInNode(ServerOptions Options)
{
    /// <summary>The text on stdout that tools wait for.</summary>
    public const string ReadyText = "Ready to accept connections";

    /// <summary>The place of Redis's data; null for <c>gache --temporary</c>.</summary>
    public RedisFolder? Folder { get; init; }

    /// <summary>The file for the log; null for stderr.</summary>
    public string? LogPath { get; init; }

    /// <summary>The file for the process id; null for none.</summary>
    public string? PidPath { get; init; }

    /// <summary>True if the node must run in the background.</summary>
    public bool IsDaemon { get; init; }

    /// <summary>Runs the node, and ends the process with it. Returns the exit code if its folder cannot be prepared.</summary>
    public async Task<int> RunAsync()
    {
        int exitCode;
        try
        {
            using TemporaryFolder? temporary = Options.IsTemporary ? new TemporaryFolder() : null;
            using FolderLock? held = temporary is null ? Folder!.LockHome() : null;
            string data = Path.Combine(temporary?.FullName ?? Folder!.Home, RedisFolder.NodeName);
            if (Folder is not null) await Folder.LoadAsync(data, Options).ConfigureAwait(false);
            exitCode = await ServeAsync(data).ConfigureAwait(false);
        }
        catch (StartException refusal)
        {
            return refusal.Report();
        }

        Environment.Exit(exitCode); // after SHUTDOWN the node's threads still run
        return exitCode;
    }

    /// <summary>Changes a file that the node can do without.</summary>
    private static void Try(Action change)
    {
        try
        {
            change();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"gache: warning: {failure.Message}");
        }
    }

    private async Task<int> ServeAsync(string data)
    {
        using RedisLogFile? log = LogPath is null ? null : new RedisLogFile(LogPath);
        bool wasReady = false;
        int exitCode = await ServerProcess.RunAsync(Options with { RaftDir = data }, Announce, hasShutdown: true, log)
            .ConfigureAwait(false);

        // After a failed start these files may belong to another server.
        if (wasReady && File.Exists(PidPath) && UserFile.IsPlain(PidPath)) Try(() => File.Delete(PidPath));
        if (wasReady && File.Exists(Options.UnixSocket)) Try(() => File.Delete(Options.UnixSocket));
        return exitCode;

        void Announce()
        {
            wasReady = true;
            if (PidPath is not null) Try(() => File.WriteAllText(PidPath, $"{Environment.ProcessId}\n"));
            string time = TimeProvider.System.GetUtcNow().ToString("dd MMM yyyy HH:mm:ss.fff", CultureInfo.InvariantCulture);
            string kind = Options.Port == 0 ? "unix" : "tcp";
            byte[] line = Encoding.ASCII.GetBytes($"{Environment.ProcessId}:M {time} * {ReadyText} {kind}\n");
            Try(() => log?.Write(line));
            using Stream output = Console.OpenStandardOutput();
            Try(() => output.Write(line));
        }
    }
}
