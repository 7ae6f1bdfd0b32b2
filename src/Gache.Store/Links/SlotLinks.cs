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
    private LinkSet seen = new(); // has at least the waiting links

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
        if (!AreWaiting) seen = new LinkSet(); // or the next period would not log these links again
        int weight = 0;
        return !AreWaiting ? null : SlotLink.EncodeCommand(waiting.Where(link => !IsLogged(link))
            .TakeWhile(link => (weight += link.Example is null ? 1 : WeightOfExample) <= MaxLinksOfCommand));

        bool IsLogged(SlotLink link) => Logged.Has(link.Kind, link.First, link.Other, time);
    }

    /// <summary>Returns all links of the last month, with those that wait for the log.</summary>
    public LinkSet All(ulong time)
    {
        var all = new LinkSet();
        foreach (LinkSet set in Logged.SetsAt(time)) all.Add(set);
        foreach (SlotLink link in waiting) all.Add(link);
        return all;
    }

    /// <summary>Returns the command that tells another shard the links of a slot, or null if the slot has none.</summary>
    public byte[]? CommandFor(int slot, ulong time)
    {
        IEnumerable<SlotLink> examples = waiting.Take(MaxWaitingExamples).Where(link => link.Other == slot && link.Example is not null);
        IEnumerable<SlotLink> ofGroups = Logged.SetsAt(time).Append(seen).SelectMany(set => set.LinksOf(slot));
        SlotLink[] links = [.. examples.Take(MaxMovedExamples).Concat(ofGroups).Distinct()];
        return links.Length == 0 ? null : SlotLink.EncodeCommand(links);
    }

    /// <summary>Records a link, unless it is known.</summary>
    internal void Note(in SlotLink link, ulong time)
    {
        if (TryUnite(link.Kind, link.First, link.Other, time)) Enqueue(link);
    }

    /// <summary>Returns true if a link is new. The caller must then pass it to <see cref="NoteNew"/>.</summary>
    internal bool TryUnite(LinkKind kind, int first, int other, ulong time) =>
        first != other && !Logged.Has(kind, first, other, time) && seen.Add(new SlotLink(kind, first, other));

    /// <summary>Records the new links of one command.</summary>
    /// <param name="kind">Their kind.</param>
    /// <param name="command">The name of the command.</param>
    /// <param name="first">Its first slot, and the prefix of its key there.</param>
    /// <param name="others">The same for each slot that <see cref="TryUnite"/> has accepted. There is at least one.</param>
    /// <param name="time">The present.</param>
    internal void NoteNew(
        LinkKind kind, string command, (int Slot, string Prefix) first, List<(int Slot, string Prefix)> others, ulong time)
    {
        foreach ((int slot, string prefix) in others) Enqueue(new SlotLink(kind, first.Slot, slot, new(command, first.Prefix, prefix)));
        if (kind == LinkKind.Required) Note(new SlotLink(LinkKind.Growth, first.Slot, others[0].Slot), time);
    }

    private void Enqueue(in SlotLink link) => waiting.Enqueue(waiting.Count < MaxWaitingExamples ? link : link with { Example = null });
}
