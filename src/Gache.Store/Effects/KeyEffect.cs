using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Items;

namespace Gache.Store.Effects;

/// <summary>The kinds of physical changes.</summary>
internal enum EffectKind : byte
{
    /// <summary>Stores a key, with a new revision.</summary>
    Put = 1,

    /// <summary>Removes a key.</summary>
    Remove = 2,

    /// <summary>Changes only the expiry time of a key.</summary>
    SetDue = 3,

    /// <summary>Stores the head of a collection under a key, with a new revision.</summary>
    PutHead = 4,

    /// <summary>Gives a message to the observers, with a new revision. Its topic is the key. It changes no record.</summary>
    Publish = 5,

    /// <summary>Stores an item, without an expiry.</summary>
    PutItem = 6,

    /// <summary>Removes a number of items, from one on.</summary>
    RemoveItems = 7,

    /// <summary>Lets all items of a collection be deleted in slices. The key is their prefix.</summary>
    DropItems = 8,

    /// <summary>Removes all keys of databases, from level 4 on. It has no key, and its value is a <see cref="DatabaseFlush"/>.</summary>
    Flush = 9,

    /// <summary>Changes only the expiry time of an item, from level 4 on.</summary>
    SetItemDue = 10,

    /// <summary>Changes a compact head, with a new revision, from level 5 on. Its value is one <see cref="CompactEdit"/> or more.</summary>
    EditHead = 11,

    /// <summary>Adds or changes a <see cref="ListRun"/>, from level 5 on. Its value is one <see cref="CompactEdit"/> or more.</summary>
    EditRun = 12,

    /// <summary>Changes a part of a value, with a new revision, from level 6 on. Its value is a <see cref="ValueSplice"/>.</summary>
    Splice = 13,

    /// <summary>Copies all items of a collection to a new id, from level 7 on. Its key is the new prefix.</summary>
    /// <remarks>Its value names the source (see <see cref="ItemCopy"/>). No item of it has an expiry.</remarks>
    CopyItems = 14,

    /// <summary>Stores a large value that a key has, with a new revision, from level 7 on. Its value is that key.</summary>
    CopyValue = 15,

    /// <summary>Adds items behind all others of a collection, from level 7 on. Its key is their prefix.</summary>
    /// <remarks>Its value is <see cref="AppendedItems"/>.</remarks>
    AppendItems = 16,

    /// <summary>Passes a number of items, from one on, and removes some, from level 7 on. Its value has a bit for each.</summary>
    ThinItems = 17,

    /// <summary>Changes a document, with a new revision, from level 8 on. Its value is a <see cref="DocumentSplice"/>.</summary>
    SpliceDocument = 18,

    /// <summary>Hides all keys of databases, from level 10 on. Its count is the work of a slice that deletes them.</summary>
    /// <remarks>It has no key, and its value is a <see cref="DatabaseFlush"/>. That may name database 0 from level 11 on.</remarks>
    DeferredFlush = 19,

    /// <summary>Changes a large string, with a new revision, from level 11 on. Its value is a <see cref="DocumentSplice"/>.</summary>
    SpliceString = 20,
}

