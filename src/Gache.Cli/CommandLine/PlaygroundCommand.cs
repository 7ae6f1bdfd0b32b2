using System.CommandLine;
using Gache.Cli.Playground;
using Gache.Cli.Terminals;

namespace Gache.Cli.CommandLine;

/// <summary>The command <c>gache playground</c>.</summary>
internal static class PlaygroundCommand
{
    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal)
    {
        Option<int?> shards = NumberOption.Create(
            "--shards", "N", $"The number of shards [{PlaygroundOptions.DefaultShards}]", 1, PlaygroundOptions.MaxShards);
        Option<int?> replicas = NumberOption.Create(
            "--replicas", "N", $"The number of nodes in each shard [{PlaygroundOptions.DefaultReplicas}]",
            1, PlaygroundOptions.MaxReplicas);
        Option<int?> port = NumberOption.Create(
            "--port", "PORT",
            "The API port of the first node. "
            + $"Raft ports are 1000 lower, and cluster ports are 1000 higher [{PlaygroundOptions.DefaultPort}, or free ports]",
            PortBlock.LeastFirst, PortBlock.MostFirst);
        var folder = new Option<string?>("--folder")
        {
            HelpName = "DIR",
            Description = "The directory for the nodes' data, which is kept on exit [a temporary directory, removed on exit]",
        };
        var secure = new Option<bool>("--secure") { Description = "Creates a cluster key, so that all ports use TLS" };
        var logs = new Option<bool>("--logs") { Description = "Prints every line that the nodes log" };
        // For tests: the nodes run another program than this one.
        var server = new Option<string?>("--server") { Hidden = true };

        var word = new Command(
            "playground",
            "Starts a whole cluster on this machine, to try it.\n"
            + "Type the number of a node to kill it, r to see a dead node replaced, or Ctrl-C to quit.")
        {
            shards, replicas, port, folder, secure, logs, server,
        };
        word.WithExamples("gache playground", "gache playground --shards 1 --secure");
        word.SetAction(async (parse, _) =>
        {
            using var signals = new StopSignals();
            return await PlaygroundRun.RunAsync(
                new PlaygroundOptions
                {
                    Shards = parse.GetValue(shards) ?? PlaygroundOptions.DefaultShards,
                    Replicas = parse.GetValue(replicas) ?? PlaygroundOptions.DefaultReplicas,
                    Port = parse.GetValue(port),
                    Folder = parse.GetValue(folder),
                    IsSecure = parse.GetValue(secure),
                    ShowsLogs = parse.GetValue(logs),
                    Server = parse.GetValue(server) ?? Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "gache.exe" : "gache"),
                },
                terminal,
                signals).ConfigureAwait(false);
        });
        return word;
    }
}
