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

    /// <summary>Returns the first nodes of a playground, with the arguments that docs/running.md shows.</summary>
    public static IReadOnlyList<NodePlan> All(PlaygroundOptions options, PortBlock ports, string folder, string? key = null) =>
        [.. Enumerable.Range(1, options.Nodes).Select(number => First(number, options, ports, folder, key))];

    /// <summary>Returns a further node, which joins the shard of <paramref name="members"/> as a spare.</summary>
    public static NodePlan Spare(
        int number, IReadOnlyList<NodePlan> members, PlaygroundOptions options, PortBlock ports, string folder, string? key)
    {
        int[] known = [.. members.Select(static member => member.Number)];
        NodePlan node = Create(number, members[0].Shard, known, known, options, ports, folder, key);
        return node with { Arguments = [.. node.Arguments, "--spare"] };
    }

    private static NodePlan First(int number, PlaygroundOptions options, PortBlock ports, string folder, string? key)
    {
        int shard = ((number - 1) / options.Replicas) + 1;
        int founder = ((shard - 1) * options.Replicas) + 1;

        // The first node of a shard knows the first node of all. The others know the first node of their shard.
        int[] joins = number == founder ? [] : [founder];
        return Create(number, shard, joins, number == founder && number > 1 ? [1] : joins, options, ports, folder, key);
    }

    private static NodePlan Create(
        int number, int shard, int[] joins, int[] gossipsWith, PlaygroundOptions options, PortBlock ports, string folder, string? key)
    {
        (int First, int Last) slots = SlotSplit.Of(options.Shards)[shard - 1];
        List<string> arguments = ["-p", Text(ports.Api(number))];
        if (options.Replicas > 1) arguments.AddRange(["--raft-addr", Address(ports.Raft(number))]);
        arguments.AddRange(["--raft-dir", Path.Combine(folder, NameOf(number))]);
        if (joins.Length > 0) arguments.AddRange(["--raft-join", Addresses(joins, ports.Api)]);
        if (options.Shards > 1)
        {
            arguments.AddRange(["--cluster-port", Text(ports.Cluster(number)), "--cluster-slot", $"{slots.First}-{slots.Last}"]);
            if (gossipsWith.Length > 0) arguments.AddRange(["--cluster-members", Addresses(gossipsWith, ports.Cluster)]);
        }

        if (key is not null) arguments.AddRange(["--cluster-key", key]);
        return new NodePlan(number, shard, slots, ports.Api(number), arguments);
    }

    private static string Addresses(int[] nodes, Func<int, int> portOf) => string.Join(',', nodes.Select(node => Address(portOf(node))));

    private static string NameOf(int number) => string.Create(CultureInfo.InvariantCulture, $"node{number}");

    private static string Address(int port) => string.Create(CultureInfo.InvariantCulture, $"{Host}:{port}");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
