using Gache.Cli.Keys;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Cli.Playground;

/// <summary>One run of <c>gache playground</c>, from finding its ports and folder to cleaning up.</summary>
internal static class PlaygroundRun
{
    private const string KeyFile = "cluster.key";

    /// <summary>Finds the server, the ports and the folder, then runs the nodes.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(PlaygroundOptions options, Terminal terminal, StopSignals signals)
    {
        if (!File.Exists(options.Server))
            return terminal.Refuse(
                ToolExitCode.Failed,
                $"there is no server program at {options.Server}: "
                + "install gache again, or run ./gache playground in a clone of the repository");
        if (PortBlock.Find(options, PortBlock.IsFree, out int? taken) is not { } ports)
        {
            return terminal.Refuse(ToolExitCode.Unreachable, taken > 0
                ? $"port {taken} is in use: choose another --port, or leave it out to get free ports"
                : "no free ports were found: choose the first API port with --port");
        }

        string folder;
        try
        {
            folder = options.Folder is { } asked
                ? Directory.CreateDirectory(asked).FullName
                : Directory.CreateTempSubdirectory("gache-playground-").FullName;
            if (options.Folder is not null && FolderShape.Claim(folder, options) is { } other) return terminal.Refuse(ToolExitCode.Usage, other);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return terminal.Refuse(ToolExitCode.Failed, $"the directory cannot be used: {failure.Message}");
        }

        try
        {
            string? key = options.IsSecure ? Path.Combine(folder, KeyFile) : null;
            if (key is not null && !File.Exists(key) && KeyFiles.Write(key, KeyFiles.AuthorityOf(key), ClusterKey.Create()) is { } fault)
                return terminal.Refuse(ToolExitCode.Failed, fault);
            var nodes = new PlaygroundNodes(options, ports, folder, key);
            using var gone = new CancellationTokenSource();
            using var end = CancellationTokenSource.CreateLinkedTokenSource(signals.End, gone.Token);
            var printer = new LinePrinter(terminal.Output, terminal.HasColour, nodes.All, gone.Cancel);
            printer.Say($"{Count(options.Shards, "shard")} of {Count(options.Replicas, "node")}, in {folder}{(options.Folder is null ? " (removed at the end)" : "")}");
            using var playground = new PlaygroundLoop(options.Server, folder, key, nodes, printer) { ShowsLogs = options.ShowsLogs };
            return await playground.RunAsync(terminal.Input, end.Token, signals.EndAtOnce).ConfigureAwait(false);
        }
        finally
        {
            if (options.Folder is null) Remove(folder, terminal);
        }
    }

    private static string Count(int count, string what) => $"{count} {what}{(count == 1 ? "" : "s")}";

    private static void Remove(string folder, Terminal terminal)
    {
        try
        {
            Directory.Delete(folder, recursive: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            terminal.Refuse(ToolExitCode.Failed, $"{folder} could not be removed: {failure.Message}");
        }
    }
}
