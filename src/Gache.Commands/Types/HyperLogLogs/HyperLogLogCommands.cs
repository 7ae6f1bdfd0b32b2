using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.HyperLogLogs;

/// <summary>Commands that estimate how many different elements there are. The key holds a <see cref="HyperLogLogValue"/>.</summary>
internal static class HyperLogLogCommands
{
    /// <summary>The work of one pass over all registers.</summary>
    private const int WorkOfPass = 4 * HyperLogLog.Registers;

    private const int WorkOfElement = 64;
    private const int WorkOfRunByte = 40;
    private const string Corrupted = "INVALIDOBJ Corrupted HLL object detected";

    /// <summary>No valid value is this long. So these bytes of a longer string give the same error as all of them.</summary>
    private const int MaxReadBytes = 4 * HyperLogLog.Registers;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("PFADD", "key [element…]", "adds elements to a HyperLogLog; returns 1 if it has changed", ReadWrite, Add) with
        {
            Keys = KeyPositions.One, Traits = Fast | Cardinality,
        },
        Row("PFCOUNT", "key…", "estimates the number of distinct elements in the given HyperLogLogs", Read, Count),
        Row("PFMERGE", "target [source…]",
            "merges HyperLogLogs into the target key", ReadWrite, Merge) with { AccessByPlace = (ReadWrite, Read) },
    ];

    private static CommandRow Row(string name, string syntax, string summary, KeyAccess access, CommandFunction run) =>
        new(name, CommandGroup.Strings, syntax, -2, summary) { Keys = KeyPositions.All, Access = access, Run = run, Traits = Cardinality };

    [SkipLocalsInit]
    private static void Add(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args[1], out HyperLogLogValue value, out bool exists)) return;
        context.Keys.Spend((2L * args.Length) + ((long)args.Count * WorkOfElement));
        int next = 2;

        // Most elements change nothing in a dense value, so it is unpacked only for one that does.
        while (value.IsDense && next < args.Count && HyperLogLog.PlaceOf(args.Span(next)) is var (at, least) && value.DenseAt(at) >= least)
            next++;

        if (exists && next == args.Count)
        {
            context.Reply.Number(0);
            return;
        }

        if (args.Count == 3 && !value.IsDense && TryAddToRuns(context, args, value)) return;
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        if (!TryMerge(context, value, registers)) return;
        bool hasChanged = !exists;
        for (; next < args.Count; next++)
        {
            (int index, byte raised) = HyperLogLog.PlaceOf(args.Span(next));
            if (raised > registers[index]) (registers[index], hasChanged) = (raised, true);
        }

        if (!hasChanged || TryStore(context, args[1], value, registers, mayBeSparse: true)) context.Reply.Number(hasChanged ? 1 : 0);
    }

    /// <summary>Adds one element to a sparse value without unpacking it, and replies. Returns false if that cannot be done.</summary>
    private static bool TryAddToRuns(CommandContext context, in RespArgs args, HyperLogLogValue value)
    {
        context.Keys.Spend(Math.Min((long)WorkOfRunByte * value.Bytes.Length, WorkOfPass));
        (int index, byte raised) = HyperLogLog.PlaceOf(args.Span(2));
        if (value.SparseAt(index) is not { } present) return false;
        ByteWriter next = CommandContext.BeginValue();
        if (present < raised && !value.TryWriteRaised(index, raised, next)) return false;
        if (present >= raised || TryStore(context, args[1], next)) context.Reply.Number(present < raised ? 1 : 0);
        return true;
    }

    /// <summary>Unlike Redis, it does not store the count in the value. So it is a read, which needs no entry in the log.</summary>
    private static void Count(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args[1], out HyperLogLogValue value, out _)) return;
        context.Keys.Spend(WorkOfPass);
        long? count = args.Count == 2 ? value.CachedCount ?? CountOne(context, value) : CountUnion(context, args);
        if (count is { } known) context.Reply.Number(known);
    }

    private static long? CountOne(CommandContext context, HyperLogLogValue value)
    {
        context.Keys.Spend(WorkOfPass); // also for a known count, so that the work depends on the state alone
        long? count = value.IsDense ? CountDense(value) : value.EstimateSparse();
        if (count is null) context.Fail(Corrupted);
        return count;
    }

    [SkipLocalsInit]
    private static long CountDense(HyperLogLogValue value)
    {
        UInt128 hash = RecentCounts.HashOf(value);
        if (RecentCounts.Find(hash) is { } known) return known;
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        registers.Clear();
        value.TryMergeInto(registers); // only runs can be damaged
        long count = HyperLogLog.Estimate(registers);
        RecentCounts.Add(hash, count);
        return count;
    }

    [SkipLocalsInit]
    private static long? CountUnion(CommandContext context, in RespArgs args)
    {
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        return TryUnite(context, args, registers, out _) ? HyperLogLog.Estimate(registers) : null;
    }

    [SkipLocalsInit]
    private static void Merge(CommandContext context, in RespArgs args)
    {
        Span<byte> registers = stackalloc byte[HyperLogLog.Registers];
        if (!TryUnite(context, args, registers, out bool areSparse)) return;
        if (!TryFind(context, args[1], out HyperLogLogValue value, out _)) return;
        if (TryStore(context, args[1], value, registers, areSparse)) context.Reply.Ok();
    }

    /// <summary>Finds the value of a key; a missing key has an empty one. For another value, writes the error and returns false.</summary>
    private static bool TryFind(CommandContext context, ReadOnlyMemory<byte> key, out HyperLogLogValue value, out bool exists)
    {
        bool isString = context.TryFindString(key, out StoredString found);
        exists = found.Exists;
        value = exists ? new HyperLogLogValue(found.Read(MaxReadBytes)) : HyperLogLogValue.Empty;
        return isString && (value.IsValid || context.Fail("WRONGTYPE Key is not a valid HyperLogLog string value."));
    }

    /// <summary>Fills the registers from all keys of a command. Returns false after it has written an error.</summary>
    private static bool TryUnite(CommandContext context, in RespArgs args, scoped Span<byte> registers, out bool areSparse)
    {
        registers.Clear();
        areSparse = true;
        for (int i = 1; i < args.Count && !context.Keys.IsRefused; i++)
        {
            if (!TryFind(context, args[i], out HyperLogLogValue value, out bool exists)) return false;
            if (exists && !TryMerge(context, value, registers)) return false;
            areSparse &= !value.IsDense;
        }

        return true;
    }

    private static bool TryMerge(CommandContext context, HyperLogLogValue value, scoped Span<byte> registers)
    {
        context.Keys.Spend(WorkOfPass);
        return value.TryMergeInto(registers) || context.Fail(Corrupted);
    }

    private static bool TryStore(
        CommandContext context, ReadOnlyMemory<byte> key, HyperLogLogValue old, scoped ReadOnlySpan<byte> registers, bool mayBeSparse)
    {
        context.Keys.Spend(WorkOfPass);
        ByteWriter value = CommandContext.BeginValue();
        old.WriteNext(registers, mayBeSparse, value);
        return TryStore(context, key, value);
    }

    private static bool TryStore(CommandContext context, ReadOnlyMemory<byte> key, ByteWriter value)
    {
        if (!context.Fits(value.Length)) return false;
        context.Keys.Revise(key, value.Written, Expiry.Keep);
        context.Keys.Notify(KeyEvents.Strings, "pfadd"u8, key);
        return true;
    }
}
