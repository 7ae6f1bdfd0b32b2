namespace Gache.Node.Clients;

/// <summary>How a request gets to the owner of its key (<c>--routing</c>).</summary>
internal enum RoutingMode
{
    /// <summary>Redirect if the node listens only on loopback, else proxy.</summary>
    Auto,

    /// <summary>Answer 307 with the owner's address.</summary>
    Redirect,

    /// <summary>Pass the request on over the cluster port.</summary>
    Proxy,
}
