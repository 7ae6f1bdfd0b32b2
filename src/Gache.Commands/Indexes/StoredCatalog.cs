using System.Buffers.Binary;
using System.IO.Hashing;
using Gache.Commands.Scripts;
using Gache.Search;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The definitions of all indexes, as one slot stores them for the cluster. Each other shard stores a copy.</summary>
/// <remarks>Only nodes send the commands of this type. The first argument of each is the slot that chooses the shard.</remarks>
public sealed class StoredCatalog
{
    /// <summary>The version of a shard that has no copy.</summary>
    internal const long NoCopy = 0;

    private static readonly byte[] Original = [.. ReservedKeys.IndexCatalog];
    private static readonly KeyInEachSlot Copies = new([.. ReservedKeys.Indexes]);
    private static readonly CommandRow Read = Row("INDEX.READ", 2, KeyAccess.None, ReadOriginal);
    private static readonly CommandRow Replace = Row("INDEX.REPLACE", 4, KeyAccess.Write, ReplaceOriginal);
    private static readonly CommandRow Check = Row("INDEX.CHECK", 2, KeyAccess.None, CheckCopy);
    private static readonly CommandRow Copy = Row("INDEX.COPY", 4, KeyAccess.Write, ReplaceCopy);

    private readonly byte[] encoded;

    private StoredCatalog(Catalog catalog, byte[] encoded) => (Catalog, this.encoded, Version) = (catalog, encoded, VersionOf(encoded));

    /// <summary>The slot of the original.</summary>
    public static int HomeSlot { get; } = Slot.Of(Original);

    /// <summary>The catalog without indexes.</summary>
    public static StoredCatalog Empty { get; } = new(Catalog.Empty, []);

    /// <summary>The definitions and aliases.</summary>
    public Catalog Catalog { get; }

    /// <summary>A hash of the stored bytes. Unlike a counter, it never gets a second meaning after a restore.</summary>
    public long Version { get; }

    /// <summary>The rows.</summary>
    internal static IEnumerable<CommandRow> All => [Read, Replace, Check, Copy];

    /// <summary>Returns the stored form of a catalog.</summary>
    public static StoredCatalog Of(Catalog catalog) => catalog.Indexes.Count == 0 ? Empty : new(catalog, catalog.Encode());

    /// <summary>Returns the command whose reply is an array with the bytes of the original.</summary>
    public static Invocation Reading() => StoredScripts.Of(Read, BytesOf(HomeSlot));

    /// <summary>Returns the command whose reply is the version at the shard of a slot.</summary>
    public static Invocation Checking(int slot) => StoredScripts.Of(Check, BytesOf(slot));

    /// <summary>Returns the command that makes this the original, if that still has a version. Its reply is 1 if it has.</summary>
    public Invocation Replacing(long version) => StoredScripts.Of(Replace, BytesOf(HomeSlot), BytesOf(version), encoded);

    /// <summary>Returns the command that replaces a copy if that has not changed meanwhile; null if it equals the original.</summary>
    /// <param name="slot">A slot of the copy's shard.</param>
    /// <param name="check">The reply to <see cref="Checking"/>.</param>
    /// <param name="read">The reply to a later <see cref="Reading"/>.</param>
    public static Invocation? Copying(int slot, ReadOnlySpan<byte> check, ReadOnlyMemory<byte> read)
    {
        (long version, ReadOnlyMemory<byte> original) = (Replies.TakeHead(ref check), Replies.ToArgs(read)[0]);
        return version == VersionOf(original.Span) ? null : StoredScripts.Of(Copy, BytesOf(slot), BytesOf(version), original);
    }

