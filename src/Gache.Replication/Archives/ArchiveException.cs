namespace Gache.Replication.Archives;

/// <summary>The reasons why an archive cannot be written or read.</summary>
public enum ArchiveFault
{
    /// <summary>The store failed or is away. A later try may succeed.</summary>
    Unavailable,

    /// <summary>An operator must change something first, such as a right, an option or a version.</summary>
    Refused,

    /// <summary>An object is not there.</summary>
    Missing,

    /// <summary>An object is damaged or cut off.</summary>
    Damaged,
}

/// <summary>An archive cannot be written or read.</summary>
/// <param name="fault">The reason.</param>
/// <param name="message">What happened, and what to do.</param>
public sealed class ArchiveException(ArchiveFault fault, string message) : Exception(message)
{
    /// <summary>The reason.</summary>
    public ArchiveFault Fault { get; } = fault;

    /// <summary>The object that is missing or damaged; null if the failure is not about one object.</summary>
    public ObjectName? Lost { get; init; }

    /// <summary>True if the store works, but has lost an object or a part of one.</summary>
    public bool IsLoss => Fault is ArchiveFault.Missing or ArchiveFault.Damaged;

    /// <summary>Returns the failure for something that only a later version knows.</summary>
    internal static ArchiveException TooNew(string subject) =>
        new(ArchiveFault.Refused, $"{subject} was written by a newer version of gache: upgrade this gache binary");
}
