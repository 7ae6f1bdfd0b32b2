using System.Globalization;

namespace Gache.Cli.Locking;

/// <summary>A process as Linux describes it in <c>/proc/ID/stat</c>.</summary>
/// <param name="Id">The number of the process.</param>
/// <param name="Name">The name of its program, at most 15 bytes.</param>
/// <param name="State">A letter: <c>T</c> means stopped, <c>Z</c> means ended.</param>
/// <param name="Parent">The number of its parent.</param>
/// <param name="Group">The number of its process group.</param>
/// <param name="Session">The number of its session.</param>
/// <param name="Terminal">Its controlling terminal, or 0 for none.</param>
/// <param name="ForegroundGroup">The process group that receives the terminal's keyboard input, or -1 without a terminal.</param>
/// <param name="ThreadCount">The number of its threads.</param>
internal sealed record ProcessEntry(int Id, string Name, char State, int Parent, int Group, int Session, int Terminal, int ForegroundGroup, int ThreadCount)
{
    /// <summary>True if no thread runs any more. The first thread of a process may end before the others.</summary>
    public bool HasEnded => State is 'Z' or 'X' && ThreadCount <= 1;
}

/// <summary>Reads the processes of this machine. Works only on Linux. On other systems there are none.</summary>
internal static class ProcessTable
{
    /// <summary>This process, or null if the system does not describe it.</summary>
    public static ProcessEntry? Own => Find(Environment.ProcessId);

    /// <summary>Returns one process, or null if there is none.</summary>
    public static ProcessEntry? Find(int id)
    {
        try
        {
            return OperatingSystem.IsLinux() ? Parse(id, File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/stat"))) : null;
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns the processes that <paramref name="root"/> started, directly or through others. Each comes after its parent.</summary>
    public static IReadOnlyList<ProcessEntry> DescendantsOf(int root)
    {
        if (!OperatingSystem.IsLinux()) return [];
        var children = new Dictionary<int, List<ProcessEntry>>();
        foreach (string folder in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder.AsSpan()), NumberStyles.None, CultureInfo.InvariantCulture, out int id) || Find(id) is not { } process) continue;
            if (!children.TryGetValue(process.Parent, out List<ProcessEntry>? siblings)) children[process.Parent] = siblings = [];
            siblings.Add(process);
        }

        // The table is not read in one moment, so a process may appear as its own ancestor. Take each list of children only once.
        List<ProcessEntry> found = [];
        var parents = new Stack<int>([root]);
        while (parents.TryPop(out int parent))
        {
            if (!children.Remove(parent, out List<ProcessEntry>? started)) continue;
            found.AddRange(started);
            foreach (ProcessEntry process in started) parents.Push(process.Id);
        }

        return found;
    }

    /// <summary>Reads a line of <c>/proc/ID/stat</c>. The name is in parentheses and may contain anything, even parentheses.</summary>
    internal static ProcessEntry? Parse(int id, string line)
    {
        (int open, int close) = (line.IndexOf('(', StringComparison.Ordinal), line.LastIndexOf(')'));
        if (open < 0 || close < open) return null;
        string[] fields = line[(close + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return fields.Length < 18 ? null : new ProcessEntry(
            id, line[(open + 1)..close], fields[0][0], Number(fields[1]), Number(fields[2]), Number(fields[3]), Number(fields[4]), Number(fields[5]), Number(fields[17]));
    }

    private static int Number(string text) => int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number) ? number : 0;
}
