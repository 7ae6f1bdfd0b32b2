using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Links;
using Gache.Store.Transactions;

namespace Gache.Store;

/// <summary>The slots that clients use together.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The links between slots.</summary>
    public SlotLinks Links { get; } = new();

    /// <summary>Returns the owner that a link to a key names.</summary>
    internal Scope LinkOwnerOf(ReadOnlySpan<byte> key) =>
        FeatureLevel >= FeatureGates.OwnedLinks && Scope.OfKey(key) is { IsApplication: true } owner ? owner : Scope.Ordinary;

    private ApplyResult ApplyLinks(ReadOnlySpan<byte> command)
    {
        IReadOnlyList<SlotLink>? links = SlotLink.ParseCommand(command);
        Invariant.Holds(links is not null, $"entry {AppliedIndex} has links that cannot be read");
        Links.Logged.Apply(links, time.Applied);
        return new ApplyResult(ApplyStatus.Done, Revision, false);
    }

    /// <summary>Notes the links of a transaction on several slots. They wait for an entry of their own.</summary>
    private void NoteLinks(in TxnView txn)
    {
        List<(int Slot, string Prefix)>? others = null;
        foreach (TxnCompareAt one in txn.Compare) Meet(txn.Slot, one.Slot, txn.KeyOf(one));
        foreach (TxnOperationAt one in txn.Then) Meet(txn.Slot, one.Slot, txn.KeyOf(one));
        foreach (TxnOperationAt one in txn.Else) Meet(txn.Slot, one.Slot, txn.KeyOf(one));
        if (others is null) return;
        ReadOnlySpan<byte> first = txn.Compare is [var compared, ..] ? txn.KeyOf(compared) : txn.KeyOf(txn.Then.Concat(txn.Else).First());
        Links.NoteNew(LinkKind.Required, LinkOwnerOf(first), "POST /txn", (txn.Slot, LinkExample.PrefixOf(first)), others, time.Applied);

        void Meet(int firstSlot, int slot, ReadOnlySpan<byte> key)
        {
            var link = new SlotLink(LinkKind.Required, firstSlot, slot) { Owner = LinkOwnerOf(key) };
            if (Links.TryUnite(link, time.Applied)) (others ??= []).Add((slot, LinkExample.PrefixOf(key)));
        }
    }
}
