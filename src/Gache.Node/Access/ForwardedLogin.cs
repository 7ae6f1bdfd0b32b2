namespace Gache.Node.Access;

/// <summary>
/// Names the user of a forwarded request that may wait. The node where it waits can then end it by itself when the right ends (P13), even
/// if the node that forwarded it is paused or cut off.
/// </summary>
/// <param name="Document">The number of the document that allowed the request.</param>
/// <param name="Token">The id of the user's token, or the hash of an application's password; empty if there is none.</param>
/// <param name="Name">The user's name.</param>
internal sealed record ForwardedLogin(ulong Document, string Token, string Name);
