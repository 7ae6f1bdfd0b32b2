using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Gache.Rdb.Reading;

namespace Gache.Rdb;

/// <summary>Reads a file of Redis 2 to 8 or of Valkey from front to back. It holds neither a whole key nor a long string.</summary>
/// <param name="file">The file. It need not seek. The reader may take up to 64 KiB that follow the end, but never waits for them.</param>
public sealed class RdbReader(Stream file)
{
    private const int HeadBytes = 9;
    private const int MaxShownBytes = 200;

    private readonly RdbInput input = new(file);
    private IEnumerator<RdbItem>? unread; // the items of the present key; null after they have thrown

    /// <summary>The number of bytes that were decoded.</summary>
    public long Offset => input.Offset;

    private static ReadOnlySpan<byte> CompressedStart => "VCS\u0001"u8;

    /// <summary>Returns true if a file begins like RDB. Seven bytes are enough.</summary>
    public static bool Recognizes(ReadOnlySpan<byte> start) =>
        start.StartsWith("REDIS0"u8) || start.StartsWith("VALKEY0"u8) || start.StartsWith(CompressedStart);

    /// <summary>Returns the records. Items that nobody reads are passed over. The checksum is compared after the last record.</summary>
    /// <exception cref="RdbException">The file is cut off, damaged, or of a newer version.</exception>
    public IEnumerable<RdbRecord> ReadAll()
    {
        int version = ReadVersion();
        bool isValkey = RdbVersions.IsOfValkey(version);
        var values = new ValueDecoder(input, isValkey);
        (int database, long? expiresAt) = (0, null);
        for (RdbCode code; (code = (RdbCode)input.ReadByte()) != RdbCode.End;)
        {
            if (code < RdbCode.NoEviction)
            {
                byte[] name = input.ReadString();
                RdbValue value = values.Open(code) ?? throw UnknownType(name, code);
                using IEnumerator<RdbItem> items = unread = value.Items.GetEnumerator();
                yield return new RdbKey(database, name, expiresAt, value with { Items = Lend(items) });
                while (MoveNext(items)) continue;
                expiresAt = null;
            }
            else if (code == RdbCode.Database) database = (int)Math.Min(input.ReadCount(), int.MaxValue);
            else if (code == RdbCode.Expiry) expiresAt = input.ReadInt64() is not -1 and long date ? date : null;
            else if (code == RdbCode.ExpiryInSeconds) expiresAt = 1_000L * BinaryPrimitives.ReadInt32LittleEndian(input.Take(sizeof(int)));
            else if (code == RdbCode.Template && !isValkey) values.Hashes.ReadTemplate();
            else if (ReadOther(code, isValkey) is { } record) yield return record;
        }

        // A server that is told to compute no checksum writes 0.
        if (version >= RdbVersions.WithChecksum && input.ReadInt64() != 0 && input.Checksum != 0)
            throw input.Fault("the checksum does not match, so the data before this position is damaged");
    }

    /// <summary>Returns the first bytes behind the file's end. An append-only file has commands there.</summary>
    public byte[] ReadRest(int maxBytes)
    {
        List<byte> rest = [];
        while (rest.Count < maxBytes && input.HasMore()) rest.Add(input.ReadByte());
        return [.. rest];
    }

    private int ReadVersion()
    {
        ReadOnlySpan<byte> head = input.Take(HeadBytes);
        if (head.StartsWith(CompressedStart))
            throw new RdbException(0, "Valkey has compressed the whole file. Run CONFIG SET rdbcompression yes, and save the file again");

        bool isValkey = head[0] == 'V';
        if (!Recognizes(head) || !int.TryParse(head[^3..], NumberStyles.None, CultureInfo.InvariantCulture, out int version))
            throw new RdbException(0, "it is not an RDB file");
        if (isValkey ? RdbVersions.IsOfValkey(version) : version is > 0 and <= RdbVersions.LatestOfRedis) return version;
        throw input.Fault(
            $"the file has RDB version {version}. gache supports versions 1 to {RdbVersions.LatestOfRedis} of Redis, "
            + $"and {RdbVersions.FirstOfValkey} to {RdbVersions.LatestOfValkey} of Valkey");
    }

    private RdbRecord? ReadOther(RdbCode code, bool isValkey)
    {
        switch (code)
        {
            case RdbCode.Library:
                return new RdbLibrary(input.ReadString());
            case RdbCode.Note:
                return new RdbNote(Encoding.Latin1.GetString(input.ReadString()), input.ReadString());
            case RdbCode.TableSizes:
                long keys = input.ReadCount();
                input.ReadNumber(); // those with an expiry
                return new RdbKeyCount(keys);
            case RdbCode.SlotSizes or RdbCode.IdleTime:
                input.SkipNumbers(code == RdbCode.SlotSizes ? 3 : 1);
                return null;
            case RdbCode.Frequency:
                input.ReadByte();
                return null;
            case RdbCode.ModuleState:
                return ModuleState.Read(input);
            case RdbCode.NoEviction when !isValkey:
                return null;
            case RdbCode.Template when isValkey:
                throw input.Fault(
                    "this is Valkey's replication format, with commands between the keys. Use a file written by SAVE or BGSAVE");
            case RdbCode.Attachment when isValkey:
                throw input.Fault(
                    "the file was saved while slots were moving to its server, so those slots are incomplete. Save the file again");
            case RdbCode.Attachment:
                ForeignValues.SkipAttachments(input);
                return null;
            default:
                throw input.Fault($"a record has the unknown type {(int)code}");
        }
    }

    private RdbException UnknownType(byte[] name, RdbCode code) => input.Fault(
        $"the key \"{Encoding.UTF8.GetString(name, 0, Math.Min(name.Length, MaxShownBytes))}\" has the unknown type {(int)code}");

    /// <summary>Returns items in such a way that a caller who stops early does not end their decoder.</summary>
    private IEnumerable<RdbItem> Lend(IEnumerator<RdbItem> items)
    {
        while (MoveNext(items)) yield return items.Current;
    }

    private bool MoveNext(IEnumerator<RdbItem> items)
    {
        if (unread != items) throw new InvalidOperationException("The reader has failed, or has gone on to another key.");
        unread = null;
        bool hasItem = items.MoveNext();
        unread = items;
        return hasItem;
    }
}
