using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Scripts;

/// <summary>Keeps the texts of <c>SCRIPT LOAD</c> under reserved keys, so that every node finds them.</summary>
/// <remarks>
/// Only nodes send these commands. Each text has a key that ends with its hash. Each also has an entry: the hash (40 bytes) and
/// the length (4). Below feature level 8 the index holds all entries, oldest first, so each new script rewrites them all. From that
/// level on they are in the <see cref="Ring"/>. Only the <see cref="ScriptList"/> of level 9 can give a stored script a new place.
/// The first load at a higher level moves the entries.
/// </remarks>
public static class StoredScripts
{
    /// <summary>The most scripts. Beyond that, or beyond <see cref="MaxBytes"/>, the oldest go (P10).</summary>
    public const int MaxCount = 4_096;

    /// <summary>The most bytes of all texts.</summary>
    public const int MaxBytes = 64 << 20;

    private const int EntryBytes = Script.HashBytes + sizeof(int);

    private static readonly byte[] Index = KeyOf("index"u8);
    private static readonly CommandRow Keep = Row("SCRIPT.KEEP", 3, KeyAccess.Write, KeepText);
    private static readonly CommandRow Read = Row("SCRIPT.READ", 2, KeyAccess.None, ReadText);
    private static readonly CommandRow Has = Row("SCRIPT.HAS", -2, KeyAccess.None, HasTexts);
    private static readonly CommandRow Clear = Row("SCRIPT.CLEAR", 1, KeyAccess.Write, ClearTexts);

    /// <summary>The rows.</summary>
    internal static IEnumerable<CommandRow> All => [Keep, Read, Has, Clear];

    /// <summary>Returns the command that stores a script.</summary>
    public static Invocation Keeping(Script script) => Of(Keep, script.Hash, script.Text);

    /// <summary>Returns the command whose reply is the text with this hash, or null. The caller must check the text's hash.</summary>
    public static Invocation Reading(byte[] hash) => Of(Read, hash);

    /// <summary>Returns the command whose reply has 1 or 0 for each hash.</summary>
    public static Invocation Asking(IEnumerable<byte[]> hashes) => Of(Has, [.. hashes.Select(static hash => (ReadOnlyMemory<byte>)hash)]);

    /// <summary>Returns the command that removes all scripts.</summary>
    public static Invocation Clearing() => Of(Clear);

    /// <summary>Returns a command with these arguments after its name.</summary>
    internal static Invocation Of(CommandRow row, params ReadOnlySpan<ReadOnlyMemory<byte>> args) =>
        new(row, RespArgs.Of([System.Text.Encoding.ASCII.GetBytes(row.Name), .. args]));

    /// <summary>Returns the row of a command on reserved keys.</summary>
    internal static CommandRow Row(string name, int arity, KeyAccess access, CommandFunction run) =>
        new(name, CommandGroup.Scripts, "", arity, "")
        {
            Access = access, ReachOf = static _ => Reach.FirstSlot, SlotWithoutKeys = static _ => Slot.Of(Index), Run = run,
        };

    /// <summary>Returns the key of a script's text.</summary>
    internal static byte[] KeyOf(ReadOnlySpan<byte> hash) => [.. ReservedKeys.Scripts, .. hash[..Math.Min(hash.Length, Script.HashBytes)]];

