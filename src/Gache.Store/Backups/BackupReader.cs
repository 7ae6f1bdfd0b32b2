using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store.Moves;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Store.Backups;

/// <summary>Reads a backup from front to back, and checks all of it on the way.</summary>
/// <remarks>The data counts only when <see cref="BackupFrameKind.End"/> was reached: a backup without its end was cut off.</remarks>
public sealed class BackupReader
{
    private readonly Stream stream;
    private readonly Dictionary<ShardId, SlotSet> owners = [];
    private readonly HiddenKeys hiddenKeys = new();
    private byte[] buffer = new byte[1 << 18]; // many slots: a read for each would cost more than all other work
    private int next; // the bytes from here to `filled` were read ahead
    private int filled;
    private int body; // where the present frame's body begins
    private int bodyLength;
    private uint checksum;
    private long keys;
    private bool hasEnded;

    private BackupReader(Stream stream) => this.stream = stream;

    /// <summary>The cluster that the data is of.</summary>
    public ClusterId Cluster { get; private set; }

    /// <summary>When the backup began.</summary>
    public DateTimeOffset Begun { get; private set; }

    /// <summary>The number of bytes that were read.</summary>
    public long Length { get; private set; }

    /// <summary>The slots that are complete so far.</summary>
    public SlotSet Complete { get; } = new();

    /// <summary>The same slots, in one set for each shard that owned some.</summary>
    public IReadOnlyList<SlotSet> SlotsByOwner => [.. owners.Values.Where(static slots => slots.Count > 0)];

    /// <summary>The number of keys in them.</summary>
    public long Keys => keys;

    /// <summary>The number of those keys that are neither flushed nor gache's own.</summary>
    public long UserKeys => keys - hiddenKeys.CountIn(Complete);

    /// <summary>The number of keys in the present <see cref="Slots"/> that are neither flushed nor gache's own.</summary>
    public long UserKeysOfSlots => Slots.Keys - hiddenKeys.CountIn(Slots.First);

    /// <summary>The slot of the present <see cref="BackupFrameKind.Records"/>.</summary>
    public int Slot { get; private set; }

    /// <summary>True if the slot begins with the present records. Its earlier records do not count.</summary>
    public bool IsFirst { get; private set; }

    /// <summary>The present records. They are valid until the next read.</summary>
    public ReadOnlyMemory<byte> Records => buffer.AsMemory(body + 4, bodyLength - 4);

    /// <summary>The slots of the present <see cref="BackupFrameKind.Slots"/>.</summary>
    public CopiedSlots Slots { get; private set; }

    /// <summary>The slots of the present <see cref="BackupFrameKind.Withdrawal"/>.</summary>
    public (int First, int Last) Withdrawn { get; private set; }

    /// <summary>The settings of the cluster that were read so far.</summary>
    public ClusterSettings Settings { get; private set; } = ClusterSettings.None;

    /// <summary>Returns true if a file begins like a backup. Eight bytes are enough.</summary>
    public static bool Recognizes(ReadOnlySpan<byte> start) => start.StartsWith(BackupFormat.Magic);

    /// <summary>Reads the head of a backup.</summary>
    /// <exception cref="BackupDamagedException">The bytes are no backup, or this version does not know its format.</exception>
    /// <exception cref="IOException">The stream failed.</exception>
    public static async Task<BackupReader> OpenAsync(Stream stream, CancellationToken cancel)
    {
        var reader = new BackupReader(stream);
        reader.ReadHead(await reader.TakeAsync(BackupHead.Bytes, "its head", cancel).ConfigureAwait(false));
        return reader;
    }

    /// <summary>Reads the next frame.</summary>
    /// <exception cref="BackupDamagedException">The backup is damaged or cut off.</exception>
    /// <exception cref="IOException">The stream failed.</exception>
    public async ValueTask<BackupFrameKind> ReadAsync(CancellationToken cancel)
    {
        Invariant.Holds(!hasEnded, "a backup is read beyond its end");
        int head = await TakeAsync(BackupFormat.FrameHeadBytes, "its end", cancel).ConfigureAwait(false);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(buffer.AsSpan(head));
        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(buffer.AsSpan(head + sizeof(uint)));
        if (length is 0 or > BackupFormat.MaxBodyBytes) throw Damaged("a length field is invalid");
        bodyLength = (int)length;
        body = await TakeAsync(bodyLength, "its end", cancel).ConfigureAwait(false);
        checksum = BackupFormat.Checksum(checksum, buffer.AsSpan(body, bodyLength));
        if (checksum != expected) throw Damaged("the bytes do not match their checksum");
        var kind = (BackupFrameKind)buffer[body];
        if (!TryRead(kind)) throw Damaged("a part cannot be read");
        if (kind != BackupFrameKind.End) return kind;
        hasEnded = true;
        if (next < filled || await stream.ReadAsync(buffer.AsMemory(0, 1), cancel).ConfigureAwait(false) != 0)
            throw Damaged("extra data follows the end of the backup");
        return kind;
    }

    /// <summary>Returns true if a key in the present <see cref="Records"/> may be wanted. That is much faster than loading them.</summary>
    /// <param name="isWanted">Gets each key as it is stored.</param>
    public bool MayHaveKey(Func<ReadOnlySpan<byte>, bool> isWanted)
    {
        ArgumentNullException.ThrowIfNull(isWanted);
        ReadOnlySpan<byte> rest = Records.Span;
        while (!rest.IsEmpty)
        {
            if (!MovedRecords.TryTake(ref rest, Slot, out MovedRecord record)) return true; // loading will report it
            if (Trees.IsOfKeys(record.Tree) && isWanted(record.Key)) return true;
        }

        return false;
    }

