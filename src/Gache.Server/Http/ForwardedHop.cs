namespace Gache.Server.Http;

/// <summary>Marks a request that came over the cluster port, and says how many nodes have forwarded it.</summary>
/// <param name="Hops">1 for a request that came directly from the node that the client asked.</param>
internal sealed record ForwardedHop(int Hops)
{
    /// <summary>The most times that a request is forwarded: from any node to the owner's shard, and there to its leader.</summary>
    public const int Most = 2;

    /// <summary>Returns how often the request was forwarded; 0 for a request that came from a client.</summary>
    public static int CountOf(HttpContext context) => context.Features.Get<ForwardedHop>()?.Hops ?? 0;
}
