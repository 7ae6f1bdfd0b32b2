using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Rdb;
using Gache.Search;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Transfer.Files.AppendOnly;
using Gache.Transfer.Indexes;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Finds out the format of a file, and reads its keys.</summary>
/// <param name="input">The file or pipe, or the files of an append-only folder.</param>
/// <param name="report">Gets warnings and bad lines.</param>
/// <param name="clock">The clock for times to live.</param>
internal sealed class KeyFile(InputFiles input, TransferReport report, TimeProvider clock)
{
    /// <summary>The message for <c>--count-downtime</c> with another source than a backup.</summary>
    public const string DowntimeNeedsBackup = "--count-downtime applies only to a gache backup. Keys from other sources always "
        + "keep their expiry dates";

    private const string ApplicationNeedsBackup =
        "this file is not a gache backup, so it has no applications. Remove --from-app; --app names the target";

    private const string Name = "the RDB file";

    /// <summary><c>redis-cli --rdb -</c> leaves the server's mark of so many hexadecimal digits behind the end.</summary>
    private const int EndMarkBytes = 40;

    private readonly Stream file = input.All[0].Content;

    /// <summary>The expiry for keys with a lease of etcd, in milliseconds since 1970; null leaves them out.</summary>
    public long? LeaseExpiresAt { get; init; }

    /// <inheritdoc cref="BackupAge.CountsDowntime"/>
    public bool? CountsDowntime { get; init; }

    /// <summary>True if the user has named an application of the source, which only a backup has.</summary>
    public bool NeedsBackup { get; init; }

    /// <summary>Asks before the expired keys of a backup are left out, and throws on a no. Null to ask nobody.</summary>
    public Action? Confirm { get; init; }

    /// <summary>True if the keys are compared with those of a server.</summary>
    public bool IsCompared { get; init; }

    /// <summary>True if a file without bytes is valid, as the append-only file of a new Redis is.</summary>
    public bool MayBeEmpty { get; init; }

    /// <summary>True if <see cref="Read"/> has found a backup.</summary>
    public bool IsBackup { get; private set; }

    /// <summary>The code of the file's libraries of functions. It is known after the last key.</summary>
    public List<byte[]> Libraries { get; private set; } = [];

    /// <summary>The search indexes and aliases of a backup. They are known after the last key.</summary>
    public Catalog Indexes { get; private set; } = Catalog.Empty;

    /// <summary>Returns the chosen keys.</summary>
    /// <exception cref="TransferException">The file cannot be read. The enumeration may throw this, too.</exception>
    public IEnumerable<SourceKey> Read(KeySelection selection)
    {
        try
        {
            FileStart start = FileStart.Read(file);
            IsBackup = BackupReader.Recognizes(start.Head);
            if (IsBackup) return ReadBackup(file.CanSeek ? null : Spool(start.Whole), selection);
            if (CountsDowntime is true) throw new TransferException(DowntimeNeedsBackup, ToolExitCode.Usage);
            if (NeedsBackup) throw new TransferException(ApplicationNeedsBackup, ToolExitCode.Usage);
            if (MayBeEmpty && start.Head is [] && input.Manifest is null) return [];
            if (HasUsers(start.Head))
                throw new TransferException("this is an ACL file, which has no keys: write gache import --users FILE", ToolExitCode.Usage);
            bool isAppendOnly = input.Manifest is not null || AppendOnlyFile.Recognizes(start.Head);
            IEnumerable<SourceKey> keys = isAppendOnly ? ReadAppendOnly(file.CanSeek ? null : Spool(start.Whole), selection)
                : RdbReader.Recognizes(start.Head) ? ReadRdb(file.CanSeek ? CheckRdb() : start.Whole, selection)
                : KeyFileReader.AdviceFor(start.Head) is { } advice ? throw new TransferException(advice)
                : new KeyFileReader(start.Whole, report, LeaseExpiresAt).ReadAll();
            return keys.Where(selection.Has);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            throw new TransferException($"the input cannot be read: {FileStart.ReasonOf(failure)}");
        }
    }

