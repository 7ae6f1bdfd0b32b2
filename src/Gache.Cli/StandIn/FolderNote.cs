using System.Globalization;
using Gache.Primitives.Files;

namespace Gache.Cli.StandIn;

/// <summary>Says how Redis's files relate to the node's data. The names are stored.</summary>
internal enum FolderState
{
    /// <summary>There is no note.</summary>
    None,

    /// <summary>Version 0.3.0 has loaded the files. It never wrote them, and its manual advised to delete them.</summary>
    Loaded,

    /// <summary>The node may have writes that the files lack.</summary>
    Running,

    /// <summary>gache is replacing files. Each may be old, new or missing.</summary>
    Changing,

    /// <summary>The files have all writes of the node.</summary>
    Saved,
}

/// <summary>Records which files of Redis gache has left in the folder. Version 0.3.0 reads only the lines with fingerprints.</summary>
/// <param name="State">Says whether these files are up to date.</param>
/// <param name="Files">The fingerprints of the files that have nothing newer than the node's data.</param>
/// <param name="Written">Those of them that gache has written itself.</param>
internal sealed record FolderNote(FolderState State, string[] Files, string[] Written)
{
    private const string Name = "loaded";

    /// <summary>The stamp of the dump; null if it is missing or has all writes, so that an equal copy changes nothing.</summary>
    public string? DumpStamp { get; init; }

    /// <summary>The stamp, at the same time, of a file that changes only if somebody copies or changes the whole folder.</summary>
    public string? WitnessStamp { get; init; }

    /// <summary>The time at which a node last opened the data. It shows if one has done so without updating this note.</summary>
    public string? OpenedAt { get; init; }

    /// <summary>Reads the note in a folder.</summary>
    public static FolderNote Read(string home)
    {
        string path = Path.Combine(home, Name);
        if (!File.Exists(path)) return new(FolderState.None, [], []);
        ILookup<string, string> lines = File.ReadAllLines(path).ToLookup(
            static line => line.StartsWith('#') ? line.Split(' ')[0] : "",
            static line => line.StartsWith('#') ? line.Split(' ', 2)[^1] : line);
        FolderState state = Enum.TryParse(lines["#state"].FirstOrDefault(), out FolderState named) ? named : FolderState.Loaded;
        return new(state, [.. lines[""]], [.. lines["#written"]])
        {
            DumpStamp = lines["#dump"].FirstOrDefault(),
            WitnessStamp = lines["#witness"].FirstOrDefault(),
            OpenedAt = lines["#opened"].FirstOrDefault(),
        };
    }

    /// <summary>Returns the second of a file's last write. Archives keep no more of that time.</summary>
    public static string SecondOf(string path) => File.GetLastWriteTimeUtc(path).ToString("s", CultureInfo.InvariantCulture);

    /// <summary>Describes a file apart from its content; null if it is missing.</summary>
    /// <remarks>A plain copy changes the first part, a copy that keeps times the second, and even <c>chown</c> the third.</remarks>
    public static string? StampOf(string path)
    {
        if (!File.Exists(path)) return null;
        (ulong inode, long changedAt) = UserFile.IdentityOf(path);
        return FormattableString.Invariant($"{SecondOf(path)} {inode}/{File.GetLastWriteTimeUtc(path).Ticks} {changedAt}");
    }

    /// <summary>Returns true if the witness is another file than at the last start. A new owner alone does not make it one.</summary>
    /// <remarks>A restore in place may get the old inode again. The exact time of the last write then tells it.</remarks>
    public bool IsCopied(string? witnessStamp) => WitnessStamp is not null && CountEqualParts(WitnessStamp, witnessStamp) < 2;

    /// <summary>Returns true if the dump has changed in a way that the whole folder has not.</summary>
    public bool IsDumpTouched(string? dumpStamp, string? witnessStamp) =>
        DumpStamp is not null && CountEqualParts(DumpStamp, dumpStamp) < CountEqualParts(WitnessStamp, witnessStamp);

    /// <summary>Replaces the note in a folder, in one step.</summary>
    public void Write(string home)
    {
        (string Name, string? Value)[] fields =
        [
            ("state", $"{State}"), ("dump", DumpStamp), ("witness", WitnessStamp), ("opened", OpenedAt),
            .. Written.Intersect(Files).Select(static file => ("written", (string?)file)),
        ];
        IEnumerable<string> lines = fields.Where(static one => one.Value is not null).Select(static one => $"#{one.Name} {one.Value}");
        UserFile.WriteText(Path.Combine(home, Name), string.Join('\n', Files.Concat(lines)), isSecret: true);
    }

    private static int CountEqualParts(string? before, string? now) =>
        (before ?? "").Split(' ').AsSpan().CommonPrefixLength((now ?? "").Split(' '));
}
