using Gache.Store.Backlogs;

namespace Gache.Store.WriteLimits;

/// <summary>The facts about a plain write or a rehearsed command by which the limits decide.</summary>
public record struct WriteCost
{
    /// <summary>False if the write only removes keys. A nearly full disk does not refuse it then.</summary>
    public bool Stores { get; set; }

    /// <summary>The net growth of the records.</summary>
    public long Bytes { get; set; }

    /// <summary>True if the write fills several entries. It must then fit below each limit as a whole.</summary>
    public bool FillsEntries { get; set; }

    /// <summary>The net growth of the keys that an index takes; null if the write changes no such value.</summary>
    public long? IndexedBytes { get; set; }

    /// <summary>True if those keys belong to an application whose indexes may not grow any more.</summary>
    public bool IsAtIndexShare { get; set; }

    /// <summary>True if the write moves or claims items, and adds little beside that.</summary>
    public bool IsMove { get; set; }

    /// <summary>True if the write removes an item, or if its connection's credit pays for it.</summary>
    public bool IsPaid { get; set; }

    /// <summary>True if a list, a sorted set or a stream gets more items.</summary>
    public bool LengthensQueue { get; set; }

    /// <summary>True if the lists have more items on balance, or if the write only lengthens a stream.</summary>
    public bool Enqueues { get; set; }

    /// <inheritdoc cref="WorkerCredit.HasPopped"/>
    public bool HasPopped { get; set; }

    /// <summary>The <see cref="WorkerCredit.OverdraftBytes"/> of its connection; null if it has none.</summary>
    public int? OverdraftBytes { get; set; }

    /// <summary>A group that the write grows, and that is big for the node's limit; null if there is none.</summary>
    public KeyGroup? BigGroup { get; set; }

    /// <summary>The use of its application's quota; null if the write changes no key of an application that has one.</summary>
    public QuotaUse? Quota { get; set; }
}

/// <summary>The share of a write in the quota of an application.</summary>
/// <param name="Application">The application.</param>
/// <param name="Limit">Its quota, and the use before the write.</param>
/// <param name="GrowthBytes">The net growth by the write, without the expiry that it sets on unchanged keys.</param>
/// <param name="BigGroup">A group that the write grows, and that is big for the quota; null if there is none.</param>
public readonly record struct QuotaUse(int Application, Limit Limit, long GrowthBytes, KeyGroup? BigGroup);
