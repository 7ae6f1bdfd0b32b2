using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Store.Effects;

namespace Gache.Replication.Apply;

/// <summary>The fate of a group of entries, as far as a part of the log tells it.</summary>
public enum GroupFate
{
    /// <summary>All entries are there. They are applied like one.</summary>
    Whole,

    /// <summary>The rest may still come. Nothing is applied until then.</summary>
    Incomplete,

    /// <summary>An entry of a later term has taken one of its indexes. Its entries do nothing.</summary>
    Void,
}

/// <summary>The rule for the groups of entries that large commands fill. See DESIGN.md, "Groups of entries".</summary>
public static class EntryGroups
{
    /// <summary>Returns the last index of the entry's group. That is its own index, unless it is a part.</summary>
    public static ulong LastIndexOf(in Entry entry) =>
        entry.Index + (entry.Kind == EntryKind.Command ? EffectsEntry.FollowingOf(entry.Payload.Span) : 0);

    /// <summary>Returns the fate of the entry's group. An entry that belongs to none is whole.</summary>
    /// <param name="entry">An entry up to the limit.</param>
    /// <param name="core">Has the terms of the log.</param>
    /// <param name="limit">The index up to which no entry can be replaced any more.</param>
    public static GroupFate FateOf(in Entry entry, RaftCore core, ulong limit)
    {
        ArgumentNullException.ThrowIfNull(core);
        ulong last = LastIndexOf(entry);
        if (last == entry.Index) return GroupFate.Whole;
        ulong decided = Math.Min(last, Planted.Is(PlantedFault.UncommittedEntryVoidsGroup) ? core.LastIndex : limit);
        return core.TermAt(decided) != entry.Term ? GroupFate.Void : last <= limit ? GroupFate.Whole : GroupFate.Incomplete;
    }
}
