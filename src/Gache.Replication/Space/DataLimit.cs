using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Replication.Space;

/// <summary>Says what the store's limits count, and how far the data may exceed the memory. Owned by the step.</summary>
/// <remarks>See DESIGN.md, "Limits of data and memory". Its methods take the limit of memory, because members may differ in that.</remarks>
internal sealed class DataLimit(StepState state)
{
    /// <summary>The limit of data that only the disks bound. Sums of it do not overflow.</summary>
    public const long OnlyDisk = long.MaxValue / 4;

    private readonly KeyValueStore store = state.Store;

    /// <summary>True if each member can keep any data on disk.</summary>
    public bool IsPaged { get; private set; }

    /// <summary>The value of <c>--overflow</c>. That in the log goes first: it stays in force while the data needs it.</summary>
    public CacheKeys? Overflow { get; private set; }

    /// <summary>The limit of the data, in bytes; null if that is the limit of memory.</summary>
    public long? SeparateBytes { get; private set; }

    /// <summary>The size that counts against the limit of the data, in bytes.</summary>
    public long UsedBytes => store.UsedBytes;

    /// <summary>Takes the settings and the feature level. Returns true if the limit has changed.</summary>
    public bool Follow()
    {
        SettingValues values = state.Settings.Values;
        long? before = SeparateBytes;
        (IsPaged, Overflow) = (store.FeatureLevel >= FeatureGates.PagedData, store.Overflow ?? values.Overflow);
        SeparateBytes = IsPaged ? Of(values.MaxDataBytes, Overflow) : null;
        store.CountListed(IsPaged ? null : Overflow);
        return SeparateBytes != before;
    }

    /// <summary>Returns the <see cref="SeparateBytes"/> that follow from the two options.</summary>
    public static long? Of(long? maxDataBytes, CacheKeys? overflow) =>
        maxDataBytes > 0 ? Math.Min(maxDataBytes.Value, OnlyDisk) : maxDataBytes is null && overflow is null ? null : OnlyDisk;

    /// <summary>Returns the limit of the data, in bytes.</summary>
    public long BytesAt(long memoryBytes) => SeparateBytes ?? memoryBytes;

    /// <summary>Returns true if the options let the data grow beyond the memory.</summary>
    public bool MayExceed(long memoryBytes) => IsPaged ? SeparateBytes == OnlyDisk || SeparateBytes > memoryBytes : Overflow is not null;

    /// <summary>Returns the reserve above the limit of the data, in bytes. A quarter needs a disk.</summary>
    public long ReserveAt(long memoryBytes) =>
        BytesAt(memoryBytes) / (IsPaged && (!state.Options.IsDiskInMemory || MayExceed(memoryBytes)) ? 4 : 16);

    /// <summary>Returns the memory that the store cannot do without: all that cannot be paged, and a quarter for data in use.</summary>
    public long HeldAt(long memoryBytes) =>
        IsPaged ? Math.Max(store.PinnedBytes, Math.Min(UsedBytes, store.PinnedBytes + (memoryBytes / 4))) : UsedBytes;
}
