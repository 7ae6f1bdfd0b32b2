namespace Gache.Cluster.Calls.Outbound;

/// <summary>The purpose of a connection.</summary>
internal enum LaneKind
{
    /// <summary>Small calls that are answered soon, such as those of gossip.</summary>
    Control,

    /// <summary>Calls whose bodies may be large.</summary>
    Bulk,

    /// <summary>Redis commands. Both ends serve them on a socket loop of the clients, which other calls must not hold.</summary>
    Commands,

    /// <summary>Calls that may wait minutes for their answer. They have a connection of their own, because they would take the places of other calls at the receiver.</summary>
    Waiting,

    /// <summary>Waits of blocking commands. There may be one for each client, so they have limits of their own.</summary>
    Blocked,

    /// <summary>Long requests. One of them may keep its connection busy for seconds.</summary>
    Long,
}
