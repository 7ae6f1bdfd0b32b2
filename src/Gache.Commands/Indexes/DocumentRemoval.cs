using System.IO.Hashing;
using Gache.Search;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>One slice of <c>FT.DROPINDEX DD</c>. Only nodes send this command.</summary>
/// <remarks>
/// It walks the store, because a position there survives failovers and moves, and because the index may not be built.
/// A key goes if the index would take it. As in Redis, a document with an invalid field stays.
/// </remarks>
public static class DocumentRemoval
{
    private const int DefinitionAt = 4;
    private const int KeysOfSlice = 256;

    /// <summary>The command. Its arguments are a slot, the last key in it, a prefix, and the index's <c>FT.CREATE</c>.</summary>
    internal static IndexCommand Command { get; } = new("INDEX.REMOVE", -(DefinitionAt + 1), KeyAccess.Write, Remove);

    /// <summary>Returns the command that removes the next documents of an index under one of its prefixes.</summary>
    public static Invocation Of(Scope scope, IndexDefinition index, byte[] prefix, ScanPosition from) =>
        Command.For(scope, scope.Slot ?? from.Slot, [from.After, prefix, .. index.Arguments]);

    /// <summary>Returns the position of the next slice, and the number of removed keys.</summary>
    public static (ScanPosition Next, long Removed) ReadReply(ReadOnlyMemory<byte> reply)
    {
        RespArgs parts = Replies.ToArgs(reply);
        return (new((int)StoredCatalog.NumberOf(parts.Span(0)), parts[1]), StoredCatalog.NumberOf(parts.Span(2)));
    }

    private static void Remove(CommandContext context, in RespArgs args)
    {
        KeyValueStore store = ((AppliedKeys)context.Stored).ReachAllSlots(out SlotSet? outdated);
        var from = new ScanPosition(StoredCatalog.SlotOf(args), args[2]);
        var documents = new StoredDocuments(store, context.Scope);
        (byte[] prefix, int lastSlot) = (documents.StoredPrefixOf(args.Span(3)), documents.OnlySlot ?? Slot.Count - 1);
        var query = new ScanQuery(prefix, from, lastSlot, KeysOfSlice, ScanQuery.MaxBytesOfPage, WithValues: false);
        ScanPage page = store.Scan(query with { Without = outdated });
        ScanPosition next = page.Next.Slot > lastSlot ? ScanPosition.End : page.Next;
        IndexDefinition definition = Catalog.Empty.Change(args.From(DefinitionAt).ToArrays()).Index!;
        (var index, long removed) = (new SearchIndex(definition), 0);
        foreach (ScannedKey found in page.Keys)
        {
            byte[] name = [.. Databases.NameOf(found.Key.Span)];
            long workLeft = context.Stored.WorkLeft;
            bool isIndexed = documents.Has(found.Key.Span) && index.Accepts(name, documents, ref workLeft);
            context.Stored.Spend(context.Stored.WorkLeft - workLeft);
            if (context.Stored.IsRefused) return;
            if (isIndexed && context.Keys.Delete(name)) removed++;
            if (context.Stored.WorkLeft > AppliedKeys.MaxCommandWork / 4 * 3) continue;
            next = new ScanPosition(Slot.Of(found.Key.Span), found.Key); // large documents make a shorter slice
            break;
        }

        (context.Stored as Rehearsal)?.NoteDroppedIndex(context.Scope, XxHash32.HashToUInt32(definition.Name));
        context.Reply.Array(3);
        context.Reply.Bulk(StoredCatalog.BytesOf(next.Slot));
        context.Reply.Bulk(next.After.Span);
        context.Reply.Bulk(StoredCatalog.BytesOf(removed));
    }
}
