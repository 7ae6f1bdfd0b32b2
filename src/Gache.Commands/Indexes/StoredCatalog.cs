using System.Buffers.Binary;
using System.IO.Hashing;
using Gache.Search;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The definitions of the indexes of one scope, as one slot stores them for the cluster.</summary>
/// <remarks>If the keys of the scope are spread, each other shard stores a copy. <see cref="CatalogKeys"/> names the keys.</remarks>
public sealed class StoredCatalog
{
    /// <summary>The version of a shard that has no copy.</summary>
    internal const long NoCopy = 0;

    private static readonly IndexCommand Read = new("INDEX.READ", 2, KeyAccess.None, ReadOriginal);
    private static readonly IndexCommand Replace = new("INDEX.REPLACE", 4, KeyAccess.Write, ReplaceOriginal);
    private static readonly IndexCommand Check = new("INDEX.CHECK", 2, KeyAccess.None, CheckCopy);
    private static readonly IndexCommand Copy = new("INDEX.COPY", 4, KeyAccess.Write, ReplaceCopy);

    private readonly byte[] encoded;

    private StoredCatalog(Catalog catalog, byte[] encoded) => (Catalog, this.encoded, Version) = (catalog, encoded, VersionOf(encoded));

    /// <summary>The error of an application below <see cref="FeatureGates.ApplicationIndexes"/>.</summary>
    public static RespError NeedsUpgrade { get; } = new(
        ErrorKind.FeatureLevel,
        "ERR search in an application needs a newer feature level. Upgrade all nodes, then run gache cluster upgrade");

    /// <summary>The catalog without indexes.</summary>
    public static StoredCatalog Empty { get; } = new(Catalog.Empty, []);

    /// <summary>The definitions and aliases.</summary>
    public Catalog Catalog { get; }

    /// <summary>A hash of the stored bytes. Unlike a counter, it never gets a second meaning after a restore.</summary>
    public long Version { get; }

    /// <summary>The rows.</summary>
    internal static IEnumerable<CommandRow> All => [.. Read.Rows, .. Replace.Rows, .. Check.Rows, .. Copy.Rows];

    /// <summary>Returns the stored form of a catalog.</summary>
    public static StoredCatalog Of(Catalog catalog) => catalog.Indexes.Count == 0 ? Empty : new(catalog, catalog.Encode());

    /// <summary>Returns the definitions of a scope, given the keys of the slot of their original.</summary>
    public static Catalog In(Keyspace keys, Scope scope) => Empty.UpdatedTo(keys.Find(CatalogKeys.OriginalOf(scope)).Value).Catalog;

    /// <summary>Returns the command whose reply is an array with the bytes of the original.</summary>
    public static Invocation Reading(Scope scope) => Read.For(scope, CatalogKeys.HomeSlotOf(scope));

    /// <summary>Returns the command whose reply is the version at the shard of a slot.</summary>
    public static Invocation Checking(Scope scope, int slot) => Check.For(scope, slot);

    /// <summary>Returns the command that makes this the original, if that still has a version. Its reply is 1 if it has.</summary>
    public Invocation Replacing(Scope scope, long version) => Replace.For(scope, CatalogKeys.HomeSlotOf(scope), BytesOf(version), encoded);

