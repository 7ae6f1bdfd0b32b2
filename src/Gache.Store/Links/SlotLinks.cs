using Gache.Store.Commands;

namespace Gache.Store.Links;

/// <summary>Knows which slots clients use together: the links in the log, and those that this replica has seen and the log lacks.</summary>
/// <remarks>Only the store's owner may use it. Times are store times in milliseconds. See DESIGN.md, "Linked slots".</remarks>
public sealed class SlotLinks
{
    /// <summary>Only so many waiting links keep their example. Each of them merges two groups, which bounds their number (P10).</summary>
    private const int MaxWaitingExamples = 256;

    /// <summary>With these weights a command has less than 4 KiB, unless its examples are very long.</summary>
    private const int MaxLinksOfCommand = 512;

    private const int WeightOfExample = 32;

    /// <summary>So many waiting examples go along with a slot that moves.</summary>
    private const int MaxMovedExamples = 4;

    private readonly Queue<SlotLink> waiting = new();
    private OwnedLinks seen = new(); // has at least the waiting links

    /// <summary>True if links may wait for the log.</summary>
    public bool AreWaiting => waiting.Count > 0;

    /// <summary>The replicated part.</summary>
    internal LoggedLinks Logged { get; } = new();

    /// <summary>Records the links that another member has seen.</summary>
    public void Note(IEnumerable<SlotLink> links, ulong time)
    {
        ArgumentNullException.ThrowIfNull(links);
        foreach (SlotLink link in links) Note(link, time);
    }

    /// <summary>Returns a command with the oldest links that the log lacks, or null if it has all.</summary>
    public byte[]? NextCommand(ulong time)
    {
        if (!AreWaiting) return null;
        while (waiting.TryPeek(out SlotLink oldest) && IsLogged(oldest)) waiting.Dequeue();
        if (!AreWaiting) seen = new OwnedLinks(); // or the next period would not log these links again
        int weight = 0;
        return !AreWaiting ? null : SlotLink.EncodeCommand(waiting.Where(link => !IsLogged(link))
            .TakeWhile(link => (weight += link.Example is null ? 1 : WeightOfExample) <= MaxLinksOfCommand));

        bool IsLogged(SlotLink link) => Logged.Has(link, time);
    }

    /// <summary>Lists those who have links in the last month. The ordinary users may be listed without any.</summary>
    public IEnumerable<Scope> Owners(ulong time) =>
        Logged.SetsAt(time).Select(static set => set.Owner).Concat(waiting.Select(static link => link.Owner)).Distinct();

    /// <summary>Returns an owner's links of the last month, with those that wait for the log.</summary>
    public LinkSet All(ulong time, Scope owner = default)
    {
        var all = new LinkSet();
        foreach ((_, LinkSet set) in Logged.SetsAt(time).Where(set => set.Owner == owner)) all.Add(set);
        foreach (SlotLink link in waiting.Where(link => link.Owner == owner)) all.Add(link);
        return all;
    }

    /// <summary>Returns the command that tells another shard the links of a slot, or null if the slot has none.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="time">The present.</param>
    /// <param name="featureLevel">The level of that shard.</param>
    public byte[]? CommandFor(int slot, ulong time, uint featureLevel)
    {
        IEnumerable<SlotLink> examples = waiting.Take(MaxWaitingExamples).Where(link => link.Other == slot && link.Example is not null);
        IEnumerable<SlotLink> ofGroups = Logged.SetsAt(time).Concat(seen.Sets)
            .SelectMany(set => set.Links.LinksOf(slot).Select(link => link with { Owner = set.Owner }));
        SlotLink[] links =
        [
            .. examples.Take(MaxMovedExamples).Concat(ofGroups)
                .Select(link => featureLevel >= FeatureGates.OwnedLinks ? link : link with { Owner = Scope.Ordinary }).Distinct(),
        ];
        return links.Length == 0 ? null : SlotLink.EncodeCommand(links);
    }

    /// <summary>Records a link, unless it is known.</summary>
    internal void Note(in SlotLink link, ulong time)
    {
        if (TryUnite(link with { Example = null }, time)) Enqueue(link);
    }

    /// <summary>Returns true if a link without an example is new. The caller must then pass it to <see cref="NoteNew"/>.</summary>
    internal bool TryUnite(in SlotLink link, ulong time) => link.First != link.Other && !Logged.Has(link, time) && seen.Add(link);

    /// <summary>Records the new links of one command.</summary>
    /// <param name="kind">Their kind.</param>
    /// <param name="owner">The owner of their keys.</param>
    /// <param name="command">The name of the command.</param>
    /// <param name="first">Its first slot, and the prefix of its key there.</param>
    /// <param name="others">The same for each slot that <see cref="TryUnite"/> has accepted. There is at least one.</param>
    /// <param name="time">The present.</param>
    internal void NoteNew(
        LinkKind kind, Scope owner, string command, (int Slot, string Prefix) first, List<(int Slot, string Prefix)> others, ulong time)
    {
        foreach ((int slot, string prefix) in others)
            Enqueue(new SlotLink(kind, first.Slot, slot, new(command, first.Prefix, prefix)) { Owner = owner });

        if (kind == LinkKind.Required) Note(new SlotLink(LinkKind.Growth, first.Slot, others[0].Slot) { Owner = owner }, time);
    }

    private void Enqueue(in SlotLink link) => waiting.Enqueue(waiting.Count < MaxWaitingExamples ? link : link with { Example = null });
}
