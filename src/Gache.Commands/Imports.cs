using System.Globalization;
using System.Text;
using Gache.Commands.Scripts;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Migration;
using Gache.Store.Slots;

namespace Gache.Commands;

/// <summary>The command with which <c>gache import --follow</c> changes one shard. See Gache.Transfer/Follow/DESIGN.md.</summary>
public static class Imports
{
    /// <summary>The code of the error if gache cannot give one command of a batch its effect. The command's index follows.</summary>
    public const string NoReplay = "NOREPLAY";

    private const int FirstCommandAt = 6;
    private const int MaxTextBytes = 256 * 1024;
    private const int ShownKeyBytes = 200;

    /// <summary>Eviction compares each key with all imports of its owner.</summary>
    private const int MaxImports = 32;

    private static readonly KeyInEachSlot States = new([.. ReservedKeys.Import]);

    /// <summary>The error if another tool owns the import.</summary>
    public static RespError TakenOver { get; } = new(ErrorKind.ImportTakenOver, "ERR another command has taken the import over");

    /// <summary>The error if the shard has no import.</summary>
    public static RespError Ended { get; } = new(ErrorKind.ImportEnded, "ERR no import is unfinished");

    /// <summary>The row. Scripts cannot call it.</summary>
    public static CommandRow Row { get; } = new(
        "IMPORT", CommandGroup.Cluster, "operation slot [argument…]", -3, "is used internally by [`gache import --follow`](moving.md)")
    {
        Access = KeyAccess.ReadWrite,
        AccessOf = static args => args.Is(1, "STATE"u8) || args.Is(1, "LIST"u8) ? KeyAccess.Read : KeyAccess.ReadWrite,
        ReachOf = static _ => Reach.Shard,
        SlotWithoutKeys = static command => SlotOf(command.Args) ?? 0,
        Traits = CommandTraits.Dangerous,
        Run = Execute,
    };

    /// <summary>Runs a write that Redis has logged or replicated. Returns its error; null if it has none, or is refused.</summary>
    public static RespError? Replay(CommandContext context, in RespArgs args, AppliedKeys keys)
    {
        context.HasChosenAmongEquals = false;
        if (CallableCommands.Find(args.Span(0)) is not { IsWrite: true } row) return "gache has no such write command";
        if (row.NeedsJson && !context.HasJson) return MissingCommands.JsonIsOff;
        if (!row.Takes(args.Count)) return row.WrongCount;
        foreach (int i in row.Keys.In(args))
        {
            if (CommandErrors.OfKey(args[i].Length) is { } wrong) return wrong;
            if (!context.Allows(KeyAccess.ReadWrite, args.Span(i))) return "this prefix is reserved for gache's own data";
        }

        int from = context.Replies.Length;
        keys.ShowsHeldDate = row.Group != CommandGroup.Streams; // those note the dates of deliveries, and set no expiry
        context.IsReplay = true;
        row.Run!(context, args);
        (keys.ShowsHeldDate, context.IsReplay) = (false, false);
        if (keys.IsRefused) return null;
        RespError? error = context.IsErrorAt(from) ? context.Reply.LastError : null;
        context.Replies.Truncate(from);
        if (error is not null || !context.HasChosenAmongEquals) return error;
        return row.Group == CommandGroup.Streams
            ? "the trim skips pending stream entries, so the source server may have kept entries that gache would remove"
            : "several members are equal, and the source may have chosen different ones than gache would";
    }

    /// <summary>Reads the argument <c>slot[/name]</c>. The name is that of <see cref="ImportedKeys"/>.</summary>
    private static int? SlotOf(in RespArgs args)
    {
        int slash = args.Span(2).IndexOf((byte)'/');
        return Numbers.TryParse(slash < 0 ? args.Span(2) : args.Span(2)[..slash], out long slot) && slot is >= 0 and < Slot.Count
            ? (int)slot
            : null;
    }