    /// <summary>Checks that the backup has every slot. The answer of one shard to <c>GET /backup</c> has only its own slots.</summary>
    /// <exception cref="BackupDamagedException">Slots are missing.</exception>
    public void CheckThatAllIsThere()
    {
        if (Complete.Count < Store.Slots.Slot.Count)
            throw new BackupDamagedException($"the backup is incomplete: slots {Complete.Complement()} are missing");
    }

    /// <summary>Returns true if a key of a complete slot is flushed, given its database and its revision.</summary>
    internal bool IsFlushed(int slot, int database, ulong revision) => hiddenKeys.TombstoneOf(slot)?.Hides(database, revision) is true;

    private void ReadHead(int at)
    {
        if (!Recognizes(buffer.AsSpan(at))) throw new BackupDamagedException("it is not a gache backup");
        (uint version, Cluster, Begun, checksum) =
            BackupHead.Read(buffer.AsSpan(at)) ?? throw Damaged("the header does not match its checksum");
        if (version != BackupFormat.Version)
        {
            throw new BackupDamagedException(
                $"the backup has format version {version}, but this version of gache supports only format {BackupFormat.Version}. "
                + "Use the version that wrote the backup, or a newer one");
        }
    }

    private bool TryRead(BackupFrameKind kind)
    {
        var fields = new ByteReader(buffer.AsSpan(body + 1, bodyLength - 1));
        switch (kind)
        {
            case BackupFrameKind.Records:
                (Slot, IsFirst) = (fields.ReadUInt16(), fields.ReadBoolean());
                if (!fields.IsValid || Slot >= Store.Slots.Slot.Count || Complete.Contains(Slot)) return false;
                if (IsFirst) hiddenKeys.Forget(Slot);
                hiddenKeys.Find(Slot, Records.Span);
                return true;
            case BackupFrameKind.Slots:
                Slots = CopiedSlots.ReadFrom(ref fields);
                if (!fields.IsValid || fields.Remaining > 0 || Slots.Last < Slots.First || Slots.Last >= Store.Slots.Slot.Count) return false;
                for (int slot = Slots.First; slot <= Slots.Last; slot++)
                {
                    if (Complete.Contains(slot)) return false; // each slot is there once
                    Complete.Add(slot);
                    if (Slots.Keys == 0) hiddenKeys.Forget(slot); // the records of a copy that broke off do not count
                    else hiddenKeys.Complete(slot);
                }

                if (!owners.TryGetValue(Slots.Shard, out SlotSet? owned)) owners[Slots.Shard] = owned = new SlotSet();
                owned.AddRange(Slots.First, Slots.Last);
                keys += Slots.Keys;
                return true;
            case BackupFrameKind.Withdrawal:
                Withdrawn = (fields.ReadUInt16(), fields.ReadUInt16());
                keys -= (long)fields.ReadUInt64();
                if (!fields.IsValid || fields.Remaining > 0) return false;
                if (Withdrawn.Last < Withdrawn.First || Withdrawn.Last >= Store.Slots.Slot.Count) return false;
                for (int slot = Withdrawn.First; slot <= Withdrawn.Last; slot++)
                {
                    if (!Complete.Contains(slot)) return false;
                    Complete.Remove(slot);
                    foreach (SlotSet ofOwner in owners.Values) ofOwner.Remove(slot);
                }

                return true;
            case BackupFrameKind.Settings when ClusterSettings.ReadFrom(ref fields) is { } settings:
                Settings = Settings.Merge(settings);
                return true;
            case BackupFrameKind.End:
                (uint slots, ulong allKeys, ulong length) = (fields.ReadUInt32(), fields.ReadUInt64(), fields.ReadUInt64());
                return fields.IsValid && fields.Remaining == 0 && slots == Complete.Count && allKeys == (ulong)keys && length == (ulong)Length;
            default:
                return false;
        }
    }

    /// <summary>Takes the next bytes, and reads more from the stream if they are not there yet.</summary>
    /// <returns>Where they begin in the buffer. They stay there until the next call.</returns>
    private ValueTask<int> TakeAsync(int count, string missing, CancellationToken cancel) =>
        filled - next >= count ? new ValueTask<int>(Take(count)) : ReadMoreAsync(count, missing, cancel);

    private int Take(int count)
    {
        next += count;
        Length += count;
        return next - count;
    }

    private async ValueTask<int> ReadMoreAsync(int count, string missing, CancellationToken cancel)
    {
        buffer.AsSpan(next, filled - next).CopyTo(buffer);
        (next, filled) = (0, filled - next);
        while (filled < count)
        {
            // The length may be wrong, so the buffer grows only with the bytes that are really there.
            if (filled == buffer.Length) Array.Resize(ref buffer, Math.Min(count, buffer.Length * 2));
            int read = await stream.ReadAsync(buffer.AsMemory(filled), cancel).ConfigureAwait(false);
            if (read == 0) throw new BackupDamagedException(FormattableString.Invariant($"it is cut off after {Length + filled} bytes: {missing} is missing"));
            filled += read;
        }

        return Take(count);
    }

    private BackupDamagedException Damaged(string what) => new(FormattableString.Invariant($"it is damaged before byte {Length}: {what}"));
}
