using System.Runtime.CompilerServices;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Blocks;

/// <summary>Reads and releases records in order.</summary>
internal sealed unsafe partial class BlockForest
{
    public bool IsEmpty(int slot) => roots[slot] == 0;

    /// <summary>Returns the first tree that has records, from one on and before an end. Returns that end if there is none.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int NextFilled(int tree, int end) => tree >= end || roots[tree] != 0 ? tree
        : roots.AsSpan(tree..end).IndexOfAnyExcept(0) is >= 0 and int empty ? tree + empty
        : end;

    /// <summary>Returns the root of a tree. It is none if the tree is empty.</summary>
    public Block RootOf(int slot) => new((byte*)roots[slot]);

    /// <summary>Finds the first record of a tree. Returns false if the tree is empty.</summary>
    public bool TryFirst(int slot, out BlockRecord record)
    {
        record = default;
        var block = new Block((byte*)roots[slot]);
        if (block.IsNone) return false;
        while (block.Level > 0) block = new Block(block.First.Child);
        record = block.First;
        return true;
    }

    /// <summary>Finds the last record of a tree. Returns false if the tree is empty.</summary>
    public bool TryLast(int slot, out BlockRecord record)
    {
        record = default;
        var block = new Block((byte*)roots[slot]);
        if (block.IsNone) return false;
        while (block.Level > 0) block = new Block(block.Last.Child);
        record = block.Last;
        return true;
    }

    /// <summary>Releases every large value. The caller then clears the forest.</summary>
    public void ReleaseLargeValues(NativeLedger ledger)
    {
        var cursor = default(BlockCursor);
        for (int slot = 0; slot < Trees.Count; slot++)
        {
            if (IsEmpty(slot)) continue;
            for (cursor.SeekBehind(this, slot, default); !cursor.IsAtEnd; cursor.MoveNext())
            {
                if (cursor.Record.IsLarge) cursor.Record.Large.Release(ledger);
            }
        }
    }
}