    /// <summary>Returns the command that replaces a copy if that has not changed meanwhile; null if it equals the original.</summary>
    /// <param name="scope">The owner of the catalog.</param>
    /// <param name="slot">A slot of the copy's shard.</param>
    /// <param name="check">The reply to <see cref="Checking"/>.</param>
    /// <param name="read">The reply to a later <see cref="Reading"/>.</param>
    public static Invocation? Copying(Scope scope, int slot, ReadOnlySpan<byte> check, ReadOnlyMemory<byte> read)
    {
        (long version, ReadOnlyMemory<byte> original) = (Replies.TakeHead(ref check), Replies.ToArgs(read)[0]);
        return version == VersionOf(original.Span) ? null : Copy.For(scope, slot, BytesOf(version), original);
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

    /// <summary>Returns true if a flush must drop the indexes of its scope: it covers database 0 in the slot of the original.</summary>
    public static bool IsDroppedBy(DatabaseFlush flush) =>
        Databases.NumberOf(flush.First) == 0 && flush.Slots.Contains(CatalogKeys.HomeSlotOf(Scope.OfDatabase(flush.First)));

    /// <summary>Drops all indexes of a scope, at the shard of the original. The other shards find that out by themselves.</summary>
    internal static void Drop(CommandContext context, Scope scope)
    {
        if (context.Stored.Remove(CatalogKeys.OriginalOf(scope))) RemoveCopies(context, StoreOf(context), scope);
    }

    /// <summary>Finds a scope's catalog in a shard: the original if it serves that slot, or else its copy.</summary>
    internal static bool TryFind(KeyValueStore store, Scope scope, out ReadOnlySpan<byte> bytes)
    {
        byte[]? key = store.IsServed(CatalogKeys.HomeSlotOf(scope)) ? CatalogKeys.OriginalOf(scope)
            : store.SlotsWithCatalog(scope) is [var slot, ..] ? CatalogKeys.CopyOf(scope, slot)
            : null;
        bytes = key is not null && store.TryGet(key, out ValueRef value) ? value.Bytes : default;
        return key is not null;
    }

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

    private static long VersionAt(KeyValueStore store, Scope scope) =>
        TryFind(store, scope, out ReadOnlySpan<byte> bytes) ? VersionOf(bytes) : NoCopy;

    private static KeyValueStore StoreOf(CommandContext context) => ((AppliedKeys)context.Stored).ReachAllSlots(out _);

    private static void ReadOriginal(CommandContext context, in RespArgs args)
    {
        context.Reply.Array(1);
        context.Reply.Bulk(context.Stored.Find(CatalogKeys.OriginalOf(context.Scope)).Value);
    }

    private static void CheckCopy(CommandContext context, in RespArgs args) =>
        context.Reply.Number(VersionAt(StoreOf(context), context.Scope));

    private static void ReplaceOriginal(CommandContext context, in RespArgs args)
    {
        if (!context.Passes(context.HasJson ? null : $"ERR {MissingCommands.JsonIsOff}")) return;
        Scope scope = context.Scope;
        if (!TryClear(context, StoreOf(context), scope, args)) return;
        if (args[3].IsEmpty) context.Stored.Remove(CatalogKeys.OriginalOf(scope));
        else context.Stored.Put(CatalogKeys.OriginalOf(scope), args.Span(3), Expiry.Never);
    }

    /// <summary>An empty copy is stored, too. A shard without any keeps its indexes, because its copy may have left with a slot.</summary>
    private static void ReplaceCopy(CommandContext context, in RespArgs args)
    {
        (KeyValueStore store, Scope scope) = (StoreOf(context), context.Scope);
        context.Stored.NoteRemoval(); // it replaces the old copy, and searches need it also in a full store
        if (store.IsServed(CatalogKeys.HomeSlotOf(scope))) context.Reply.Number(0);
        else if (TryClear(context, store, scope, args))
            context.Stored.Put(CatalogKeys.CopyOf(scope, SlotOf(args)), args.Span(3), Expiry.Never);
    }

    /// <summary>Replies whether the shard has the expected version. If so, removes its copies: moves may have brought several.</summary>
    private static bool TryClear(CommandContext context, KeyValueStore store, Scope scope, in RespArgs args)
    {
        if (scope.IsApplication && store.FeatureLevel < FeatureGates.ApplicationIndexes)
        {
            context.Refuse(NeedsUpgrade);
            return false;
        }

        bool isExpected = VersionAt(store, scope) == NumberOf(args.Span(2));
        context.Reply.Number(isExpected ? 1 : 0);
        if (isExpected) RemoveCopies(context, store, scope);
        return isExpected;
    }

    private static void RemoveCopies(CommandContext context, KeyValueStore store, Scope scope)
    {
        foreach (int slot in store.SlotsWithCatalog(scope))
            if (slot != CatalogKeys.HomeSlotOf(scope)) context.Stored.Remove(CatalogKeys.CopyOf(scope, slot));
    }
}
