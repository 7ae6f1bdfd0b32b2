using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store.Effects;

/// <summary>The log names the source of a copy in place of its bytes. See DESIGN.md, "Copies".</summary>
public sealed partial class Rehearsal
{
    /// <summary>More items could overflow the count of changes.</summary>
    private const int MaxCopiedItems = int.MaxValue / 8;

    private long unloggedBytes; // that the present command has copied
    private bool hasCopiedValues; // the present command

    /// <summary>True if the present command copies items only because their new name is in another slot.</summary>
    public bool HasRenamedAcrossSlots { get; private set; }

    /// <summary>Copies all items into an empty collection. Returns false, and does nothing, if each item needs its own effect.</summary>
    private bool TryCopyItems(Collection from, Collection to)
    {
        // An expiry is in the time of its slot, and apply may delete expired fields.
        if (from.MayExpire || from.Items > MaxCopiedItems) return false;
        if (Store.NeedsWholeValues(from.Key.Span) || Store.NeedsWholeValues(to.Key.Span)) return false;
        Spend((from.Items * (WorkOfChange / 2)) + from.Bytes); // first, so that too many are refused at once
        NoteUnlogged(from.Bytes);
        if (IsRefused) return true;
        to.Id = ItemKeys.NewId(table.Blocks, to.Slot);
        var effect = new KeyEffect(EffectKind.CopyItems, ItemKeys.Prefix(to.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]))
        {
            Slot = to.Slot,
            Count = (int)from.Items,
            Value = ItemCopy.WriteSource(from.Slot, from.Id, stackalloc byte[ItemCopy.MaxSourceBytes]),
        };
        Write(effect);
        undo.KeepUnused(to.Tree, effect.Key);
        (to.Items, to.Bytes) = (from.Items, ItemCopy.Run(table, effect, this));
        (growth, changes, stores) = (growth + to.Bytes, changes + effect.Count, true);
        CheckEntrySize();
        return true;
    }

    /// <summary>Copies a large value that apply will find under its key. Returns false, and does nothing, for any other value.</summary>
    private bool TryCopyValue(ReadOnlyMemory<byte> source, ReadOnlyMemory<byte> target, Expiry expiry)
    {
        if (changed.Find(source).ValueBytes is not null || !TryReach(source, out int slot)) return false;
        if (!TryFind(slot, source, out BlockRecord record) || !record.IsLarge || record.IsHead) return false;
        if (Store.NeedsWholeValues(source.Span) || Store.NeedsWholeValues(target.Span)) return false;
        if (source.Span.SequenceEqual(target.Span))
        {
            ulong due = DueOf(slot, target, expiry);
            if (TryChange(slot, target, record.ValueLength)) table.CopyValue(slot, target.Span, KeyVersion.Pending, source.Span, due);
        }
        else PutOrdinary(target, record.Value, expiry); // a large value is outside the blocks, so no change moves it

        if (IsRefused) return true;
        changed.GetOrAdd(target).Source = source;
        hasCopiedValues = true;
        return true;
    }

    /// <summary>Copies a value or a document through the log. A document that keeps its key is not logged again.</summary>
    private void CopyBytes(ReadOnlyMemory<byte> source, ReadOnlyMemory<byte> target, Expiry expiry)
    {
        StoredKey found = Find(source);
        if (!found.Exists) return;
        Spend(found.Value.Length + found.Document.Length);
        if (found.Head is null) PutOrdinary(target, found.Value.ToArray(), expiry);
        else if (found.Document.IsEmpty) PutStringRecord(target, found.Value.ToArray(), expiry);
        else if (!source.Span.SequenceEqual(target.Span)) PutDocument(target, found.Document.ToArray(), expiry);
        else
        {
            var keepsAll = new ByteWriter();
            DocumentSplice.WritePiece(keepsAll, 0, found.Document.Length, added: default);
            SpliceDocument(target, keepsAll.Written);
            SetExpiry(target, expiry);
        }
    }

    /// <summary>Writes the effects of copied values, before any other effect on a key can change their sources.</summary>
    private void WriteCopiedValues()
    {
        foreach ((ReadOnlyMemory<byte> key, ChangedKey change) in changed.Entries)
        {
            if (!NamesSource(key, change) || IsRefused || !table.Blocks.TryFind(change.Slot, key.Span, out BlockRecord now)) continue;
            Write(new KeyEffect(EffectKind.CopyValue, key.Span) { Due = now.Due, Value = change.Source.Span });
            NoteUnlogged(now.Value.Length);
        }
    }

    /// <summary>Returns true if a key's effect names its source. A source that is itself a copy may be overwritten first.</summary>
    private bool NamesSource(ReadOnlyMemory<byte> key, in ChangedKey change) =>
        !change.Source.IsEmpty && (change.Source.Span.SequenceEqual(key.Span) || changed.Find(change.Source).Source.IsEmpty);

    /// <summary>Limits copied bytes as if they were in the log. So each member has the memory, and a large copy gets a loan.</summary>
    private void NoteUnlogged(long bytes)
    {
        unloggedBytes += bytes;
        if (unloggedBytes > MaxEntryBytes && !IsLong) Refuse(CommandEnd.TooMuchWork);
        if (unloggedBytes + bytesOfParts > Math.Max(MaxGroupBytes, MaxEntryBytes)) Refuse(CommandEnd.GroupTooLarge);
        changes += (int)(bytes / BytesOfOneChange);
    }
}
