using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The outcomes of a <see cref="SearchPart"/>. The numbers are sent between nodes.</summary>
public enum PartOutcome
{
    /// <summary>The part has the results of its slots.</summary>
    Found = 0,

    /// <summary>The shard has another catalog than the client's node.</summary>
    OtherCatalog = 1,

    /// <summary>The index is being built, expired keys are being deleted, or too many searches run.</summary>
    NotReady = 2,
}

/// <summary>One shard's answer to a query, and the command that asks for it. Only nodes send that command.</summary>
/// <param name="Outcome">The outcome. The other members count only for <see cref="PartOutcome.Found"/>.</param>
/// <param name="Slots">The wanted slots that the shard has served.</param>
/// <param name="Results">The results, for <see cref="IndexQuery.WriteReply"/>.</param>
public readonly record struct SearchPart(PartOutcome Outcome, SlotSet Slots, ReadOnlyMemory<byte> Results)
{
    private const int QueryAt = 4;

    /// <summary>The command. Its arguments are a slot, the catalog's version, the wanted slots, and the client's command.</summary>
    internal static IndexCommand Command { get; } = new("INDEX.SEARCH", -(QueryAt + 2), KeyAccess.Read, Execute);

    /// <summary>Stands before the client's command. A node of 0.8.0 leaves it out until it has caught up with its shard.</summary>
    private static byte[] ByRevision { get; } = [.. "BYREVISION"u8];

    /// <summary>Returns true for the row of the command.</summary>
    public static bool IsCommand(CommandRow row) => Command.Has(row);

    /// <summary>Returns the command for the shard of the first wanted slot.</summary>
    /// <remarks>A scope in one slot wants all slots. Its shard answers for them, because the others have no key of it.</remarks>
    public static Invocation Asking(Scope scope, SlotSet wanted, StoredCatalog catalog, byte[][] query)
    {
        int slot = scope.Slot ?? wanted.Slots.First();
        return Command.For(scope, slot, [StoredCatalog.BytesOf(catalog.Version), wanted.ToBits(), ByRevision, .. query]);
    }

    /// <summary>Reads a reply that is no error.</summary>
    public static SearchPart Read(ReadOnlyMemory<byte> reply)
    {
        ReadOnlySpan<byte> rest = reply.Span;
        if (rest[0] == ':') return new((PartOutcome)Replies.TakeHead(ref rest), SlotSet.All, default);
        RespArgs parts = Replies.ToArgs(reply);
        return new(PartOutcome.Found, SlotSet.FromBits(parts.Span(0)), parts[1]);
    }

    private static void Execute(CommandContext context, in RespArgs args)
    {
        IndexQuery? query = context.Search?.Restart();

        // The indexes have the applied state. Only a long request is a rehearsal that follows no other change.
        var keys = (AppliedKeys)context.Stored;
        if (keys is Rehearsal { IsLong: false }) keys.Refuse(CommandEnd.TooMuchWork);
        KeyValueStore store = keys.ReachAllSlots(out SlotSet? outdated);
        var indexes = (ShardIndexes)store.Indexes!;
        if (keys.IsRefused) return;
        indexes.Work(IndexWork.Keys);
        Scope scope = context.Scope;
        if (indexes.Of(scope) is not { } own || own.Version != StoredCatalog.NumberOf(args.Span(2)))
        {
            context.Reply.Number((int)PartOutcome.OtherCatalog);
            return;
        }

        var slots = SlotSet.FromBits(args.Span(3));
        bool isSpread = scope.Slot is null; // otherwise the command has checked the one slot
        if (isSpread && indexes.Served.Count < Slot.Count) slots = slots.Except(indexes.Served.Complement());
        if (isSpread && outdated is { Count: > 0 }) slots = slots.Except(outdated);
        string? error = null;
        bool byRevision = args.Is(QueryAt, ByRevision);
        query ??= IndexQuery.Parse(args.From(byRevision ? QueryAt + 1 : QueryAt).ToArrays(), own.Catalog, out error, byRevision);
        if (query is null) context.Fail(error!);
        else if (own.Find(query.Index) is not { } index) context.Fail(own.ErrorOf(query.Index));
        else if (index.IsReadyFor(query, slots, keys.Now) && Search(context, store, query, index, slots) is { } reply)
            context.Reply.Raw(reply);
        else
        {
            context.Search?.HasMetChanges = index.Left.HasFlag(IndexWork.Keys);
            indexes.CatchUp();
            context.Reply.Number((int)PartOutcome.NotReady);
        }
    }

    /// <summary>Runs the first slice. Returns the reply, or null if work is left.</summary>
    private static byte[]? Search(CommandContext context, KeyValueStore store, IndexQuery query, LiveIndex index, SlotSet slots)
    {
        using PendingSearch? alone = context.Search is null ? new(PendingSearch.DefaultFirstUnits) : null;
        PendingSearch search = context.Search ?? alone!;
        bool hasOthers = index.IsSweeping || slots.Count < ((ShardIndexes)store.Indexes!).Served.Count;
        byte[]? reply = search.Begin(store, query, index, slots, hasOthers && !Planted.Is(PlantedFault.SlotSearchedTwice));
        context.Stored.Spend(search.FirstWork);
        return reply;
    }
}
