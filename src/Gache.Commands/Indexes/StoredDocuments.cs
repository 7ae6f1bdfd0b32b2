using Gache.Commands.Types.Hashes;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>Shows the hashes and JSON documents of a store to its indexes. Keys of slots that it does not serve are missing.</summary>
/// <param name="store">The store.</param>
internal sealed class StoredDocuments(KeyValueStore store) : IDocuments
{
    /// <summary>The work of one posting or row of a search (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfUnit = 256;

    private const int WorkOfField = 1_024;

    private readonly AppliedKeys keys = new(store);
    private readonly ByteWriter name = new();
    private ReadOnlyMemory<byte> key;
    private int slot;
    private Collection? items; // of the present hash, unless it is packed

    /// <summary>The command that pays for the work; null while the indexes follow the store.</summary>
    public Keyspace? Command { get; set; }

    /// <summary>The slots whose documents a search may find; null for all.</summary>
    public SlotSet? Visible { get; set; }

    /// <summary>True if the present document or one of its fields expires.</summary>
    public bool Expires { get; private set; }

    /// <inheritdoc/>
    public bool HidesKeys => Visible is not null;

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Json => Find().Document;

    /// <summary>Returns the slot of a name in database 0.</summary>
    public static int SlotOf(ReadOnlySpan<byte> name) => name.IsEmpty ? Databases.SlotOf(0, default) : Slot.Of(name);

    /// <inheritdoc/>
    public bool IsHidden(ReadOnlySpan<byte> key) => Visible?.Contains(SlotOf(key)) is false;

    /// <inheritdoc/>
    public bool TryOpen(ReadOnlySpan<byte> key, bool asJson)
    {
        name.Clear();
        name.WriteBytes(key);
        (this.key, slot) = (Databases.KeyOf(0, name.WrittenMemory), SlotOf(key));
        (items, Expires) = (null, false);
        if (!store.IsServed(slot) || !store.TryGet(slot, this.key.Span, out ValueRef value)) return false;
        CollectionHead? head = value.Head;
        if ((head?.Kind ?? new PackedValue(value.Bytes).Kind) != (asJson ? ValueKind.Json : ValueKind.Hash)) return false;
        Expires = value.Expires || head is { HasExpiringFields: true };
        Pay(WorkOfField + (asJson ? value.Document.Length : value.Bytes.Length));
        if (asJson || head is null) return true;

        keys.BeginCommand(slot, outdated: null);
        keys.AllowWork(long.MaxValue / 2); // the command has the limits
        items = keys.Open(this.key, ValueKind.Hash);
        return true;
    }

    /// <inheritdoc/>
    public bool TryGetField(ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        bool exists = items is null ? PackedHash.TryGet(new(Find().Bytes), name, out value) : HashItems.TryGet(items, name, out value);
        Pay(WorkOfUnit + value.Length);
        return exists;
    }

    /// <inheritdoc/>
    public void ReadFields(List<KeyValuePair<byte[], byte[]>> fields)
    {
        if (items is null)
        {
            for (var rest = new PackedValue(Find().Bytes); !rest.IsAtEnd;) Add(rest.Next(), rest.Next());
        }
        else if (items.Compact is { } compact)
        {
            for (ListRun pairs = compact.ReadPairs(0, stackalloc byte[DecimalText.MaxBytes]); pairs.HasNext;)
                Add(pairs.Next().ToArray(), pairs.Next()); // both may be numbers, which share the buffer
        }
        else
        {
            Pay(items.Count * WorkOfField);
            long[] ranks = HashItems.RanksByAge(new CommandContext(keys, ReplyBuffer.Unbudgeted(keys, 0)), items);
            ItemsByRank byRank = items.ByRank(ranks);
            foreach (long rank in ranks)
            {
                var item = new HashItem(items, byRank.At(rank));
                Add(item.Field, item.Value);
            }
        }

        void Add(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value)
        {
            Pay(WorkOfUnit + field.Length + value.Length);
            fields.Add(new([.. field], [.. value]));
        }
    }

    /// <inheritdoc/>
    public void Spend(int units) => Pay((long)units * WorkOfUnit);

    private ValueRef Find()
    {
        store.TryGet(slot, key.Span, out ValueRef value);
        return value;
    }

    /// <summary>Ends the search if its command is refused. The caller of a command's function expects that.</summary>
    private void Pay(long work)
    {
        if (Command is not { } command) return;
        command.Spend(work);
        if (command.IsRefused) throw new OperationCanceledException();
    }
}
