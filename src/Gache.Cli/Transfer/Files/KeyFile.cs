using Gache.Cli.Transfer.Model;
using Gache.Rdb;

namespace Gache.Cli.Transfer.Files;

/// <summary>Finds out the format of a file, and reads its keys.</summary>
/// <param name="file">The file or pipe.</param>
/// <param name="report">Gets warnings and bad lines.</param>
internal sealed class KeyFile(Stream file, TransferReport report)
{
    private const string Name = "the RDB file";

    /// <summary><c>redis-cli --rdb -</c> leaves the server's mark of so many hexadecimal digits behind the end.</summary>
    private const int EndMarkBytes = 40;

    /// <summary>The expiry for keys with a lease of etcd, in milliseconds since 1970; null leaves them out.</summary>
    public long? LeaseExpiresAt { get; init; }

    /// <summary>True if the keys are compared with those of a server.</summary>
    public bool IsCompared { get; init; }

    /// <summary>The code of the file's libraries of functions. It is known after the last key.</summary>
    public List<byte[]> Libraries { get; private set; } = [];

    /// <summary>Returns the chosen keys.</summary>
    /// <exception cref="TransferException">The file cannot be read. The enumeration may throw this, too.</exception>
    public IEnumerable<SourceKey> Read(KeySelection selection)
    {
        try
        {
            FileStart start = FileStart.Read(file);
            IEnumerable<SourceKey> keys = RdbReader.Recognizes(start.Head)
                ? ReadRdb(file.CanSeek ? CheckRdb() : start.Whole, selection)
                : new KeyFileReader(TextBytes.Open(start), report, LeaseExpiresAt).ReadAll();
            return keys.Where(selection.Has);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            throw new TransferException($"the input cannot be read: {FileStart.ReasonOf(failure)}");
        }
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
        IsCompared && key.Type == KeyType.Stream ? key with { Items = WithoutLostEntries(key.Items) } : key;

    private Stream Rewind()
    {
        file.Position = 0;
        return FileStart.Read(file).Whole;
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
        if (keys.Notes.GetValueOrDefault("aof-base") == 1) report.Warn("this is the base of an append-only file, without later writes");
        Libraries = keys.Libraries;
    }

    private void CheckEnd(RdbKeys keys)
    {
        byte[] rest = keys.ReadRest(EndMarkBytes + 1);
        if (rest.Length is 0 or EndMarkBytes && Array.TrueForAll(rest, static one => char.IsAsciiHexDigit((char)one))) return;
        report.Doubt($"more follows the end of {Name}, as in an append-only file. Import the file that SAVE writes");
    }
}
