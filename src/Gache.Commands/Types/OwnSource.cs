using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types;

/// <summary>Rules for a command that stores its result into one of its sources. Only the difference should reach the log.</summary>
internal static class OwnSource
{
    /// <summary>Returns the source that is the target, too. Returns null if there is none, or if it is small anyway.</summary>
    public static Collection? Find(DatabaseKeys keys, ReadOnlyMemory<byte> target, ValueKind kind, IEnumerable<Collection> sources)
    {
        ReadOnlyMemory<byte> key = Databases.KeyOf(keys.Database, target);
        return sources.FirstOrDefault(
            one => one is { Exists: true, Compact: null } && one.Kind == kind && one.Key.Span.SequenceEqual(key.Span));
    }

    /// <summary>Returns true if so many changes in place are cheaper than a new result with so many members.</summary>
    public static bool AreFew(long changes, long members) => 2 * changes <= members;

    /// <summary>Makes the changed source look replaced: it has no expiry, and WATCH sees a change even if no member has changed.</summary>
    public static void Finish(DatabaseKeys keys, ReadOnlyMemory<byte> target) =>
        keys.Copy(target, keys, target, Expiry.Never, removesSource: false);
}
