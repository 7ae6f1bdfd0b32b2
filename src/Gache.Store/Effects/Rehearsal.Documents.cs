using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;

namespace Gache.Store.Effects;

/// <summary>JSON documents, and large strings. All splices of a document in one command, script or transaction become one effect.</summary>
public sealed partial class Rehearsal
{
    private const int WorkOfKeptRange = 32;

    /// <inheritdoc/>
    public override void PutDocument(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> text, Expiry expiry)
    {
        if (text.Length is 0 or > StoreLimits.MaxValueBytes) Refuse(CommandEnd.Failed);
        if (!TryReach(key, out int slot)) return;
        ulong due = DueOf(slot, key, expiry);
        DropItemsOf(slot, key);
        if (TryChange(slot, key, DocumentRecord.HeadBytes + text.Length)) table.SetDocument(slot, key.Span, KeyVersion.Pending, text, due);
    }

    /// <inheritdoc/>
    public override void SpliceDocument(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> splice)
    {
        if (!TryReach(key, out int slot)) return;
        int oldLength = TryFind(slot, key, out BlockRecord old) && old.IsHead ? DocumentRecord.TextOf(old.Value).Length : 0;
        int length = oldLength == 0 ? 0 : DocumentSplice.LengthAfter(splice, oldLength);
        if (length == 0) Refuse(CommandEnd.Failed); // a fault of the command must not reach the log

        List<KeptRange>? kept = changed.Find(key) is { ValueBytes: not null } earlier ? earlier.Kept : [new(0, 0, oldLength)];
        if (!TryChange(slot, key, DocumentRecord.HeadBytes + length)) return;
        table.SpliceDocument(slot, key.Span, KeyVersion.Pending, splice, old.Due);
        if (kept is null) return;
        Spend((long)WorkOfKeptRange * kept.Count);
        changed.GetOrAdd(key).Kept = DocumentSplice.Compose(kept, splice);
    }

    /// <inheritdoc/>
    public override void Revise(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry)
    {
        ReadOnlySpan<byte> old = FindSpliceable(key, value);
        if (!old.IsEmpty && old.SequenceEqual(value) && TryCopyValue(key, key, expiry)) return;
        List<KeptRange>? kept = old.IsEmpty ? null : DocumentSplice.Compare(old, value);
        Put(key, value, expiry);
        if (kept is not null && !IsRefused) changed.GetOrAdd(key).Kept = kept;
    }

    /// <summary>Returns the string that apply will find under a key. It is empty if the log must get all of a new value.</summary>
    private ReadOnlySpan<byte> FindSpliceable(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value)
    {
        if (value.Length is <= BlockRecord.InlineBytesMax or > StoreLimits.MaxValueBytes) return default;
        if (Store.FeatureLevel < FeatureGates.SplicedStrings || Store.NeedsWholeValues(key.Span)) return default;
        if (changed.Find(key).ValueBytes is not null || !TryReach(key, out int slot)) return default;
        if (!TryFind(slot, key, out BlockRecord old) || old.IsHead || old.ValueLength > StoreLimits.MaxValueBytes) return default;
        return PackedValue.HasMagic(value) || PackedValue.HasMagic(old.Value) ? default : old.Value;
    }

    private void WriteKeptRanges(ReadOnlySpan<byte> key, BlockRecord now, List<KeptRange> kept)
    {
        ReadOnlySpan<byte> splice = DocumentSplice.Encode(kept, now.IsHead ? DocumentRecord.TextOf(now.Value) : now.Value, encodedSplice);
        Write(new KeyEffect(now.IsHead ? EffectKind.SpliceDocument : EffectKind.SpliceString, key) { Due = now.Due, Value = splice });
        NoteUnlogged(Math.Max(0, now.Value.Length - splice.Length));
        encodedSplice.ClearAndTrim(KeptBytes);
    }
}
