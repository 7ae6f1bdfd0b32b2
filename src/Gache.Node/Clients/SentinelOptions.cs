using Gache.Primitives;

namespace Gache.Node.Clients;

/// <summary>The options of a node's Sentinel port.</summary>
/// <param name="Port">The port that it listens on.</param>
/// <param name="Name">The name under which clients ask for the master.</param>
/// <param name="Advertised">Where clients reach the port.</param>
/// <param name="IsOpen">True if clients may ask without a login.</param>
internal sealed record SentinelOptions(int Port, string Name, HostPort Advertised, bool IsOpen = false);
