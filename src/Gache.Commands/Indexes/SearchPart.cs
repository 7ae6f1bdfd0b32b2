using Gache.Commands.Scripts;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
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

    /// <summary>The index is being built, or expired keys are being deleted.</summary>
    NotReady = 2,
}

/// <summary>One shard's answer to a query, and the command that asks for it. Only nodes send that command.</summary>
/// <param name="Outcome">The outcome. The other members count only for <see cref="PartOutcome.Found"/>.</param>
/// <param name="Slots">The wanted slots that the shard has served.</param>
/// <param name="Results">The results, for <see cref="IndexQuery.WriteReply"/>.</param>
public readonly record struct SearchPart(PartOutcome Outcome, SlotSet Slots, ReadOnlyMemory<byte> Results)
{
    private const int QueryAt = 4;

    /// <summary>The row. Its arguments are a slot, the catalog's version, the wanted slots, and the client's command.</summary>
    public static CommandRow Row { get; } = StoredCatalog.Row("INDEX.SEARCH", -(QueryAt + 2), KeyAccess.Read, Execute);

    /// <summary>Returns the command for the shard of the first wanted slot.</summary>
    public static Invocation Asking(SlotSet wanted, StoredCatalog catalog, byte[][] query) => StoredScripts.Of(
        Row, [StoredCatalog.BytesOf(wanted.Slots.First()), StoredCatalog.BytesOf(catalog.Version), wanted.ToBits(), .. query]);

    /// <summary>Returns the name of the client's command, for the log; null if this is no part of a search.</summary>
    public static string? NameOfQuery(in Invocation command) =>
        ReferenceEquals(command.Row, Row) ? command.Args.Text(QueryAt).ToUpperInvariant() : null;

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
        // The indexes have the applied state. Only a long request is a rehearsal that follows no other change.
        var keys = (AppliedKeys)context.Stored;
        if (keys is Rehearsal { IsLong: false }) keys.Refuse(CommandEnd.TooMuchWork);
        KeyValueStore store = keys.ReachAllSlots(out SlotSet? outdated);
        var indexes = (ShardIndexes)store.Indexes!;
        while (!keys.IsRefused && !indexes.TryFinishKeys()) keys.Spend(ShardIndexes.WorkOfKeys);
        if (keys.IsRefused) return;
        if (indexes.Version != StoredCatalog.NumberOf(args.Span(2)))
        {
            context.Reply.Number((int)PartOutcome.OtherCatalog);
            return;
        }

        var slots = SlotSet.FromBits(args.Span(3));
        if (indexes.Served.Count < Slot.Count) slots = slots.Except(indexes.Served.Complement());
        if (outdated is { Count: > 0 }) slots = slots.Except(outdated);
        string? error = null;
        IndexQuery? query = context.Vectors?.Query ?? IndexQuery.Parse(args.From(QueryAt).ToArrays(), indexes.Catalog, out error);
        if (query is null) context.Fail(error!);
        else if (indexes.Find(query.Index) is not { } index) context.Fail(indexes.ErrorOf(query.Index));
        else if (!IsCurrent(index, slots, store) || context.Vectors?.TryDefer(query, index.Index) is true)
            context.Reply.Number((int)PartOutcome.NotReady);
        else Search(context, indexes, query, index, slots);
    }

    private static bool IsCurrent(LiveIndex index, SlotSet slots, KeyValueStore store) =>
        index.IsCompleteIn(slots) && (!index.MayExpire || store.TryReadUntilNextExpiry());

    private static void Search(CommandContext context, ShardIndexes indexes, IndexQuery query, LiveIndex index, SlotSet slots)
    {
        StoredDocuments documents = indexes.Searched;
        bool hasOthers = index.IsSweeping || slots.Count < indexes.Served.Count;
        (documents.Command, documents.Visible) = (context.Stored, hasOthers && !Planted.Is(PlantedFault.SlotSearchedTwice) ? slots : null);
        byte[] results = query.RunPart(index.Index, documents, context.Vectors?.Scan, isOnlyPart: slots.Count == Slot.Count);
        context.Reply.Array(2);
        context.Reply.Bulk(slots.ToBits());
        context.Reply.Bulk(results);
    }
}

/// <summary>Lets a search compute its distances outside the replica's step. Its command runs once before that, and once after.</summary>
public sealed class DeferredVectors
{
    /// <summary>The work that the first run has left; null if that run has answered.</summary>
    public VectorScan? Scan { get; private set; }

    /// <summary>True once the caller has finished <see cref="Scan"/>.</summary>
    public bool IsDone { get; set; }

    /// <summary>The query of the first run. The distances belong to this object.</summary>
    internal IndexQuery? Query { get; private set; }

    /// <summary>Returns true if the search has so many vectors that it must run again after <see cref="Scan"/>.</summary>
    internal bool TryDefer(IndexQuery query, SearchIndex index) => !IsDone && (Scan = (Query = query).PrepareScan(index)) is not null;
}
