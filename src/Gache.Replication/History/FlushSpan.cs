namespace Gache.Replication.History;

/// <summary>The changes from a large flush until its last key is deleted. A watch of that database gets them as one entry.</summary>
/// <param name="Database">The database.</param>
/// <param name="After">The revision before the entry of the flush.</param>
/// <param name="Last">The last revision; <see cref="ulong.MaxValue"/> while flushed keys are left.</param>
internal readonly record struct FlushSpan(int Database, ulong After, ulong Last = ulong.MaxValue)
{
    /// <summary>True while flushed keys are left.</summary>
    public bool IsOpen => Last == ulong.MaxValue;
}