    /// <summary>Returns the catalog with these bytes. That is this object if they are its own.</summary>
    public StoredCatalog UpdatedTo(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return bytes.SequenceEqual(encoded) ? this : bytes.IsEmpty ? Empty : new(Catalog.Decode(bytes), [.. bytes]);
        }
        catch (InvalidDataException) // clients of a node without the cluster key can write any bytes under a reserved key
        {
            return new(Catalog.Empty, [.. bytes]);
        }
    }

    /// <summary>Returns true if a flush must drop all indexes: it covers database 0 in the slot of the original.</summary>
    public static bool IsDroppedBy(DatabaseFlush flush) => flush.First == 0 && flush.Slots.Contains(HomeSlot);

    /// <summary>Drops all indexes, at the shard of the original. The other shards find that out by themselves.</summary>
    internal static void Drop(CommandContext context)
    {
        if (context.Stored.Remove(Original)) RemoveCopies(context, StoreOf(context));
    }

    /// <summary>Finds the catalog of a shard: the original if it serves that slot, or else its copy.</summary>
    internal static bool TryFind(KeyValueStore store, out ReadOnlySpan<byte> bytes)
    {
        byte[]? key = store.IsServed(HomeSlot) ? Original : store.SlotsWithCatalog().Select(Copies.In).FirstOrDefault();
        bytes = key is not null && store.TryGet(key, out ValueRef value) ? value.Bytes : default;
        return key is not null;
    }

    /// <summary>Returns the row of a command whose first argument is a slot.</summary>
    internal static CommandRow Row(string name, int arity, KeyAccess access, CommandFunction run) =>
        StoredScripts.Row(name, arity, access, run) with { SlotWithoutKeys = static command => SlotOf(command.Args) };

    /// <summary>Encodes a slot or a version as an argument.</summary>
    internal static byte[] BytesOf(long number)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        return bytes;
    }

    /// <summary>Reads an argument of <see cref="BytesOf"/>. Returns -1 if it is too short.</summary>
    internal static long NumberOf(ReadOnlySpan<byte> bytes) => BinaryPrimitives.TryReadInt64LittleEndian(bytes, out long read) ? read : -1;

    /// <summary>Returns the slot of a command; -1 if it is not valid.</summary>
    internal static int SlotOf(in RespArgs args) => NumberOf(args.Span(1)) is >= 0 and < Slot.Count and var slot ? (int)slot : -1;

    private static long VersionOf(ReadOnlySpan<byte> bytes) => (long)(XxHash3.HashToUInt64(bytes) >> 1) | 1;

    private static long VersionAt(KeyValueStore store) => TryFind(store, out ReadOnlySpan<byte> bytes) ? VersionOf(bytes) : NoCopy;

    private static KeyValueStore StoreOf(CommandContext context) => ((AppliedKeys)context.Stored).ReachAllSlots(out _);

    private static void ReadOriginal(CommandContext context, in RespArgs args)
    {
        context.Reply.Array(1);
        context.Reply.Bulk(context.Stored.Find(Original).Value);
    }

    private static void CheckCopy(CommandContext context, in RespArgs args) => context.Reply.Number(VersionAt(StoreOf(context)));

    private static void ReplaceOriginal(CommandContext context, in RespArgs args)
    {
        if (!context.Passes(context.HasJson ? null : $"ERR {MissingCommands.JsonIsOff}")) return;
        if (!TryClear(context, StoreOf(context), args)) return;
        if (args[3].IsEmpty) context.Stored.Remove(Original);
        else context.Stored.Put(Original, args.Span(3), Expiry.Never);
    }

    /// <summary>An empty copy is stored, too. A shard without any keeps its indexes, because its copy may have left with a slot.</summary>
    private static void ReplaceCopy(CommandContext context, in RespArgs args)
    {
        KeyValueStore store = StoreOf(context);
        context.Stored.NoteRemoval(); // it replaces the old copy, and searches need it also in a full store
        if (store.IsServed(HomeSlot)) context.Reply.Number(0);
        else if (TryClear(context, store, args)) context.Stored.Put(Copies.In(SlotOf(args)), args.Span(3), Expiry.Never);
    }

    /// <summary>Replies whether the shard has the expected version. If so, removes its copies: moves may have brought several.</summary>
    private static bool TryClear(CommandContext context, KeyValueStore store, in RespArgs args)
    {
        bool isExpected = VersionAt(store) == NumberOf(args.Span(2));
        context.Reply.Number(isExpected ? 1 : 0);
        if (isExpected) RemoveCopies(context, store);
        return isExpected;
    }

    private static void RemoveCopies(CommandContext context, KeyValueStore store)
    {
        foreach (int slot in store.SlotsWithCatalog().Where(static slot => slot != HomeSlot)) context.Stored.Remove(Copies.In(slot));
    }
}
