using System.Text;
using System.Text.RegularExpressions;
using Gache.Primitives.Files;

namespace Gache.Transfer.Files.AppendOnly;

/// <summary>Finds the files of an <c>appendonlydir</c>. All methods throw an <see cref="IOException"/> with a reason for users.</summary>
internal static partial class AppendOnlyFolder
{
    private const int MaxManifestBytes = 1 << 20;
    private const string ManifestEnd = ".manifest";

    /// <summary>Returns the manifest or the single append-only file in a folder, or the manifest in one of its folders.</summary>
    public static string FindEntry(string folder, TransferReport report)
    {
        string[] found = ManifestsIn(folder, depth: 0) is [_, ..] own ? own
            : ManifestsIn(folder, depth: 1) is [_, ..] below ? below
            : [.. Directory.GetFiles(folder, "*.aof").Where(static path => !IsPart(path) && !IsTemporary(path))];
        if (found is [])
            throw new IOException("the directory contains no append-only file and no manifest. Give the path of a file instead");
        if (found is not [var entry])
            throw new IOException($"the directory contains several append-only files. Choose one of {string.Join(", ", found)}");
        if (Path.Combine(folder, "dump.rdb") is var dump && File.Exists(dump))
            report.Warn($"{dump} is ignored. If the server ran with appendonly no, import that file instead");
        return entry;
    }

    /// <summary>Returns the path itself if it is a manifest, or the manifest beside it that it belongs to, or null.</summary>
    public static string? FindManifest(string path)
    {
        if (path.EndsWith(ManifestEnd, StringComparison.Ordinal)) return path;

        // An upgrade to Redis 7 moves the single file into the folder, and keeps its name.
        string manifest = PartEnd().Replace(path, "") + ManifestEnd;
        return File.Exists(path) && File.Exists(manifest) ? manifest : null;
    }

    /// <summary>Returns true if a file has the name of a base or of an increment.</summary>
    public static bool IsPart(string path) => PartEnd().IsMatch(path);

    /// <summary>Returns the paths of the base and the increments, in their order.</summary>
    public static List<string> ReadManifest(string manifest)
    {
        List<string> paths = [];
        int number = 0;
        foreach (string line in UserFile.ReadText(manifest, MaxManifestBytes).Split('\n', StringSplitOptions.TrimEntries))
        {
            number++;
            if (line is "" or ['#', ..]) continue;
            Dictionary<string, string> fields = [];
            foreach (Match field in Field().Matches(line)) fields[field.Groups["name"].Value.ToLowerInvariant()] = ValueOf(field);
            (string name, string? type) = (fields.GetValueOrDefault("file", ""), fields.GetValueOrDefault("type"));
            if (name.Length == 0 || name.Contains('\0', StringComparison.Ordinal) || name != Path.GetFileName(name)
                || type is not ("b" or "i" or "h"))
            {
                throw new IOException(
                    $"line {number} of the manifest is invalid. A line needs a file name without a path, and the type b, i or h");
            }

            // A file of the history waits for its deletion.
            if (type != "h") paths.Insert(type == "b" ? 0 : paths.Count, Path.Combine(Path.GetDirectoryName(manifest)!, name));
        }

        return paths.Count > 0 ? paths : throw new IOException("the manifest lists no file");
    }

    private static string[] ManifestsIn(string folder, int depth)
    {
        var options = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = depth, IgnoreInaccessible = depth > 0 };
        IEnumerable<string> all = Directory.EnumerateFiles(folder, $"*{ManifestEnd}", options);
        return [.. all.Where(static path => !IsTemporary(path)).Order(StringComparer.Ordinal)];
    }

    private static bool IsTemporary(string path) => Path.GetFileName(path).StartsWith("temp-", StringComparison.Ordinal);

    /// <summary>Redis quotes a name with blanks or other bytes than ASCII, and escapes each such byte.</summary>
    private static string ValueOf(Match field)
    {
        if (field.Groups["quoted"] is not { Success: true, Value: var quoted }) return field.Groups["plain"].Value;
        string bytes = Escape().Replace(
            quoted, static one => one.Length == 2 ? one.Value[1..] : Encoding.Latin1.GetString(Convert.FromHexString(one.Value[2..])));
        return Ascii.IsValid(quoted) ? Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(bytes)) : bytes;
    }

    [GeneratedRegex(@"\.[0-9]+\.(base\.rdb|base\.aof|incr\.aof)$")]
    private static partial Regex PartEnd();

    [GeneratedRegex("""(?<name>\S+)\s+("(?<quoted>(\\.|[^"\\])*)"|(?<plain>\S+))""")]
    private static partial Regex Field();

    [GeneratedRegex(@"\\(x[0-9a-fA-F]{2}|.)")]
    private static partial Regex Escape();
}
