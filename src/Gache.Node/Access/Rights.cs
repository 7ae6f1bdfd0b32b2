namespace Gache.Node.Access;

/// <summary>The rights that a request can need.</summary>
[Flags]
internal enum Rights
{
    /// <summary>Nothing: everybody may send it.</summary>
    None = 0,

    /// <summary>Reads, lists, watches or waits for keys. It is given for a prefix of keys.</summary>
    Read = 1,

    /// <summary>Changes keys. It is given for a prefix of keys.</summary>
    Write = 2,

    /// <summary>Looks at the cluster, its health and its metrics.</summary>
    Observe = 4,

    /// <summary>Changes the cluster: its members, its leaders, where its slots are.</summary>
    Operate = 8,

    /// <summary>Everything, including changes of other users' rights.</summary>
    Admin = 16,
}
