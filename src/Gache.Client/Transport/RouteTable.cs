using Gache.Store.Slots;

namespace Gache.Client.Transport;

/// <summary>A node that the user or a redirect has named. The <see cref="RouteTable"/> guards its state.</summary>
internal sealed class ApiNode(Uri root, bool isGiven)
{
    /// <summary>The scheme, host and port, without a slash at the end.</summary>
    public string Origin { get; } = root.GetLeftPart(UriPartial.Authority);

    /// <summary>The address as <c>host:port</c>.</summary>
    public string Name { get; } = AddressList.NameOf(root);

    public bool IsGiven { get; } = isGiven;

    /// <summary>True if the node belongs to the cluster and has not failed since.</summary>
    public bool IsUp { get; set; } = isGiven;

    /// <summary>Until when a node that is not up gets no request, as a time since the client's start.</summary>
    public TimeSpan AvoidedUntil { get; set; }
}

/// <summary>Remembers the nodes and the owner of each slot, and chooses the node for a request. DESIGN.md has the rules.</summary>
/// <param name="given">The addresses from the user.</param>
/// <param name="clock">The clock.</param>
/// <param name="belongsAsync">Checks that a node answers at its address and belongs to this cluster. It does not throw.</param>
internal sealed class RouteTable(IReadOnlyList<Uri> given, TimeProvider clock, Func<ApiNode, Task<bool>> belongsAsync)
{
    private const int MaxNodes = 4_096;
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BetweenChecks = TimeSpan.FromSeconds(30);

    private readonly Lock gate = new();
    private readonly long began = clock.GetTimestamp();
    private readonly List<ApiNode> nodes = [.. given.Select(root => new ApiNode(root, isGiven: true))];
    private ApiNode?[]? owners;
    private int current;

    /// <summary>The number of addresses from the user.</summary>
    public int GivenCount => given.Count;

    private TimeSpan Now => clock.GetElapsedTime(began);

    /// <summary>Returns true if the user has named this <c>host:port</c>.</summary>
    public bool IsGiven(string name) => given.Any(root => AddressList.NameOf(root) == name);

    /// <summary>Returns the node for a request, and whether that node should forward it instead of naming the owner.</summary>
    public (ApiNode Node, bool MustForward) Choose(int? slot)
    {
        lock (gate)
        {
            ApiNode? owner = slot is { } known ? owners?[known] : null;
            return owner is { IsUp: true } ? (owner, false) : (nodes[current], slot is null || owner?.AvoidedUntil > Now);
        }
    }

    /// <summary>Notes that a redirect named the owner of a slot. Returns the owner if requests may go there now.</summary>
    public ApiNode? Learn(int slot, Uri location)
    {
        string name = AddressList.NameOf(location);
        ApiNode? owner;
        lock (gate)
        {
            owner = nodes.Find(node => node.Name == name);
            if (owner is null && nodes.Count == MaxNodes) return null;
            if (owner is null) nodes.Add(owner = new ApiNode(location, isGiven: false));
            (owners ??= new ApiNode?[Slot.Count])[slot] = owner;
            if (owner.IsUp) return owner;
            if (owner.AvoidedUntil > Now) return null;
            if (owner.IsGiven) return owner;
            owner.AvoidedUntil = Now + BetweenChecks;
        }

        _ = CheckAsync(owner);
        return null;
    }

    /// <summary>Notes that a node has served a request.</summary>
    public void Served(ApiNode node)
    {
        if (node.IsUp || !node.IsGiven) return;
        lock (gate) node.IsUp = true;
    }

    /// <summary>Notes that a node could not serve a request, so that the next try goes to another one.</summary>
    /// <param name="node">The node.</param>
    /// <param name="slot">The slot of the request, or null.</param>
    /// <param name="hasAnswered">False if the node is silent, so that requests for its other slots avoid it too.</param>
    public void Failed(ApiNode node, int? slot, bool hasAnswered)
    {
        lock (gate)
        {
            if (!hasAnswered) (node.IsUp, node.AvoidedUntil) = (false, Now + AfterFailure);
            else if (slot is { } known && owners is not null) owners[known] = null;
            if (nodes[current] != node) return;
            current = Next(other => other.IsUp || (other.IsGiven && other.AvoidedUntil <= Now)) ?? Next(other => other.IsGiven)!.Value;
        }
    }

    /// <summary>Goes on to the next given node, whatever its state.</summary>
    public void UseNextGiven()
    {
        lock (gate) current = Next(static other => other.IsGiven)!.Value;
    }

    private int? Next(Predicate<ApiNode> fits)
    {
        for (int step = 1; step <= nodes.Count; step++)
        {
            if (fits(nodes[(current + step) % nodes.Count])) return (current + step) % nodes.Count;
        }

        return null;
    }

    private async Task CheckAsync(ApiNode node)
    {
        if (!await belongsAsync(node).ConfigureAwait(false)) return;
        lock (gate) node.IsUp = true;
    }
}
