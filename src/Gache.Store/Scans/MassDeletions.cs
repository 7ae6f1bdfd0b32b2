using System.IO.Hashing;
using Gache.Store.Commands;
using Gache.Store.Effects;

namespace Gache.Store.Scans;

/// <summary>Finds the commands in a log that begin a flush or a deletion by prefix.</summary>
public sealed class MassDeletions
{
    /// <summary>A slice continues a deletion if it begins behind the last one with its prefix, within so much store time.</summary>
    private const ulong PauseMilliseconds = 1_000;

    private const int MaxPrefixes = 64;
    private const string ByPrefix = "a deletion by prefix";

    private readonly Dictionary<ulong, (int Slot, ulong Time)> lastSlices = []; // by the hash of the prefix, or of an index's name

    /// <summary>Returns the deletion that a command begins, or null. Call this for the commands in the order of the log.</summary>
    public MassDeletion? BegunBy(ReadOnlySpan<byte> command)
    {
        if (EffectsEntry.TryOpen(command, out EffectsEntry effects)) return effects.IsFlush ? FlushOf(effects) : DropOf(effects, command);
        if ((CommandKind)command[0] != CommandKind.DeleteRange) return null;
        DeleteRangeCommand slice = DeleteRangeCommand.Parse(Command.WithoutTag(command)[Command.HeadBytes..])!;
        if (EndsRemoval(slice.Prefix.Span)) return null;
        ulong prefix = XxHash3.HashToUInt64(slice.Prefix.Span);
        ulong time = Command.TimeOf(command);
        bool continues = lastSlices.TryGetValue(prefix, out var last)
            && time < last.Time + PauseMilliseconds
            && (slice.From.Slot > last.Slot || !slice.From.After.IsEmpty);
        if (lastSlices.Count >= MaxPrefixes) lastSlices.Clear();
        lastSlices[prefix] = (slice.From.Slot, time);
        if (continues) return null;
        int database = Databases.Of(slice.Prefix.Span);
        return database == Databases.None ? new(ByPrefix, Database: null) : OfDatabases(ByPrefix, database, database);
    }

    /// <summary>The removal of an application deletes these records after its keys.</summary>
    private static bool EndsRemoval(ReadOnlySpan<byte> prefix) => prefix.StartsWith(ReservedKeys.Code)
        || prefix.StartsWith(ReservedKeys.NamedImport) || prefix.StartsWith(ReservedKeys.ApplicationIndexes);

    private static MassDeletion FlushOf(EffectsEntry effects)
    {
        DatabaseFlush? flush = DatabaseFlush.Parse(effects.Flush);
        return OfDatabases("a flush", flush?.First ?? 0, flush?.Last);
    }

    private static MassDeletion OfDatabases(string name, int first, int? last) =>
        new(name, first == last ? Databases.NumberOf(first) : null, Databases.ApplicationOf(first));

    private MassDeletion? DropOf(EffectsEntry effects, ReadOnlySpan<byte> command)
    {
        while (effects.TryReadReceipt(out ReceiptId id, out ReadOnlySpan<byte> content))
        {
            if (id.Process != ReceiptId.OfDroppedIndex || !content.IsEmpty) continue;
            ulong time = Command.TimeOf(command);
            bool continues = lastSlices.TryGetValue(id.Number, out var last) && time < last.Time + PauseMilliseconds;
            if (lastSlices.Count >= MaxPrefixes) lastSlices.Clear();
            lastSlices[id.Number] = (0, time);
            if (!continues) return new MassDeletion("FT.DROPINDEX DD", Database: 0, Application: (int)(id.Number >> 32));
        }

        return null;
    }
}

/// <summary>A flush, a deletion by prefix, or the drop of an index with its documents.</summary>
/// <param name="Name">Says which of them it is, such as "a flush".</param>
/// <param name="Database">The number of the database of its keys; null if they may be in several.</param>
/// <param name="Application">The id of their application, or 0.</param>
public readonly record struct MassDeletion(string Name, int? Database, int Application = 0);
