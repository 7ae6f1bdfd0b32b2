using System.Globalization;

namespace Gache.Cli.Playground;

/// <summary>A node of a playground: everything that stays the same when it is killed and restarted.</summary>
/// <param name="Number">The number of the node, from 1. The user types it.</param>
/// <param name="Shard">The number of its shard, from 1.</param>
/// <param name="Slots">The first and last slot of its shard.</param>
/// <param name="ApiPort">The port of its API.</param>
/// <param name="Arguments">The arguments that one would type after <c>./gache</c> to start it by hand.</param>
internal sealed record NodePlan(int Number, int Shard, (int First, int Last) Slots, int ApiPort, IReadOnlyList<string> Arguments)
{
    private const string Host = "127.0.0.1";

    /// <summary>The name of the node in the log. Its folder has the same name.</summary>
    public string Name { get; } = NameOf(Number);

    /// <summary>The address of its API.</summary>
    public string Api { get; } = Address(ApiPort);

    /// <summary>Returns all nodes of a playground, with the arguments that docs/running.md shows.</summary>
    public static IReadOnlyList<NodePlan> All(PlaygroundOptions options, PortBlock ports, string folder, string? key = null)
    {
        IReadOnlyList<(int First, int Last)> slots = SlotSplit.Of(options.Shards);
        List<NodePlan> nodes = [];
        for (int number = 1; number <= options.Nodes; number++)
        {
            int shard = (number - 1) / options.Replicas;
            int founder = (shard * options.Replicas) + 1;
            List<string> arguments = ["-p", Text(ports.Api(number))];
            if (options.Replicas > 1) arguments.AddRange(["--raft-addr", Address(ports.Raft(number))]);
            arguments.AddRange(["--raft-dir", Path.Combine(folder, NameOf(number))]);
            if (number != founder) arguments.AddRange(["--raft-join", Address(ports.Api(founder))]);
            if (options.Shards > 1)
            {
                arguments.AddRange(["--cluster-port", Text(ports.Cluster(number)), "--cluster-slot", $"{slots[shard].First}-{slots[shard].Last}"]);

                // The first node of a shard knows the first node of all. The others know the first node of their shard.
                if (number > 1) arguments.AddRange(["--cluster-members", Address(ports.Cluster(number == founder ? 1 : founder))]);
            }

            if (key is not null) arguments.AddRange(["--cluster-key", key]);
            nodes.Add(new NodePlan(number, shard + 1, slots[shard], ports.Api(number), arguments));
        }

        return nodes;
    }

    private static string NameOf(int number) => string.Create(CultureInfo.InvariantCulture, $"node{number}");

    private static string Address(int port) => string.Create(CultureInfo.InvariantCulture, $"{Host}:{port}");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
