namespace Gache.Json.Paths;

/// <summary>One search in a document. It goes depth first, so it holds only its matches.</summary>
internal ref struct Search(ReadOnlySpan<byte> document, List<JsonMatch>? matches, int limit, JsonBudget budget)
{
    public ReadOnlySpan<byte> Document { get; } = document;

    public readonly JsonBudget Budget => budget;

    public int Count { get; private set; }

    public JsonMatch Last { get; private set; }

    /// <summary>Applies selectors to the value at an offset.</summary>
    public void Visit(scoped ReadOnlySpan<Selector> selectors, int offset)
    {
        if (!selectors.IsEmpty)
        {
            selectors[0].Select(ref this, offset, selectors[1..]);
            return;
        }

        var match = new JsonMatch(offset, ValueEnds.Of(Document, offset) - offset);
        if (!TryPass(offset == 0 ? 0 : match.Length)) return;
        matches?.Add(match);
        Last = match;
        Count++;
    }

    /// <summary>Counts the work for passing some text. Returns false if the search must end.</summary>
    public readonly bool TryPass(int bytes) => Count < limit && budget.TrySpend(JsonBudget.ValueCost + bytes);

    /// <summary>Moves to the next child, and counts the work. Returns false behind the last one, or if the search must end.</summary>
    public readonly bool TryMove(scoped ref JsonChildren children) =>
        children.MoveNext() && TryPass(children.Name.Length + children.Match.Length);

    /// <summary>Counts the children of the value at an offset.</summary>
    public readonly int CountChildren(int offset)
    {
        int count = 0;
        for (var children = new JsonChildren(Document, offset); TryMove(ref children);) count++;
        return count;
    }
}