    /// <summary>Returns true if the first line after the comments defines a user. After long comments, the file's name decides.</summary>
    private bool HasUsers(byte[] head)
    {
        using var text = new StreamReader(new MemoryStream(head));
        string? first = text.ReadToEnd().Split('\n', StringSplitOptions.TrimEntries).FirstOrDefault(static line => line is [not '#', ..]);
        return first?.Split(' ', '\t')[0].Equals("user", StringComparison.OrdinalIgnoreCase)
            ?? input.All[0].Name.EndsWith(".acl", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Leaves out the pending entries that their stream has lost, as the reader of a server does.</summary>
    private static IEnumerable<KeyItem> WithoutLostEntries(IEnumerable<KeyItem> items)
    {
        List<UInt128> ids = [];
        foreach (KeyItem item in items)
        {
            if (item.Kind == KeyItemKind.Entry) ids.Add(EntryId.Parse(item.Values[0]));
            if (item.Kind != KeyItemKind.Pending || ids.BinarySearch(EntryId.Parse(item.Values[1])) >= 0) yield return item;
        }
    }

    private SourceKey Comparable(SourceKey key) =>
        IsCompared && key.Type == ValueKind.Stream ? key with { Items = WithoutLostEntries(key.Items) } : key;

    private static FileStream Spool(Stream pipe)
    {
        FileStream copy = NamelessFile.CreateStream();
        pipe.CopyTo(copy);
        return copy;
    }

    private Stream Rewind(Stream? copy = null)
    {
        (copy ?? file).Position = 0;
        return FileStart.Read(copy ?? file).Whole;
    }

    private IEnumerable<SourceKey> ReadBackup(FileStream? copy, KeySelection selection)
    {
        using FileStream? owned = copy;
        var keys = new BackupKeys(() => Rewind(copy), clock, CountsDowntime, CheckAge);
        foreach (SourceKey key in keys.Read(selection, name => report.LeaveOutApplication("the backup", name)))
            yield return Comparable(key);

        Indexes = keys.Indexes;
        TakeLibraries(keys.Libraries, selection);
    }

    private void CheckAge(OverdueKeys overdue)
    {
        foreach (string line in overdue.Describe()) report.Tell(line);
        if (overdue.Expired > 0 && Confirm is not null) report.Pause(Confirm);
        report.Count(KeyOutcome.Expired, overdue.Expired);
    }

    private IEnumerable<SourceKey> ReadAppendOnly(FileStream? copy, KeySelection selection)
    {
        using FileStream? owned = copy;
        List<AppendOnlyFile> files = [.. input.All.Select((one, i) => new AppendOnlyFile(one.Name, (i == 0 ? copy : null) ?? one.Content))];
        var keys = new AppendOnlyKeys(files, hasManifest: input.Manifest is not null, report, clock);
        foreach (SourceKey key in keys.ReadAll()) yield return Comparable(key);
        if (keys.HasIndexes) ServerIndexes.WarnOfFile(selection, report);
        TakeLibraries(keys.Libraries, selection);
    }

    /// <summary>Finds damage before any key is written: a further import would skip a wrong key. Returns the file from its start.</summary>
    private Stream CheckRdb()
    {
        if (RdbChecksum.Of(Rewind()) == 0) return Rewind();
        var keys = new RdbKeys(Rewind(), Name);
        _ = keys.ReadAll().LongCount(); // the file may have no checksum, and else this finds the offset
        CheckEnd(keys);
        return Rewind();
    }

    private IEnumerable<SourceKey> ReadRdb(Stream whole, KeySelection selection)
    {
        bool takesAll = selection is { Prefix: [], Database: null };
        var keys = new RdbKeys(whole, Name) { OnKeyCount = takesAll ? count => report.ExpectedKeys += count : null };
        foreach (SourceKey key in keys.ReadAll()) yield return Comparable(key);
        CheckEnd(keys);
        if (keys.Indexes is not null) ServerIndexes.WarnOfFile(selection, report);
        TakeLibraries(keys.Libraries, selection);
    }

    private void TakeLibraries(List<byte[]> libraries, KeySelection selection)
    {
        if (selection.HasFunctions) Libraries = libraries;
        else if (libraries.Count > 0)
            report.Warn("the source's functions are not imported, because --prefix or --db limits the import to some keys");
    }

    private void CheckEnd(RdbKeys keys)
    {
        byte[] rest = keys.ReadRest(EndMarkBytes + 1);
        if (rest.Length is 0 or EndMarkBytes && Array.TrueForAll(rest, static one => char.IsAsciiHexDigit((char)one))) return;
        report.Doubt($"{Name} has more data after the end of the dump, so it may be an append-only file. Import a file written by SAVE");
    }
}
