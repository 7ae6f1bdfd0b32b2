using System.Globalization;

namespace Gache.Cli.Playground;

/// <summary>The nodes of a playground: the first ones, and the spares that were added for repairs.</summary>
/// <remarks>A file in the folder lists the spares. They may be voters by now, so the next playground there must start them, too.</remarks>
internal sealed class PlaygroundNodes
{
    private const string FileName = "spares";

    /// <summary>The ports of this many nodes exist, wherever the block begins.</summary>
    private const int MaxNumber = PlaygroundOptions.MaxShards * PlaygroundOptions.MaxReplicas;

    private readonly PlaygroundOptions options;
    private readonly PortBlock ports;
    private readonly string folder;
    private readonly string? key;

    /// <summary>Plans the first nodes, and the spares that the folder has.</summary>
    public PlaygroundNodes(PlaygroundOptions options, PortBlock ports, string folder, string? key)
    {
        (this.options, this.ports, this.folder, this.key) = (options, ports, folder, key);
        All = NodePlan.All(options, ports, folder, key);
        foreach (string line in File.Exists(ListFile) ? File.ReadAllLines(ListFile) : [])
        {
            if (line.Split(' ') is not [var first, var second]) continue;
            if (!int.TryParse(first, CultureInfo.InvariantCulture, out int number)) continue;
            if (!int.TryParse(second, CultureInfo.InvariantCulture, out int shard)) continue;
            if (number > All[^1].Number && number <= MaxNumber && shard >= 1 && shard <= options.Shards) Add(number, shard);
        }
    }

    /// <summary>The nodes, in the order of their numbers. A new spare replaces the list.</summary>
    public IReadOnlyList<NodePlan> All { get; private set; }

    /// <summary>True if a shard has so many voters that it survives a death, and can repair itself.</summary>
    public bool CanRepair => options.Replicas >= 3;

    private string ListFile => Path.Combine(folder, FileName);

    /// <summary>Plans a spare for a shard, with the next number whose ports are free. Returns null if there is none.</summary>
    /// <exception cref="IOException">The list cannot be written.</exception>
    public NodePlan? AddSpare(int shard, Func<int, bool> isFree)
    {
        for (int number = All[^1].Number + 1; number <= MaxNumber; number++)
        {
            if (ports.TakenOf(number, options, isFree) is not null) continue;
            File.AppendAllText(ListFile, string.Create(CultureInfo.InvariantCulture, $"{number} {shard}\n"));
            return Add(number, shard);
        }

        return null;
    }

    private NodePlan Add(int number, int shard)
    {
        NodePlan spare = NodePlan.Spare(number, [.. All.Where(node => node.Shard == shard)], options, ports, folder, key);
        All = [.. All, spare];
        return spare;
    }
}
