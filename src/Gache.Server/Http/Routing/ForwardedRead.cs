namespace Gache.Server.Http.Routing;

/// <summary>Marks a request that changes nothing. If its leader fails, this node asks the next one.</summary>
/// <param name="Slot">The slot of its keys.</param>
/// <param name="ServeHere">Carries out the request at this node, which may be the next leader.</param>
/// <param name="IsStale">True if any member may answer.</param>
internal sealed record ForwardedRead(int Slot, Func<Task> ServeHere, bool IsStale = false);
