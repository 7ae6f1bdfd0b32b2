namespace Gache.Replication.Transport;

/// <summary>The reason why a transport cannot listen.</summary>
public enum ListenFailure
{
    /// <summary>The address cannot be parsed.</summary>
    BadAddress,

    /// <summary>Another process is listening there.</summary>
    AddressInUse,

    /// <summary>The address does not belong to this machine, may not be used, or is a name without an address at present.</summary>
    AddressUnavailable,

    /// <summary>Other machines could reach the address, and that was not allowed.</summary>
    NotLoopback,
}

/// <summary>The raft port cannot be opened. The message names the address and says what to do.</summary>
public sealed class TransportListenException(ListenFailure failure, string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>The reason.</summary>
    public ListenFailure Failure { get; } = failure;
}
