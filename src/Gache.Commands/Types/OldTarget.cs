using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types;

/// <summary>The large collection that a result replaces. If the two are alike, only the difference should reach the log.</summary>
/// <param name="Items">The collection.</param>
/// <param name="IsSource">True if the result is computed from it.</param>
internal readonly record struct OldTarget(Collection Items, bool IsSource)
{
    /// <summary>A change in place takes about as long as this many members of a new collection.</summary>
    private const int MembersPerChange = 8;

    /// <summary>Returns the collection of a key. Returns null if there is none of this type, or if it is small anyway.</summary>
    public static OldTarget? Find(DatabaseKeys keys, ReadOnlyMemory<byte> target, ValueKind kind, IEnumerable<Collection> sources)
    {
        if (keys.Find(target).Head is not { IsCompact: false } || keys.Open(target, kind) is not { } items) return null;
        return new OldTarget(items, sources.Contains(items));
    }

    /// <summary>Returns the most members that may change in place for a result of this size; negative if it must be stored anew.</summary>
    public long MaxChangesFor(long members)
    {
        if (!IsSource && members <= CompactFormat.MaxItemsOf(Items.Kind)) return -1; // a new collection would be compact
        long most = members / (IsSource ? 2 : MembersPerChange);
        return Math.Abs(members - Items.Count) <= most ? most : -1;
    }

    /// <summary>Makes the changed target look replaced: it has no expiry, and WATCH sees a change even if no member has changed.</summary>
    public static void Finish(DatabaseKeys keys, ReadOnlyMemory<byte> target) =>
        keys.Copy(target, keys, target, Expiry.Never, removesSource: false);
}
