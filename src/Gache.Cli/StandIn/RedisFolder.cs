using Gache.Log.Files;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Server.Hosting;
using Gache.Server.Options;

namespace Gache.Cli.StandIn;

/// <summary>Redis's <c>dir</c>. Its files are loaded once, or stop the start, and are never changed. See DESIGN.md.</summary>
/// <param name="Dir">The absolute path.</param>
/// <param name="DumpName">The value of <c>dbfilename</c>.</param>
/// <param name="AppendFolderName">The value of <c>appenddirname</c>.</param>
/// <param name="AppendName">The value of <c>appendfilename</c>.</param>
/// <param name="IsAppendOnly">The value of <c>appendonly</c>.</param>
internal sealed record RedisFolder(string Dir, string DumpName, string AppendFolderName, string AppendName, bool IsAppendOnly)
{
    /// <summary>The name of the data folder in <see cref="Home"/>.</summary>
    public const string NodeName = "node";

    /// <summary>The folder for all that gache writes. As in Redis, it does not depend on the port.</summary>
    public string Home => Path.Combine(Dir, $"gache-{(DumpName.EndsWith(".rdb", StringComparison.Ordinal) ? DumpName[..^4] : DumpName)}");

    private string Dump => Path.Combine(Dir, DumpName);

    /// <summary>Creates <see cref="Home"/>, and keeps other servers out of it.</summary>
    public FolderLock LockHome() =>
        FolderLock.Take(Home, out FolderLock? held, "--dir or --dbfilename") is { } why
            ? throw Refuse($"{why}. With --save \"\" and no appendonly, a server keeps no data and needs no such folder")
            : held!;

    /// <summary>Creates a data folder from Redis's files, if there are any. An existing one must have come from these files.</summary>
    /// <exception cref="StartException">The node would lack keys that the files have.</exception>
    public async Task LoadAsync(string data, ServerOptions options)
    {
        try
        {
            if (!options.IsTemporary) RealFileSystem.Instance.SyncFolder(Dir); // the node syncs only the folders below
            string[] appended = FindAppendOnlyFiles(), all = File.Exists(Dump) ? [.. appended, Dump] : appended;
            if (all.Length == 0) return;

            string home = Path.GetDirectoryName(data)!, note = Path.Combine(home, "loaded"), draft = Path.Combine(home, "loading");
            if (FolderLock.DataIn(data).Any())
            {
                string[] loaded = File.Exists(note) ? File.ReadAllLines(note) : [];
                if (Array.Find(all, file => !loaded.Contains(FingerprintOf(file))) is not { } unknown) return;
                throw Refuse($"{unknown} is new or has changed, but gache has data of its own in {home}. Move one of them away: "
                    + "the other one is then used. gache import adds a file to a running node");
            }

            if (appended.Length > 0 && !IsAppendOnly)
                throw Refuse($"{appended[0]} is not loaded without appendonly yes: add that setting, or move the append-only files away");

            string[] fingerprints = [.. all.Select(FingerprintOf)];
            await DumpLoader.LoadAsync(all[0], draft, options).ConfigureAwait(false);
            UserFile.WriteText(note, string.Join('\n', fingerprints), isSecret: false);
            if (Directory.Exists(data)) Directory.Delete(data, recursive: true); // it has only a lock
            Directory.Move(draft, data);
            RealFileSystem.Instance.SyncFolder(home);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Refuse($"the data in {Dir} cannot be loaded: {failure.Message}");
        }
    }

    private static StartException Refuse(string why) => new(why, ServerExitCode.FolderNotUsable);

    /// <summary>Describes a file by its content, because a copy of the folder has other times.</summary>
    private static string FingerprintOf(string path)
    {
        using FileStream file = UserFile.OpenRead(path);
        byte[] buffer = new byte[64 * 1024];
        uint sum = 0;
        for (int count; (count = file.Read(buffer)) > 0;) sum = Crc32C.Compute(buffer.AsSpan(0, count), sum);
        return $"{sum:x8} {file.Length} {Path.GetFileName(path)}";
    }

    /// <summary>Returns this server's append-only files. The first one is the manifest, or the single file of Redis 6.</summary>
    private string[] FindAppendOnlyFiles()
    {
        // Unlike a test for one file, a listing fails if this user may not enter the folder.
        string[] entries = Directory.GetFileSystemEntries(Dir);
        string folder = Path.Combine(Dir, AppendFolderName), start = Path.Combine(folder, AppendName), manifest = $"{start}.manifest";
        string[] parts = entries.Contains(folder) ? Directory.GetFiles(folder) : [];
        parts = Array.FindAll(parts, path => path == start || path.StartsWith($"{start}.", StringComparison.Ordinal));
        if (parts.Length == 0) return Array.FindAll(entries, path => path == Path.Combine(Dir, AppendName));
        return parts.Contains(manifest)
            ? [.. parts.Prepend(manifest).Distinct()]
            : throw Refuse($"{manifest} is missing: put it back, or move {folder} away");
    }
}
