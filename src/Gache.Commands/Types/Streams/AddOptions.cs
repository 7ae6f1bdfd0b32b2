using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>The options of <c>XADD</c> and <c>XTRIM</c>, and the trimming that they ask for.</summary>
internal struct AddOptions
{
    /// <summary>With <c>~</c> small entries go in steps of this many, as in Redis. So most additions remove nothing.</summary>
    private const int StepEntries = 100;

    /// <summary>A step also ends after this many bytes.</summary>
    private const int StepBytes = 4 * 1024;

    private const int DefaultLimit = 100 * StepEntries;

    /// <summary>The default limit also ends after this many bytes, so that trimming never gets an addition refused.</summary>
    private const int DefaultLimitBytes = 2 * 1024 * 1024;

    private long? maxLength;
    private UInt128? minId;
    private long? limit;
    private bool isApproximate;
    private RemovalMode? mode;

    /// <summary>True if a missing key stays missing.</summary>
    public bool NeedsKey { get; private set; }

    /// <summary>The index of the new entry's id. It may be the number of arguments.</summary>
    public int IdAt { get; private set; }

    /// <summary>The new entry's id; null if the date chooses it.</summary>
    public UInt128? Id { get; private set; }

    /// <summary>True if only the milliseconds of <see cref="Id"/> are given.</summary>
    public bool ChoosesSequence { get; private set; }

    private readonly bool Trims => maxLength is not null || minId is not null;

    /// <summary>Reads the options that follow the key, and for <c>XADD</c> the id.</summary>
    /// <returns>The error, or null.</returns>
    public string? Read(in RespArgs args, bool adds)
    {
        int at = 2;
        for (; at < args.Count && !(adds && args.Span(at) is [(byte)'*']); at++)
        {
            bool hasValue = at + 1 < args.Count;
            string? error = null;
            if (hasValue && (args.Is(at, "MAXLEN"u8) || args.Is(at, "MINID"u8))) error = ReadThreshold(args, ref at);
            else if (hasValue && args.Is(at, "LIMIT"u8)) error = ReadCount(args.Span(++at), "LIMIT", out limit);
            else if (mode is null && EntryReferences.ModeOf(args, at) is { } named) mode = named;
            else if (!adds) error = CommandErrors.Syntax;
            else if (args.Is(at, "NOMKSTREAM"u8)) NeedsKey = true;
            else if (TryReadId(args.Span(at))) break;
            else error = StreamIds.Invalid;
            if (error is not null) return error;
        }

        IdAt = at;
        return limit > 0 && !Trims ? "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
            : !adds && !Trims ? "ERR syntax error, XTRIM must be called with a trimming strategy"
            : limit is not null && !isApproximate ? "ERR syntax error, LIMIT cannot be used without the special ~ option"
            : null;
    }

    /// <summary>Removes the oldest entries as the options say. Returns their number.</summary>
    public readonly long Trim(CommandContext context, StoredStream stream)
    {
        long count = minId is { } id ? stream.CountBefore(id) : stream.Length - (maxLength ?? long.MaxValue);
        long excess = count;
        if (count > 0 && isApproximate) count = Approximate(stream, count);
        if (count <= 0) return 0;
        if (mode == RemovalMode.OnlyAcknowledged) return TrimAcknowledged(context, stream, count, minId is null ? stream.Length : excess);
        if (mode == RemovalMode.DeleteReferences) new EntryReferences(stream).RemoveOfOldest(count);
        stream.RemoveRange(0, count);
        return count;
    }

    private static string? ReadCount(ReadOnlySpan<byte> text, string option, out long? count)
    {
        bool isNumber = Numbers.TryParse(text, out long number);
        count = number;
        return !isNumber ? CommandErrors.NotANumber : number < 0 ? $"ERR The {option} argument must be >= 0." : null;
    }

    /// <summary>Removes up to so many of the oldest entries before an index, and passes over those that a group needs.</summary>
    private readonly long TrimAcknowledged(CommandContext context, StoredStream stream, long most, long end)
    {
        var references = new EntryReferences(stream);
        end = Math.Min(end, stream.CountThrough(references.ReadByAll));
        long removed = 0, kept = 0, keptBeforeLast = 0;
        while (removed < most && kept + removed < end && !stream.Keys.IsRefused)
        {
            long run = references.CountNotPending(kept, Math.Min(end, kept + most) - removed);
            if (run > 0)
            {
                stream.RemoveRange(kept, run);
                (removed, keptBeforeLast) = (removed + run, kept);
            }

            foreach (Item entry in stream.Pass(kept, removed < most ? end - removed - kept : 0))
            {
                if (!references.IsNeeded(StreamEntry.IdOf(entry.Key))) break;
                kept++;
            }
        }

        // Redis gives up at the end of one of its nodes if that keeps more entries than are still to go. gache cannot see these ends.
        context.HasChosenAmongEquals |= minId is null && keptBeforeLast > most - removed + 1 && stream.State.Added > StepEntries;
        return removed;
    }

    private readonly long Approximate(StoredStream stream, long count)
    {
        if (limit != 0) count = Math.Min(count, limit ?? DefaultLimit);
        int step = mode is null or RemovalMode.KeepReferences ? StepEntries : 1; // as in Redis
        long taken = 0, bytes = 0, bytesBeforeStep = 0, read = 0;
        foreach (Item entry in stream.Pass(0, count))
        {
            (read, bytes) = (read + 1, bytes + entry.Bytes.Length);
            if (read - taken < step && bytes - bytesBeforeStep < StepBytes && read < stream.Length) continue;
            (taken, bytesBeforeStep) = (read, bytes);
            if (limit is null && bytes >= DefaultLimitBytes) break;
        }

        return taken;
    }

    private string? ReadThreshold(in RespArgs args, ref int at)
    {
        if (Trims) return "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";
        bool isLength = args.Is(at++, "MAXLEN"u8);
        if (at + 1 < args.Count && args.Span(at) is [(byte)'~' or (byte)'=']) isApproximate = args.Span(at++)[0] == '~';
        if (isLength) return ReadCount(args.Span(at), "MAXLEN", out maxLength);
        if (!StreamIds.TryParse(args.Span(at), out UInt128 id)) return StreamIds.Invalid;
        minId = id;
        return null;
    }

    private bool TryReadId(ReadOnlySpan<byte> text)
    {
        ChoosesSequence = text.EndsWith("-*"u8) && text.Count((byte)'-') == 1;
        bool isId = StreamIds.TryParse(ChoosesSequence ? text[..^2] : text, out UInt128 id);
        Id = id;
        return isId;
    }
}
