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

    private readonly Dictionary<ulong, (int Slot, ulong Time)> lastSlices = []; // by the hash of the prefix

    /// <summary>Returns what a command begins, such as "a flush", or null. Call this for the commands in the order of the log.</summary>
    public string? BegunBy(ReadOnlySpan<byte> command)
    {
        if (EffectsEntry.TryOpen(command, out EffectsEntry effects)) return effects.IsFlush ? "a flush" : null;
        if ((CommandKind)command[0] != CommandKind.DeleteRange) return null;
        DeleteRangeCommand slice = DeleteRangeCommand.Parse(Command.WithoutTag(command)[Command.HeadBytes..])!;
        ulong prefix = XxHash3.HashToUInt64(slice.Prefix.Span);
        ulong time = Command.TimeOf(command);
        bool continues = lastSlices.TryGetValue(prefix, out var last)
            && time < last.Time + PauseMilliseconds
            && (slice.From.Slot > last.Slot || !slice.From.After.IsEmpty);
        if (lastSlices.Count >= MaxPrefixes) lastSlices.Clear();
        lastSlices[prefix] = (slice.From.Slot, time);
        return continues ? null : "a deletion by prefix";
    }
}
