namespace Gache.Client.Transport;

/// <summary>A node that the user, a redirect or a list of nodes has named. The <see cref="RouteTable"/> guards its state.</summary>
/// <remarks>Times count from the client's start.</remarks>
internal sealed class ApiNode(Uri root, bool isGiven)
{
    /// <summary>The scheme, host and port, without a slash at the end.</summary>
    public string Origin { get; } = root.GetLeftPart(UriPartial.Authority);

    /// <summary>The address as <c>host:port</c>.</summary>
    public string Name { get; } = AddressList.NameOf(root);

    public bool UsesTls { get; } = root.Scheme == Uri.UriSchemeHttps;

    public bool IsGiven { get; } = isGiven;

    /// <summary>True if the node belongs to the cluster and has not failed since.</summary>
    public bool IsUp { get; set; } = isGiven;

    /// <summary>True if the node has shown that it runs requests in the application that the client names.</summary>
    public bool KnowsApplication { get; set; }

    /// <summary>What the cluster's list of nodes says of this address.</summary>
    public Listing Listing { get; set; }

    /// <summary>The cluster that the node has named last; null if it never has.</summary>
    public string? Cluster { get; set; }

    /// <summary>Until when a node that is not up gets no request.</summary>
    public TimeSpan AvoidedUntil { get; set; }

    /// <summary>When the next check may begin. It is the largest time while one runs.</summary>
    public TimeSpan CheckableAt { get; set; }

    /// <summary>When the node has last answered.</summary>
    public TimeSpan HeardAt { get; set; }
}

/// <summary>The states of an address in the cluster's list of nodes.</summary>
internal enum Listing
{
    /// <summary>No list has had it. It may be a balancer, or a published port.</summary>
    Never,

    /// <summary>The last list has it.</summary>
    Listed,

    /// <summary>Only an earlier list had it.</summary>
    Gone,
}
