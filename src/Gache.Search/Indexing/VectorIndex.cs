using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;
using Gache.Search.Schema;

namespace Gache.Search.Indexing;

/// <summary>
/// Holds the vectors of a field side by side, without gaps. A section has a count, and the slots of the document's vectors.
/// Each write stamps its slot with a new version, so that a search can tell which distances of an earlier scan still hold.
/// </summary>
internal sealed class VectorIndex(Field definition, NameTable records) : FieldIndex
{
    private readonly Cells vectors = new(definition.Space!.StoredBytes);
    private readonly Cells stamps = new(Unsafe.SizeOf<Stamp>());

    public int Count => vectors.Count;

    public long Version { get; private set; }

    public override long Bytes => (long)Count * (vectors.Size + stamps.Size);

    public static Span<int> SlotsIn(Span<int> section) => section.IsEmpty ? [] : section[1..];

    public ref Stamp StampAt(int slot) => ref MemoryMarshal.AsRef<Stamp>(stamps[slot]);

    public ReadOnlySpan<byte> VectorAt(int slot) => vectors[slot];

    public Cells ShareVectors() => vectors.Share();

    public override void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft)
    {
        // A removal can move another vector of this document, and then changes its slot in the old section.
        Span<int> slots = SlotsIn(old);
        for (int i = slots.Length - 1; i >= values.Count; i--) RemoveAt(slots[i]);
        if (values.IsPresent) draft.Add(values.Count);
        for (int i = 0; i < values.Count; i++)
        {
            bool isNew = i >= slots.Length;
            int slot = isNew ? vectors.Add() : slots[i];
            draft.Add(slot);
            if (isNew) stamps.Add();
            else if (values[i].SequenceEqual(vectors[slot])) continue;
            values[i].CopyTo(vectors[slot]);
            StampAt(slot) = new Stamp(document, i, ++Version);
        }
    }

    private void RemoveAt(int slot)
    {
        vectors.RemoveAt(slot);
        if (!stamps.RemoveAt(slot)) return;
        Stamp moved = StampAt(slot);
        StampAt(slot) = moved with { Version = ++Version };
        SlotsIn(new Record(records, moved.Document).Section(definition.Number))[moved.Position] = slot;
    }

    /// <summary>Says which vector of which document a slot holds, and since which version.</summary>
    internal readonly record struct Stamp(int Document, int Position, long Version);
}
