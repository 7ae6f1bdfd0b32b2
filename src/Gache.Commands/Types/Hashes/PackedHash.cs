using System.Numerics;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Commands.Types.Hashes;

/// <summary>The small form of a hash: one <see cref="PackedValue"/>, which each change writes again.</summary>
/// <remarks>Any client can store such bytes, also with a field twice. The first one counts then.</remarks>
internal static class PackedHash
{
    /// <summary>Finds the value of a field.</summary>
    public static bool TryGet(PackedValue hash, scoped ReadOnlySpan<byte> field, out ReadOnlySpan<byte> value)
    {
        while (!hash.IsAtEnd)
        {
            bool isFound = hash.Next().SequenceEqual(field);
            value = hash.Next();
            if (isFound) return true;
        }

        value = default;
        return false;
    }

    /// <summary>Writes the hash with the fields and values that follow a command's key. Returns how many fields are new.</summary>
    public static int WriteWith(CommandContext context, PackedValue hash, in RespArgs args, ByteWriter changed)
    {
        var named = new NamedFields(context, args, step: 2, hash.Count);
        PackedValue.WriteHead(changed, ValueKind.Hash);
        while (!hash.IsAtEnd)
        {
            ReadOnlySpan<byte> field = hash.Next(), old = hash.Next();
            changed.WriteBlob(field);
            changed.WriteBlob(named.TryTake(field, out int at) ? args.Span(at + 1) : old);
        }

        int added = 0;
        for (int i = 2; i < args.Count; i += 2)
        {
            if (!named.TryTake(args.Span(i), out int at)) continue;
            changed.WriteBlob(args.Span(at));
            changed.WriteBlob(args.Span(at + 1));
            added++;
        }

        return added;
    }

    /// <summary>Writes the hash without the fields that follow a command's key. Returns how many it had.</summary>
    public static int WriteWithout(CommandContext context, PackedValue hash, in RespArgs args, ByteWriter changed)
    {
        context.Keys.Spend(hash.Items.Length);
        var named = new NamedFields(context, args, step: 1, hash.Count);
        PackedValue.WriteHead(changed, ValueKind.Hash);
        int removed = 0;
        while (!hash.IsAtEnd)
        {
            int from = hash.Position;
            bool isRemoved = named.TryTake(hash.Next(), out _);
            hash.Next();
            if (isRemoved) removed++;
            else changed.WriteBytes(hash.Items[from..hash.Position]);
        }

        return removed;
    }

    /// <summary>Replies with the value of each field that follows a command's key, or with null.</summary>
    public static void ReplyValues(CommandContext context, PackedValue hash, in RespArgs args)
    {
        var named = new NamedFields(context, args, step: 1, hash.Count);
        var values = new Range?[args.Count];
        while (!hash.IsAtEnd)
        {
            bool isNamed = named.TryTake(hash.Next(), out int at);
            int length = hash.Next().Length;
            if (isNamed) values[at] = (hash.Position - length)..hash.Position;
        }

        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            if (values[named.LastOf(args.Span(i))] is { } value) context.Reply.Bulk(hash.Items[value]);
            else context.Reply.Null();
        }
    }

    /// <summary>Returns the <see cref="PackedValue.Position"/> of each field.</summary>
    public static int[] PositionsOf(PackedValue hash)
    {
        int[] positions = new int[hash.Count / 2];
        for (int i = 0; i < positions.Length; i++, hash.Next(), hash.Next()) positions[i] = hash.Position;
        return positions;
    }

    /// <summary>The fields that a command names. A field that is named twice counts with its last place.</summary>
    /// <remarks>A few fields are compared. More get an index, or a large command would take quadratic time with a large hash.</remarks>
    private ref struct NamedFields
    {
        private const int MaxCompared = 6;
        private const int WorkOfLookUp = 48;

        private readonly RespArgs args;
        private readonly int step;
        private readonly int[]? places; // a hash table of the arguments' indexes, at most half full; 0 is a free cell
        private readonly bool[]? areTaken;
        private ulong takenBits; // for a few fields

        public NamedFields(CommandContext context, RespArgs args, int step, int items)
        {
            (this.args, this.step) = (args, step);
            int count = (args.Count - 2) / step;
            if (count > 1) context.Keys.Spend((long)(items + (8 * count)) * WorkOfLookUp);
            if (count <= MaxCompared) return;
            (places, areTaken) = (new int[2 * BitOperations.RoundUpToPowerOf2((uint)count)], new bool[args.Count]);
            for (int i = 2; i < args.Count && !context.Keys.IsRefused; i += step)
            {
                context.Keys.Spend(WorkOfLookUp + args.LengthOf(i));
                CellOf(args.Span(i), places) = i;
            }
        }

        /// <summary>Returns the index of the last argument that names a field; -1 if none does.</summary>
        public readonly int LastOf(ReadOnlySpan<byte> field)
        {
            if (places is not null) return CellOf(field, places) is > 0 and int place ? place : -1;
            for (int i = args.Count - step; i >= 2; i -= step)
                if (args.Span(i).SequenceEqual(field)) return i;

            return -1;
        }

        /// <summary>Finds a field as <see cref="LastOf"/> does, but only once.</summary>
        public bool TryTake(ReadOnlySpan<byte> field, out int at)
        {
            at = LastOf(field);
            if (at < 0 || (areTaken?[at] ?? (takenBits & (1ul << at)) != 0)) return false;
            if (areTaken is null) takenBits |= 1ul << at;
            else areTaken[at] = true;
            return true;
        }

        /// <summary>Returns the cell that has a field, or else the free one that it would get.</summary>
        private readonly ref int CellOf(scoped ReadOnlySpan<byte> field, int[] cells)
        {
            for (int at = ByteKeys.Instance.GetHashCode(field); ; at++)
            {
                ref int cell = ref cells[at & (cells.Length - 1)];
                if (cell == 0 || args.Span(cell).SequenceEqual(field)) return ref cell;
            }
        }
    }
}
