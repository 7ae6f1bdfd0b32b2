using System.IO.Hashing;
using Gache.Store.Commands;
using Gache.Store.Effects;

namespace Gache.Store.Scans;

/// <summary>Finds the commands in a log that begin a flush or a deletion by prefix.</summary>
public sealed class MassDeletions
{
    /// <summary>Slices with one prefix count as one deletion, unless so much store time lies between them.</summary>
    private const ulong PauseMilliseconds = 5_000;

    private const int MaxPrefixes = 64;

    private readonly Dictionary<ulong, ulong> lastSlices = []; // the store time, by the hash of the prefix

    /// <summary>Returns what a command begins, such as "a flush", or null. Call this for the commands in the order of the log.</summary>
    public string? BegunBy(ReadOnlySpan<byte> command)
    {
        if (EffectsEntry.TryOpen(command, out EffectsEntry effects)) return effects.IsFlush ? "a flush" : null;
        if ((CommandKind)command[0] != CommandKind.DeleteRange) return null;
        ulong prefix = XxHash3.HashToUInt64(DeleteRangeCommand.Parse(command[Command.HeadBytes..])!.Prefix.Span);
        ulong time = Command.TimeOf(command);
        bool continues = lastSlices.TryGetValue(prefix, out ulong last) && time < last + PauseMilliseconds;
        if (lastSlices.Count >= MaxPrefixes) lastSlices.Clear();
        lastSlices[prefix] = time;
        return continues ? null : "a deletion by prefix";
    }
}