/// <summary>One physical change.</summary>
/// <remarks>
/// Format, little-endian: the kind (1 byte), the key's length (2), the key. Then follow those of these that the kind has: slot (2),
/// expiry time (8), count (4), the value's length (4) and the value.
/// </remarks>
internal readonly ref struct KeyEffect(EffectKind kind, ReadOnlySpan<byte> key)
{
    // The kinds that have a part, as one bit each. Every effect is read several times, and comparisons would be many branches.
    private const uint KindsOfKeys = (1 << (int)EffectKind.Put) | (1 << (int)EffectKind.Remove) | (1 << (int)EffectKind.SetDue)
        | (1 << (int)EffectKind.PutHead) | (1 << (int)EffectKind.EditHead) | (1 << (int)EffectKind.Splice)
        | (1 << (int)EffectKind.CopyValue) | (1 << (int)EffectKind.SpliceDocument) | (1 << (int)EffectKind.SpliceString);

    private const uint KindsWithDue = (KindsOfKeys & ~(1u << (int)EffectKind.Remove)) | (1 << (int)EffectKind.SetItemDue);

    private const uint KindsWithCount = (1 << (int)EffectKind.RemoveItems) | (1 << (int)EffectKind.CopyItems)
        | (1 << (int)EffectKind.AppendItems) | (1 << (int)EffectKind.ThinItems) | (1 << (int)EffectKind.DeferredFlush);

    private const uint KindsWithoutValue = (1 << (int)EffectKind.Remove) | (1 << (int)EffectKind.SetDue)
        | (1 << (int)EffectKind.RemoveItems) | (1 << (int)EffectKind.DropItems) | (1 << (int)EffectKind.SetItemDue);

    /// <summary>Reads an effect without checking it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public KeyEffect(scoped ref ByteReader reader)
        : this((EffectKind)reader.ReadByte(), reader.ReadBytes(reader.ReadUInt16()))
    {
        Slot = IsOfKey ? 0 : reader.ReadUInt16();
        Due = HasDue ? reader.ReadUInt64() : 0;
        Count = HasCount ? (int)reader.ReadUInt32() : 0;
        Value = HasValue ? reader.ReadBlob() : default;
    }

    public EffectKind Kind { get; } = kind;

    public ReadOnlySpan<byte> Key { get; } = key;

    /// <summary>True if the effect changes a key of the store. All others name their slot.</summary>
    public bool IsOfKey => IsOneOf(KindsOfKeys);

    public int Slot { get; init; }

    /// <summary>The expiry time as the record holds it, or 0 for never.</summary>
    public ulong Due { get; init; }

    public int Count { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }

    /// <summary>The most bytes of the encoded effect.</summary>
    public int MaxBytes => 15 + Key.Length + (HasValue ? Value.Length : 0);

    private bool HasDue => IsOneOf(KindsWithDue);

    private bool HasCount => IsOneOf(KindsWithCount);

    private bool HasValue => !IsOneOf(KindsWithoutValue);

    private bool IsValid => Key.IsEmpty == (Kind is EffectKind.Flush or EffectKind.DeferredFlush) && Slot < Slots.Slot.Count
        && Value.Length <= StoreLimits.MaxStoredBytes && FitsItsKind;

    private bool FitsItsKind => Kind switch
    {
        EffectKind.Put or EffectKind.Remove or EffectKind.SetDue => Key.Length <= StoreLimits.MaxLongKeyBytes,
        EffectKind.PutHead => Key.Length <= StoreLimits.MaxLongKeyBytes && CollectionHead.IsOne(Value),
        EffectKind.EditHead => Key.Length <= StoreLimits.MaxLongKeyBytes && CompactEdit.AreSome(Value),
        EffectKind.Splice => Key.Length <= StoreLimits.MaxLongKeyBytes && ValueSplice.IsOne(Value),
        EffectKind.SpliceDocument or EffectKind.SpliceString =>
            Key.Length <= StoreLimits.MaxLongKeyBytes && DocumentSplice.LengthAfter(Value) > 0,
        EffectKind.Publish => Key.Length <= StoreLimits.MaxTopicBytes,
        EffectKind.PutItem or EffectKind.SetItemDue => ItemKeys.IsOfItem(Key),
        EffectKind.EditRun => ItemKeys.IsOfItem(Key) && CompactEdit.AreSome(Value),
        EffectKind.RemoveItems => ItemKeys.IsOfItem(Key) && Count > 0,
        EffectKind.DropItems => ItemKeys.IsPrefix(Key),
        EffectKind.CopyItems => ItemKeys.IsPrefix(Key) && Count > 0 && ItemCopy.IsSource(Value),
        EffectKind.AppendItems => ItemKeys.IsPrefix(Key) && Count > 0 && AppendedItems.AreValid(this),
        EffectKind.ThinItems => ItemKeys.IsOfItem(Key) && Count > 0 && Value.Length == ItemThinning.BitmapBytesOf(Count),
        EffectKind.CopyValue => Key.Length <= StoreLimits.MaxLongKeyBytes && Value.Length is > 0 and <= StoreLimits.MaxLongKeyBytes,
        EffectKind.Flush => DatabaseFlush.Parse(Value) is not null,
        EffectKind.DeferredFlush => Count > 0 && DatabaseFlush.Parse(Value) is not null,
        _ => false,
    };

    /// <summary>Reads an effect. Returns false if it is malformed.</summary>
    public static bool TryRead(scoped ref ByteReader reader, out KeyEffect effect)
    {
        effect = new KeyEffect(ref reader);
        return reader.IsValid && effect.IsValid;
    }

    /// <summary>Passes an effect. Returns false if it is malformed.</summary>
    public static bool TrySkip(scoped ref ByteReader reader)
    {
        var effect = new KeyEffect(ref reader);
        return reader.IsValid && effect.IsValid;
    }

    /// <summary>Encodes the effect. The value comes last.</summary>
    public void WriteTo(ByteWriter writer)
    {
        writer.WriteByte((byte)Kind);
        writer.WriteUInt16((ushort)Key.Length);
        writer.WriteBytes(Key);
        if (!IsOfKey) writer.WriteUInt16((ushort)Slot);
        if (HasDue) writer.WriteUInt64(Due);
        if (HasCount) writer.WriteUInt32((uint)Count);
        if (HasValue) writer.WriteBlob(Value);
    }

    private bool IsOneOf(uint kinds) => ((kinds >> (int)Kind) & 1) != 0;
}