    private static void Execute(CommandContext context, in RespArgs args)
    {
        var keys = (AppliedKeys)context.Stored;
        bool knowsNames = keys.ReachAllSlots(out _).FeatureLevel >= FeatureGates.NamedImports;
        Scope scope = context.Scope;
        string? name = args.Text(2).Split('/', 2).ElementAtOrDefault(1);
        ImportedKeys? named = name is not null && knowsNames ? ImportedKeys.Parse(scope, name) : null;
        if (!context.Rights.Allows(KeyAccess.ReadWrite, [])) context.Fail("NOPERM IMPORT needs the permissions --read '' and --write ''");
        else if (SlotOf(args) is not { } slot || named?.Name != name || slot != (scope.Slot ?? slot)) context.Fail("ERR invalid slot");
        else if (knowsNames && args.Is(1, "LIST"u8) && args.Count == 3) List(context, keys, scope);
        else if (knowsNames && args.Is(1, "RELEASE"u8) && args.Count == 4) Release(context, keys, scope, slot, args[3].ToArray());
        else if (args.Count > 3 && (args[3].Length is 0 or > MaxTextBytes || args.Span(3).Contains((byte)'\n')))
            context.Fail("ERR invalid owner");
        else ExecuteOn(context, args, keys, scope, slot, named);
    }

    private static void List(CommandContext context, AppliedKeys keys, Scope scope)
    {
        List<UnfinishedImport> imports = keys.FindImports().FindAll(one => one.Scope == scope);
        context.Reply.Array(imports.Count);
        foreach (UnfinishedImport import in imports) context.Reply.Bulk(import.Keys?.Name ?? "");
    }

    private static void Release(CommandContext context, AppliedKeys keys, Scope scope, int slot, byte[] after)
    {
        IEnumerable<UnfinishedImport> running =
            keys.FindImports().Where(one => one.Scope == scope && !ImportState.Parse(keys.Find(one.StateKey).Value).HasStopped);
        var dates = new HeldDates(keys, scope, [.. running.Select(static one => one.Keys).OfType<ImportedKeys>()]);
        (slot, after) = dates.Release(slot, after);
        context.Reply.Array(2);
        context.Reply.Number(slot);
        context.Reply.Bulk(after);
    }

    private static void ExecuteOn(CommandContext context, in RespArgs args, AppliedKeys keys, Scope scope, int slot, ImportedKeys? named)
    {
        List<UnfinishedImport> all = keys.FindImports(), own = all.FindAll(one => one.Scope == scope && one.Keys?.Name == named?.Name);
        var state = ImportState.Parse(own is [var first, ..] ? keys.Find(first.StateKey).Value : default);
        ImportState next = state;
        RespError? error = null;
        if (args.Is(1, "BEGIN"u8) && args.Count == 5) // the new owner, and the owner that it has seen
        {
            if (state.Owner != args.Text(3)) (error, next) = (CheckOwner(args.Text(4)), state with { Owner = args.Text(3), Batch = 0 });
            if (!state.Exists) error ??= ErrorOfBegin(all, scope, named);
        }
        else if (args.Is(1, "APPLY"u8) && args.Count >= FirstCommandAt && Numbers.TryParse(args.Span(4), out long batch)
            && args[5].Length <= MaxTextBytes)
        {
            error = CheckOwner(args.Text(3)) ?? (batch > state.Batch + 1 ? "ERR the shard lacks an earlier batch of the import" : null);
            keys.HoldsDates = named is not null;
            if (error is null && batch > state.Batch)
                (error, next) = (Apply(context, args, keys), state with { Batch = batch, Note = args.Text(5) });
            keys.HoldsDates = false;
        }
        else if (args.Is(1, "FINISH"u8) && args.Count == 3)
        {
            (error, next) = (state.Exists ? null : Ended, state with { FinishRequest = state.FinishRequest + 1 });
        }
        else if (args.Is(1, "END"u8) && args.Count <= 4)
        {
            bool isRunning = state is { Exists: true, HasStopped: false };
            if (args.Count == 4 && isRunning) error = CheckOwner(args.Text(3));
            if (named is null) RemoveStates();
            else if (isRunning) next = state with { Owner = ImportState.Nobody };
        }
        else if (args.Is(1, "FORGET"u8) && args.Count == 3 && named is not null)
        {
            if (state.HasStopped) RemoveStates();
        }
        else if (!args.Is(1, "STATE"u8) || args.Count != 3)
        {
            error = CommandErrors.Syntax;
        }

        if (error is not null)
        {
            context.Refuse(error);
            return;
        }

        if (next != state)
        {
            if (own.Count == 0) own.Add(new(slot, named is null ? States.In(slot) : UnfinishedImports.StateKeyOf(named, slot), named));
            own.ForEach(one => keys.Put(one.StateKey, next.Encode(), Expiry.Never)); // a moved slot may have brought a second state
        }

        context.Reply.Array(2);
        context.Reply.Bulk(next.Encode());
        context.Reply.Bulk(args.Is(1, "STATE"u8) ? keys.ServedSlots().ToString() : "");

        RespError? CheckOwner(string expected) =>
            state.HasStopped ? Ended : state.Owner == expected ? null : state.Exists ? TakenOver : Ended;

        void RemoveStates() => own.ForEach(one => keys.Remove(one.StateKey));
    }

