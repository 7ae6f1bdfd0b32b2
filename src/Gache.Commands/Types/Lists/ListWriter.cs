using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>Adds elements at one end of a list with items. Nothing else may change a key before <see cref="Flush"/>.</summary>
internal ref struct ListWriter
{
    private readonly Collection items;
    private readonly Span<byte> buffer;
    private readonly bool isLeft;
    private ReadOnlySpan<byte> openRun; // the place of the run that the draft continues; empty for a new run
    private RunDraft draft;
    private long whole = -1;

    /// <summary>Begins at an end. The buffer has <see cref="RunDraft.BufferBytes"/>.</summary>
    public ListWriter(Collection items, ListEnd end, Span<byte> buffer)
    {
        (this.items, isLeft) = (items, end == ListEnd.Left);
        this.buffer = buffer;
        draft = new RunDraft(buffer);
        if (!items.Exists) return;
        if (items.LastPushed(isLeft) is { IsEmpty: false } pushed)
        {
            whole = ListPlaces.WholeOf(pushed);
            return;
        }

        Item edge = items.At(isLeft ? 0 : items.Items - 1);
        whole = ListPlaces.WholeOf(edge.Key);
        if (!edge.IsRun) return;
        openRun = edge.Key;
        draft = new RunDraft(buffer, edge, isLeft ? 0 : edge.Elements);
    }

    /// <summary>Adds an element whose bytes are not in the store.</summary>
    public void Add(scoped ReadOnlySpan<byte> element)
    {
        if (draft.TryAdd(element, isLeft)) return;
        Flush();
        if (draft.TryAdd(element, isLeft)) return;
        items.Push(ListPlaces.Write(NextWhole(), stackalloc byte[ListPlaces.MaxWholeBytes]), element, isLeft);
        items.Count++;
    }

    /// <summary>Stores the elements that wait for their run to fill.</summary>
    public void Flush()
    {
        if (draft.Count > 0)
        {
            Span<byte> place = stackalloc byte[ListPlaces.MaxWholeBytes];
            items.PutRun(openRun.IsEmpty ? ListPlaces.Write(NextWhole(), place) : openRun, draft);
            items.Count += draft.Count;
        }

        openRun = default;
        draft = new RunDraft(buffer);
    }

    private long NextWhole() => whole += isLeft ? -1 : 1;
}
