namespace Gache.Server.Http.Requests;

/// <summary>Marks a write whose answer has the present value. If another node answers it, the right to read must still be valid then (P13).</summary>
internal sealed class ReadsValue
{
    /// <summary>The answer to a client that has lost the right to the value meanwhile.</summary>
    public const string RightEnded =
        "the TTL was set, but the permissions of this user changed before the value was sent. Read the key to get the value";
}
