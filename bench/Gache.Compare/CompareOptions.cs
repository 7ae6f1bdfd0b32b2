namespace Gache.Compare;

/// <summary>The options of a comparison.</summary>
internal sealed record CompareOptions
{
    /// <summary>The number of rounds. Figures are medians over them.</summary>
    public required int Rounds { get; init; }

    /// <summary>The duration of each measurement.</summary>
    public required TimeSpan Duration { get; init; }

    /// <summary>The largest number of keys in the growth mode.</summary>
    public required int MostKeys { get; init; }

    /// <summary>The number of items in the large mode.</summary>
    public required int Items { get; init; }

    /// <summary>The largest number of connections in the growth mode.</summary>
    public required int MostCallers { get; init; }

    /// <summary>The size of all jobs in the backlog mode, in MB.</summary>
    public required int BacklogMegabytes { get; init; }

    /// <summary>The memory of each node in the backlog mode, in MiB.</summary>
    public required int NodeMebibytes { get; init; }

    /// <summary>The names of the contestants, or null for all.</summary>
    public string[]? Only { get; init; }

    /// <summary>The path of another build of gache, or null.</summary>
    public string? Other { get; init; }

    /// <summary>Further options for the nodes of this build.</summary>
    public string[] NodeOptions { get; init; } = [];

    /// <summary>The names of the works in the redis mode, or null for all.</summary>
    public string[]? Works { get; init; }

    /// <summary>The round trips between the hosts in the network mode.</summary>
    public required IReadOnlyList<TimeSpan> RoundTrips { get; init; }

    /// <summary>Whether to write the figures into the page.</summary>
    public required bool IsWriting { get; init; }

    /// <summary>Returns these options with the given contestants, unless the command line names some.</summary>
    public CompareOptions OrOnly(params string[] names) => this with { Only = Only ?? names };

    /// <summary>Returns whether this contestant takes part.</summary>
    public bool Wants(string name) => Only is null || Only.Contains(name);

    /// <summary>Checks that a mode has each work that was asked for.</summary>
    /// <exception cref="CompareException">It lacks one.</exception>
    public void CheckWorks(IReadOnlyCollection<string> known)
    {
        if (Works?.Except(known).FirstOrDefault() is { } unknown)
            throw new CompareException($"there is no work {unknown}. Choose from {string.Join(',', known)}");
    }
}