    private static void KeepText(CommandContext context, in RespArgs args)
    {
        context.Reply.Ok();
        byte[] key = KeyOf(args.Span(1));
        if (args.Span(1).Length != Script.HashBytes) return;
        bool isStored = context.Stored.Find(key).Value.SequenceEqual(args.Span(2));
        if (isStored && !context.Stored.HasScriptList) return;
        byte[] length = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, args.Span(2).Length);
        byte[] entries = [.. EntriesOf(context), .. args.Span(1), .. length];
        if (context.Stored.HasScriptList) MoveToList(context, entries);
        else if (context.Stored.HasScriptRing) MoveToRing(context, entries);
        else WriteIndex(context, entries);
        if (!isStored) context.Stored.Put(key, args.Span(2), Expiry.Never);
    }

    private static void MoveToList(CommandContext context, ReadOnlySpan<byte> newest)
    {
        ReadOnlySpan<byte> entries = [.. new Ring(context.Stored).TakeAll(), .. newest];
        var list = new ScriptList(context.Stored);
        for (int at = 0; at < entries.Length; at += EntryBytes) list.Renew(entries.Slice(at, Script.HashBytes), LengthOf(entries[at..]));
        list.Save();
        context.Stored.Remove(Index);
    }

    private static void MoveToRing(CommandContext context, ReadOnlySpan<byte> entries)
    {
        var ring = new Ring(context.Stored);
        for (int at = 0; at < entries.Length; at += EntryBytes) ring.Add(entries.Slice(at, EntryBytes));
        ring.Save();
        context.Stored.Remove(Index);
    }

    private static void WriteIndex(CommandContext context, ReadOnlySpan<byte> entries)
    {
        long bytes = 0;
        for (int at = 0; at < entries.Length; at += EntryBytes) bytes += LengthOf(entries[at..]);
        for (; entries.Length > EntryBytes && (bytes > MaxBytes || entries.Length > MaxCount * EntryBytes); entries = entries[EntryBytes..])
        {
            bytes -= LengthOf(entries);
            context.Stored.Remove(KeyOf(entries));
        }

        context.Stored.Put(Index, entries, Expiry.Never);
    }

    private static void ReadText(CommandContext context, in RespArgs args)
    {
        if (context.Stored.Find(KeyOf(args.Span(1))) is { Exists: true } found) context.Reply.Bulk(found.Value);
        else context.Reply.Null();
    }

    private static void HasTexts(CommandContext context, in RespArgs args)
    {
        context.Reply.Array(args.Count - 1);
        for (int i = 1; i < args.Count; i++)
            context.Reply.Number(args.Span(i).Length == Script.HashBytes && context.Stored.Find(KeyOf(args.Span(i))).Exists ? 1 : 0);
    }

    private static void ClearTexts(CommandContext context, in RespArgs args)
    {
        byte[] entries = [.. new Ring(context.Stored).TakeAll(), .. EntriesOf(context)];
        for (int at = 0; at < entries.Length; at += EntryBytes) context.Stored.Remove(KeyOf(entries.AsSpan(at)));
        context.Stored.Remove(Index);
        new ScriptList(context.Stored).Clear();
        context.Reply.Ok();
    }

    /// <summary>Returns the whole entries of the index. Clients of a node without the cluster's key can write anything there.</summary>
    private static ReadOnlySpan<byte> EntriesOf(CommandContext context)
    {
        ReadOnlySpan<byte> index = context.Stored.Find(Index).Value;
        return index[..(Math.Min(MaxCount, index.Length / EntryBytes) * EntryBytes)];
    }

    private static uint LengthOf(ReadOnlySpan<byte> entry) => BinaryPrimitives.ReadUInt32LittleEndian(entry[Script.HashBytes..]);

    /// <summary>A queue of entries, with a key for each of its <see cref="MaxCount"/> positions.</summary>
    /// <remarks>The head has the oldest position (2 bytes), the number of entries (2), and the length of their texts (8).</remarks>
    private sealed class Ring
    {
        private static readonly byte[] Head = KeyOf("ring"u8);

        private readonly Keyspace keys;
        private int oldest;
        private int count;
        private long bytes;

        public Ring(Keyspace keys)
        {
            this.keys = keys;
            var head = new ByteReader(keys.Find(Head).Value); // a missing head reads as zeros
            oldest = head.ReadUInt16() % MaxCount;
            count = Math.Min((int)head.ReadUInt16(), MaxCount);
            bytes = (long)head.ReadUInt64();
        }

        /// <summary>Appends an entry, and removes the oldest scripts until it fits.</summary>
        public void Add(ReadOnlySpan<byte> entry)
        {
            bytes += LengthOf(entry);
            while (count == MaxCount || (count > 0 && bytes > MaxBytes)) RemoveOldest();
            keys.Put(KeyAt((oldest + count) % MaxCount), entry, Expiry.Never);
            count++;
        }

        public void Save()
        {
            var head = new ByteWriter();
            head.WriteUInt16((ushort)oldest);
            head.WriteUInt16((ushort)count);
            head.WriteUInt64((ulong)bytes);
            keys.Put(Head, head.WrittenMemory.Span, Expiry.Never);
        }

        /// <summary>Removes the ring, and returns its entries, oldest first. The texts stay.</summary>
        public ReadOnlySpan<byte> TakeAll()
        {
            var entries = new ByteWriter();
            for (int i = 0; i < count; i++)
            {
                byte[] key = KeyAt((oldest + i) % MaxCount);
                if (keys.Find(key).Value is { Length: EntryBytes } entry) entries.WriteBytes(entry);
                keys.Remove(key);
            }

            keys.Remove(Head);
            return entries.Written;
        }

        private static byte[] KeyAt(int position) => [.. Head, (byte)(position >> 8), (byte)position];

        private void RemoveOldest()
        {
            byte[] key = KeyAt(oldest);
            if (keys.Find(key).Value is { Length: EntryBytes } entry)
            {
                bytes -= LengthOf(entry);
                keys.Remove(KeyOf(entry));
            }

            keys.Remove(key);
            (oldest, count) = ((oldest + 1) % MaxCount, count - 1);
        }
    }
}
