using Gache.Primitives;

namespace Gache.Simulation.Files;

/// <summary>
/// The folders of a simulated disk: the names that programs see, the names that are durable, and the changes between them.
/// </summary>
internal sealed class SimulatedNames
{
    private readonly SortedDictionary<string, SimulatedContent> seen = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, SimulatedContent> durable = new(StringComparer.Ordinal);
    private readonly SortedSet<string> seenFolders = new(StringComparer.Ordinal);
    private readonly SortedSet<string> durableFolders = new(StringComparer.Ordinal);
    private readonly List<Change> changes = []; // not synced yet, in the order they were made

    public long UsedBytes
    {
        get
        {
            long used = 0;
            foreach (SimulatedContent content in seen.Values) used += content.Length;
            return used;
        }
    }

    public static string FolderOf(string path) => Path.GetDirectoryName(path) ?? "";

    public SimulatedContent? Find(string path) => seen.GetValueOrDefault(path);

    // The root always exists, and so does the empty path, which stands for the working folder.
    public bool HasFolder(string folder) => folder is "" or "." or "/" || seenFolders.Contains(folder);

    public List<string> ListFolders(string folder) =>
        [.. seenFolders.Where(p => FolderOf(p) == folder).Select(p => Path.GetFileName(p)).Order(StringComparer.Ordinal)];

    public List<string> List(string folder) => [.. seen.Keys.Where(p => FolderOf(p) == folder).Select(p => Path.GetFileName(p))];

    public void Add(string path, SimulatedContent content)
    {
        seen.Add(path, content);
        changes.Add(new Change(FolderOf(path), null, path, content));
    }

    public void AddFolder(string folder)
    {
        if (HasFolder(folder)) return;
        AddFolder(FolderOf(folder));
        seenFolders.Add(folder);
        changes.Add(new Change(FolderOf(folder), null, folder, null));
    }

    public void Rename(string from, string to, SimulatedContent content)
    {
        Invariant.Holds(HasFolder(FolderOf(to)), $"a rename from {from} to {to} has no folder");
        seen.Remove(from);
        seen[to] = content;
        changes.Add(new Change(FolderOf(from), from, to, content));
    }

    public void Remove(string path)
    {
        seen.Remove(path);
        changes.Add(new Change(FolderOf(path), path, null, null));
    }

    public void Sync(string folder)
    {
        foreach (Change change in changes)
        {
            if (change.Folder == folder) Keep(change);
        }

        changes.RemoveAll(c => c.Folder == folder);
    }

    /// <summary>Simulates a power failure. Each change that was not synced is kept or lost on its own, but never in part.</summary>
    public void Crash(Random dice)
    {
        foreach (Change change in changes)
        {
            if (dice.Next(2) == 0) Keep(change);
        }

        changes.Clear();
        durableFolders.RemoveWhere(f => FolderOf(f) is not ("" or "/") && !durableFolders.Contains(FolderOf(f)));
        foreach (string path in durable.Keys.Where(p => FolderOf(p) is not ("" or "/") && !durableFolders.Contains(FolderOf(p))).ToArray())
            durable.Remove(path);
        seen.Clear();
        seenFolders.Clear();
        seenFolders.UnionWith(durableFolders);
        foreach ((string path, SimulatedContent content) in durable)
        {
            content.Crash(dice);
            seen.Add(path, content);
        }
    }

    private void Keep(Change change)
    {
        if (change.Removed is not null) durable.Remove(change.Removed);
        if (change.Added is null) return;
        if (change.Content is null) durableFolders.Add(change.Added);
        else durable[change.Added] = change.Content;
    }

    private sealed record Change(string Folder, string? Removed, string? Added, SimulatedContent? Content);
}
