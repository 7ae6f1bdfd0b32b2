using System.Runtime.CompilerServices;

namespace Gache.Json.Paths;

/// <summary>One segment of a path.</summary>
internal abstract class Selector
{
    /// <summary>Selects from the value at an offset, and visits each result with the rest of the path.</summary>
    public abstract void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest);

    /// <summary>Counts a negative index from the end. An index before the first element names that element, as in RedisJSON.</summary>
    protected static long Resolve(in Search search, int offset, int index) =>
        index >= 0 ? index : Math.Max(0, search.CountChildren(offset) + index);
}

/// <summary>Selects at most one child.</summary>
internal abstract class ChildSelector : Selector
{
    /// <inheritdoc/>
    public sealed override void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest)
    {
        var children = new JsonChildren(search.Document, offset);
        bool isFound = TryFind(search, offset, ref children);
        int reached = isFound || children.Offset == 0 ? children.Offset : children.Match.End;
        if (search.TryPass(Math.Max(0, reached - offset)) && isFound) search.Visit(rest, children.Offset);
    }

    protected abstract bool TryFind(scoped in Search search, int offset, scoped ref JsonChildren children);
}

/// <summary><c>.name</c> or <c>['name']</c>.</summary>
internal sealed class NameSelector(byte[] name) : ChildSelector
{
    /// <summary>The name as a canonical string. Each name has one spelling, so equal names have equal bytes.</summary>
    public byte[] Name => name;

    protected override bool TryFind(scoped in Search search, int offset, scoped ref JsonChildren children) => children.MoveTo(name);
}

/// <summary>Selects one member, or another one if an object lacks it. Both names are canonical strings.</summary>
internal sealed class FallbackNameSelector(byte[] name, byte[] fallback) : ChildSelector
{
    protected override bool TryFind(scoped in Search search, int offset, scoped ref JsonChildren children)
    {
        if (children.MoveTo(name)) return true;

        // The first pass has read the whole object. The caller counts only the work of the second.
        if (children.Offset == 0 || !search.TryPass(children.Match.End - offset)) return false;
        children = children.Restarted(offset);
        return children.MoveTo(fallback);
    }
}

/// <summary><c>[0]</c> or <c>[-1]</c>.</summary>
internal sealed class IndexSelector(int index) : ChildSelector
{
    protected override bool TryFind(scoped in Search search, int offset, scoped ref JsonChildren children) =>
        search.Document[offset] == '[' && children.MoveBy(Resolve(search, offset, index) + 1);
}

/// <summary><c>[0,2]</c> or <c>['a','b']</c>.</summary>
internal sealed class UnionSelector(List<Selector> parts) : Selector
{
    /// <inheritdoc/>
    public override void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest)
    {
        for (int i = 0; i < parts.Count && search.TryPass(0); i++) parts[i].Select(ref search, offset, rest);
    }
}

/// <summary><c>[start:end:stride]</c>. The stride is positive.</summary>
internal sealed class SliceSelector(int start, int end, int stride) : Selector
{
    /// <inheritdoc/>
    public override void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest)
    {
        if (search.Document[offset] != '[') return;
        (long first, long behind) = (Resolve(search, offset, start), Resolve(search, offset, end));
        var elements = new JsonChildren(search.Document, offset);
        for (int i = 0; i < behind && search.TryMove(ref elements); i++)
            if (i >= first && (i - first) % stride == 0) search.Visit(rest, elements.Offset);
    }
}

/// <summary><c>*</c>.</summary>
internal sealed class WildcardSelector : Selector
{
    /// <inheritdoc/>
    public override void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest)
    {
        for (var children = new JsonChildren(search.Document, offset); search.TryMove(ref children);) search.Visit(rest, children.Offset);
    }
}

/// <summary><c>..</c>: a value and all values inside it.</summary>
internal sealed class DescentSelector : Selector
{
    /// <inheritdoc/>
    public override void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest)
    {
        search.Visit(rest, offset);
        var children = new JsonChildren(search.Document, offset);
        while (search.TryMove(ref children)) Select(ref search, children.Offset, rest);
    }
}

/// <summary><c>[?condition]</c>. It tests the children of an array or object, and any other value itself, as in RedisJSON.</summary>
internal sealed class FilterSelector(Condition condition) : Selector
{
    /// <inheritdoc/>
    public override void Select(ref Search search, int offset, scoped ReadOnlySpan<Selector> rest)
    {
        // The depth of the document bounds the recursion of all other selectors.
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            search.Budget.Exceed();
            return;
        }

        if (!ValueEnds.IsOpening(search.Document[offset]) && condition.Holds(search, offset)) search.Visit(rest, offset);
        for (var children = new JsonChildren(search.Document, offset); search.TryMove(ref children);)
            if (condition.Holds(search, children.Offset)) search.Visit(rest, children.Offset);
    }
}