    /// <summary>Returns the error if a new import cannot run beside the unfinished ones; else null.</summary>
    private static string? ErrorOfBegin(List<UnfinishedImport> others, Scope scope, ImportedKeys? named) =>
        named is null && scope.IsApplication ? "ERR the import of an application needs a name" // else it would hold all keys of the shard
        : others.Exists(one => named is null || one.Keys?.Overlaps(named) is not false) ? "ERR another import of these keys is unfinished"
        : others.Count(one => one.Scope == scope) >= MaxImports
            ? $"ERR {MaxImports} imports are unfinished. End one with gache import --finish or --abort"
        : null;

    /// <summary>Runs the commands of a batch. Each is its database, its length, and its arguments. Returns the first error.</summary>
    private static string? Apply(CommandContext context, in RespArgs args, AppliedKeys keys)
    {
        for (int at = FirstCommandAt, index = 0; at < args.Count && !keys.IsRefused; index++)
        {
            if (at + 2 >= args.Count || !Numbers.TryParse(args.Span(at + 1), out long count) || count < 1 || count > args.Count - at - 2)
                return CommandErrors.Syntax;
            if (CommandErrors.OfDatabase(args.Span(at), context.Keys.Database, out int database) is { } wrong) return wrong;
            RespArgs command = args.Slice(at + 2, (int)count);
            context.Keys = context.Keys.In(database);
            if (Replay(context, command, keys) is { } error)
            {
                bool isOfKey = error.Kind is ErrorKind.ValueTooLarge or ErrorKind.Unsupported || context.HasChosenAmongEquals;
                string code = isOfKey ? string.Create(CultureInfo.InvariantCulture, $"{NoReplay} {index}") : "ERR";
                return $"{code} {Shown(command, 0)} {Shown(command, 1)} cannot be applied: {error.Text}";
            }

            at += 2 + (int)count;
        }

        return null;

        static string Shown(in RespArgs command, int index) =>
            index < command.Count ? Encoding.UTF8.GetString(command.Span(index)[..Math.Min(command[index].Length, ShownKeyBytes)]) : "";
    }
}

/// <summary>All that a shard keeps of an unfinished import: the value of one reserved key.</summary>
/// <param name="Owner">The only process that may apply changes; empty if there is no import.</param>
/// <param name="Batch">The number of batches that the owner has applied.</param>
/// <param name="FinishRequest">Counts the requests to finish.</param>
/// <param name="Note">The owner's text from its last batch. The shard does not read it.</param>
public sealed record ImportState(string Owner, long Batch, long FinishRequest, string Note)
{
    /// <summary>The owner of an import that has stopped. It is short, so that a full shard accepts the change.</summary>
    internal const string Nobody = "-";

    /// <summary>True if an import is unfinished.</summary>
    public bool Exists => Owner.Length > 0;

    /// <summary>True if the import takes no more changes, but some of its dates may still be held.</summary>
    public bool HasStopped => Owner == Nobody;

    /// <summary>Reads the bytes of <see cref="Encode"/>. Other bytes stand for no import.</summary>
    public static ImportState Parse(ReadOnlySpan<byte> value) =>
        Encoding.UTF8.GetString(value).Split('\n', 4) is [var owner, var batches, var requests, var note]
        && long.TryParse(batches, CultureInfo.InvariantCulture, out long batch)
        && long.TryParse(requests, CultureInfo.InvariantCulture, out long request)
            ? new ImportState(owner, batch, request, note)
            : new ImportState("", 0, 0, "");

    /// <summary>Returns the value of the key.</summary>
    public byte[] Encode() =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Owner}\n{Batch}\n{FinishRequest}\n{Note}"));
}
