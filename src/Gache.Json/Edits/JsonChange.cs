using System.Buffers;

namespace Gache.Json.Edits;

/// <summary>The reasons why a document cannot be changed.</summary>
public enum JsonFailure
{
    /// <summary>The budget has refused the work.</summary>
    OverBudget,

    /// <summary>The document would grow above its limit.</summary>
    TooLarge,

    /// <summary>The document would be deeper than <see cref="JsonText.MaxDepth"/>.</summary>
    TooDeep,

    /// <summary>An index for new elements is outside its array.</summary>
    OutOfBounds,

    /// <summary>The operand is no number.</summary>
    NoNumber,

    /// <summary>The operand is no string.</summary>
    NoString,

    /// <summary>A result is no finite double, or an integer outside 64 bits.</summary>
    Overflow,
}

/// <summary>The splices and results of an edit at all matches of a path. The caller applies them, unless the change has failed.</summary>
/// <remarks>
/// Matches may repeat or contain each other. So each round edits only the outermost of the open matches, and moves the others to their new
/// offsets. It drops those that it has removed or overwritten. Nearly all paths need one round.
/// </remarks>
public sealed class JsonChange
{
    private const int EditCost = 8 * JsonBudget.ValueCost;

    private readonly List<JsonSplices> rounds = [];
    private readonly ArrayBufferWriter<byte> resultBytes = new(NumberText.MaxBytes);
    private readonly JsonMatch?[] results = [];
    private int present; // the match that is being edited

    /// <summary>Computes the change of a canonical document, which may grow to <paramref name="maxBytes"/>.</summary>
    public JsonChange(ReadOnlySpan<byte> document, JsonPath path, JsonEdit edit, int maxBytes, JsonBudget budget)
    {
        Budget = budget;
        List<JsonMatch> matches = [];
        path.Find(document, matches, budget);
        if (!TrySpend((long)EditCost * matches.Count)) return;
        results = new JsonMatch?[matches.Count];
        List<(int Offset, int Index)> open = new(matches.Count);
        foreach (JsonMatch match in matches) open.Add((match.Offset, open.Count));
        open.Sort();

        bool mayBeTooDeep = JsonText.DepthOf(edit.Added) is > 0 and int depth && path.MaxDepth + 1 + depth > JsonText.MaxDepth;
        maxBytes = Math.Max(maxBytes, document.Length); // an operator may have lowered the limit
        while (open.Count > 0)
        {
            Splices = new JsonSplices();
            open = EditOutermost(document, open, edit, maxBytes);
            if (document.Length + Splices.Growth > maxBytes) Failure ??= JsonFailure.TooLarge;
            if (!TrySpend(0)) return;
            if (!Splices.All.IsEmpty) rounds.Add(Splices);
            open = Move(open);
            if ((open.Count == 0 && !mayBeTooDeep) || !TrySpend(2L * document.Length)) return;
            var next = new ArrayBufferWriter<byte>(document.Length + Splices.Growth + 1);
            Splices.Apply(document, next);
            document = next.WrittenSpan;
            if (mayBeTooDeep && JsonText.DepthOf(document) > JsonText.MaxDepth) Failure = JsonFailure.TooDeep;
        }
    }

    /// <summary>Why nothing may be changed; null if the change is valid.</summary>
    public JsonFailure? Failure { get; internal set; }

    /// <summary>The splices. Each round refers to the text that the one before it has made.</summary>
    public IReadOnlyList<JsonSplices> Rounds => rounds;

    /// <summary>The number of the path's matches.</summary>
    public int Matches => results.Length;

    /// <summary>The number of matches that the edit has accepted.</summary>
    public int Accepted { get; private set; }

    /// <summary>The result of the last accepted match. There must be one.</summary>
    public ReadOnlySpan<byte> LastResult => ResultOf(Array.FindLastIndex(results, static one => one is not null));

    internal JsonBudget Budget { get; }

    /// <summary>The splices of the present round.</summary>
    internal JsonSplices Splices { get; private set; } = null!;

    /// <summary>Returns the result of a match as canonical text; empty if it has none.</summary>
    public ReadOnlySpan<byte> ResultOf(int match) => results[match].GetValueOrDefault().In(resultBytes.WrittenSpan);

    /// <summary>Notes that the present match has a type that the edit takes.</summary>
    internal void Accept(ReadOnlySpan<byte> result = default)
    {
        results[present] = new JsonMatch(resultBytes.WrittenCount, result.Length);
        resultBytes.Write(result);
        Accepted++;
    }

    /// <inheritdoc cref="Accept(ReadOnlySpan{byte})"/>
    internal void Accept(long result) => Accept(NumberText.Of(result, stackalloc byte[NumberText.MaxBytes]));

    /// <summary>Edits the matches that are inside no other accepted one, and returns the rest.</summary>
    private List<(int Offset, int Index)> EditOutermost(ReadOnlySpan<byte> text, List<(int, int)> open, JsonEdit edit, int maxBytes)
    {
        List<(int, int)> inner = [];
        int editedEnd = 0;
        foreach ((int offset, int index) in open)
        {
            if (offset < editedEnd)
            {
                inner.Add((offset, index));
                continue;
            }

            var value = new JsonMatch(offset, ValueEnds.Of(text, offset) - offset);
            if (!TrySpend(JsonBudget.ValueCost + value.Length + edit.Added.Length)) break;
            present = index;
            edit.Apply(text, value, this);
            if (results[index] is not null) editedEnd = value.End;
            if (Splices.NewBytes.Length > maxBytes) Failure = JsonFailure.TooLarge;
        }

        TrySpend((long)JsonBudget.ValueCost * inner.Count);
        return inner;
    }

    /// <summary>Returns the matches that survive the present round, with their new offsets.</summary>
    private List<(int Offset, int Index)> Move(List<(int, int)> open)
    {
        List<(int, int)> moved = [];
        ReadOnlySpan<JsonSplice> ahead = Splices.All;
        int shift = 0;
        foreach ((int offset, int index) in open)
        {
            for (; ahead is [var passed, ..] && passed.Removed.End <= offset; ahead = ahead[1..])
                shift += passed.Inserted.Length - passed.Removed.Length;

            bool isUntouched = ahead.IsEmpty || ahead[0].Removed.Offset > offset;
            bool hasNewValue = !isUntouched && ahead[0].Removed.Offset == offset && ahead[0].Inserted.Length > 0;
            if (isUntouched || hasNewValue) moved.Add((offset + shift, index));
        }

        return moved;
    }

    /// <summary>Returns false if the change has failed, now or earlier.</summary>
    private bool TrySpend(long work)
    {
        if (!Budget.TrySpend(work)) Failure = JsonFailure.OverBudget;
        return Failure is null;
    }
}
