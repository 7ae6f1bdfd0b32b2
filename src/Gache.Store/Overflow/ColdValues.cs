using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Eviction;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Overflow;

/// <summary>Lets the bytes of large values leave memory, because the replica's log or snapshot has them. See DESIGN.md.</summary>
/// <remarks>Nothing here is replicated state. Only the thread that owns the store may use it, unless a member says otherwise.</remarks>
public sealed unsafe class ColdValues
{
    /// <summary>After a snapshot, one call checks so many values that had no place: about half a millisecond.</summary>
    private const int MaxCheckedPlaces = 8_192;

    private readonly NativeLedger ledger;
    private readonly StubList[] lists = new StubList[(int)StubState.ColdUnlisted + 1];
    private readonly StubFiles files = new();
    private readonly ReadAhead ahead;
    private readonly XxHash128 hash = new();
    private long[]? listedBytesOfSlots;
    private GCHandle<ColdValues> handle; // allocated while there are stubs
    private long stubs;
    private long uncheckedPlaces;
    private (long Present, long OfPending, long Sorted) listVersion; // the last one is that of the last durable snapshot
    private (ReadOnlyMemory<byte> Bytes, long Offset) source;
    private ValueSpool? spool;
    private volatile ColdValueException? failure;

    internal ColdValues(NativeLedger ledger) => (this.ledger, ahead) = (ledger, new ReadAhead(this, ledger));

    /// <summary>True if new large values get a place in a file. Otherwise this object costs nothing.</summary>
    public bool IsOn { get; private set; }

    /// <summary>The keys whose large values do not count against the store's limit; null for none.</summary>
    public CacheKeys? Keys => Listed.Keys;

    /// <summary>This replica's limit of the store, in bytes. Values leave memory before the store reaches it.</summary>
    public long LimitBytes { get; set; } = 256 << 20;

    /// <summary>The most memory for the values of listed keys, in bytes, however much is free.</summary>
    public long MaxCachedBytes { get; set; } = long.MaxValue;

    /// <summary>The memory that the large values of listed keys take, or would take, in bytes.</summary>
    public long ListedBytes => CachedBytes + this[StubState.Cold].Bytes;

    /// <summary>The memory that the values would take that are only on disk, in bytes.</summary>
    public long Bytes => this[StubState.Cold].Bytes + this[StubState.ColdUnlisted].Bytes;

    /// <summary>The number of values that the store's owner has waited for.</summary>
    public long BlockingReads { get; private set; }

    /// <summary>The length of those values, in bytes.</summary>
    public long BlockingBytes { get; private set; }

    /// <summary>The time of those reads. It stays zero without a <see cref="Time"/>.</summary>
    public TimeSpan BlockingTime { get; private set; }

    /// <summary>The clock for <see cref="BlockingTime"/>.</summary>
    public TimeProvider? Time { get; set; }

    /// <summary>Runs work that waits for the disk on another thread. If it is null, nothing is read ahead.</summary>
    public Action<Action>? Background
    {
        get => files.Background;
        set => files.Background = value;
    }

    /// <summary>True until the values of <see cref="KeyValueStore.BeginLoad"/> are read.</summary>
    public bool IsLoading => ahead.IsAwaited;

    /// <summary>Is called on the other thread when <see cref="IsLoading"/> may have ended.</summary>
    public Action? Loaded { get; set; }

    /// <summary>True if a snapshot must sort the existing values by a new list, or show that all can be read again.</summary>
    public bool WantsSnapshot => listVersion.Sorted != listVersion.Present || Failure is not null;

    /// <summary>The last value that could not be read; null if a snapshot has read all values since. Any thread may use it.</summary>
    public ColdValueException? Failure
    {
        get => failure;
        internal set => failure = value;
    }

    /// <summary>The file of the last <see cref="Locate"/>, while it is still open; else null.</summary>
    public ValueFile? LastFile { get; private set; }

    /// <summary>The difference between the memory that no replica can free, and the memory that is in use.</summary>
    internal long UncachedBytes { get; private set; }

    /// <summary>The most memory for values that were just written or read, in bytes.</summary>
    internal long RecentBytesMax { get; private set; }

    internal ListedRecords Listed { get; } = new();

    private long CachedBytes => this[StubState.Recent].Bytes + this[StubState.Kept].Bytes;

    private ref StubList this[StubState state] => ref lists[(int)state];

    /// <summary>Says where the command is that the store applies next. Its values get their places from that.</summary>
    /// <param name="command">The command.</param>
    /// <param name="file">The file that has it, durably. This takes over a new file's first reference.</param>
    /// <param name="offset">The offset of its first byte.</param>
    public void Locate(ReadOnlyMemory<byte> command, ValueFile file, long offset)
    {
        if (file != LastFile) LastFile?.Release(Background);
        (LastFile, source) = (file, (command, offset));
    }

    /// <summary>Lets all large values that come from now on leave memory. It is for the store of a tool, which has no files.</summary>
    /// <param name="scratch">Takes each value that leaves memory. The caller releases it after it has disposed the store.</param>
    /// <param name="memoryBytes">The memory for such values.</param>
    public void SpillTo(ValueSpool scratch, long memoryBytes) => (spool, MaxCachedBytes, IsOn) = (scratch, memoryBytes, true);

    /// <summary>Returns the part of <see cref="ListedBytes"/> in a slot.</summary>
    public long ListedBytesOf(int slot) => listedBytesOfSlots?[slot] ?? 0;

    /// <summary>Returns true if the large values of a key may leave memory. The log must then have each of them whole.</summary>
    internal bool MayHold(ReadOnlySpan<byte> key) => Keys?.Contains(key) is true;

    /// <summary>Returns the bytes of a listed value with this length that may leave memory: all or none.</summary>
    internal static int BytesThatMayLeave(int length) => length > BlockRecord.InlineBytesMax ? length : 0;

    /// <summary>Takes the list that is in force. Stubs that exist keep this object on.</summary>
    internal void Follow(bool isOn, CacheKeys? keys)
    {
        IsOn = isOn || stubs > 0 || spool is not null;
        if (keys?.ToString() == Keys?.ToString()) return;
        Listed.Keys = keys;
        if (ledger.ValueBytes > 0) listVersion.Present++;
    }

    /// <summary>Returns the place of bytes that are a part of the present command; null for any others.</summary>
    internal ValuePlace? PlaceOf(ReadOnlySpan<byte> bytes) =>
        source.Bytes.Span.Overlaps(bytes, out int start) ? new ValuePlace(LastFile!, source.Offset + start) : null;

    /// <summary>Returns a stub for a sealed value that is no head, or that value if it stays in memory. It takes the reference.</summary>
    internal LargeBytes Wrap(LargeBytes body, ValuePlace? place)
    {
        bool isOfUser = Trees.IsOfItems(body.Tree) || (Trees.IsOfKeys(body.Tree) && Databases.Of(body.Key) != Databases.None);
        if (!IsOn || !isOfUser || BytesThatMayLeave(body.Length) == 0) return body;
        if (stubs++ == 0) handle = new GCHandle<ColdValues>(this);
        LargeBytes value = body.AllocateStub(ledger);
        ValueStub* stub = value.Stub;
        (stub->Owner, stub->Body) = (handle, body.Address);
        if (Trees.IsOfItems(body.Tree)) stub->Start = BinaryPrimitives.ReadInt32LittleEndian(body.Bytes);
        else if (Items.CollectionSize.Of(new PackedValue(body.Bytes)) is { } size)
            (stub->Kind, stub->Count) = (size.Kind, (int)size.Count);

        if (place is { } known) files.Place(stub, known);
        ahead.Add(stub);
        Enter(stub, StubState.New);
        return value;
    }

    /// <summary>Lets a value count as the one that was written last, if it has a stub.</summary>
    internal void MoveToEnd(LargeBytes value)
    {
        if (!value.IsStub) return;
        ahead.Remove(value.Stub);
        ahead.Add(value.Stub);
    }

    /// <summary>Frees a stub that has no references any more.</summary>
    internal void Free(LargeBytes value)
    {
        ValueStub* stub = value.Stub;
        Leave(stub);
        ahead.Remove(stub);
        files.Remove(stub);
        if (stub->Body != 0) new LargeBytes(stub->Body).Release(ledger);
        if (--stubs == 0) handle.Dispose();
    }

    /// <summary>Returns the value with the bytes of a stub. If that is cold, this waits for the disk.</summary>
    /// <exception cref="ColdValueException">The value cannot be read.</exception>
    internal LargeBytes Load(ValueStub* stub)
    {
        if (stub->Body == 0) ahead.TakeLoaded();
        if (stub->Body == 0) Install(stub, Read(ValueStub.ValueOf(stub)));
        ahead.Follow(stub);
        return new LargeBytes(stub->Body);
    }

    /// <summary>Begins to load cold values on the other thread. Returns false if it loads none.</summary>
    internal bool BeginLoad(List<LargeBytes> values) => ahead.Load(values, isAwaited: true);

    /// <summary>Gives a cold stub its bytes, with the caller's reference.</summary>
    internal void Install(ValueStub* stub, LargeBytes body)
    {
        stub->Body = body.Address;
        Move(stub, stub->IsListed ? StubState.Recent : StubState.Unlisted);
    }

    /// <summary>Describes a cold value for a thread that reads it.</summary>
    internal ColdValue Describe(LargeBytes value) =>
        new(this, files.PlaceOf(value.Stub)!.Value, value.Length, value.Checksum, value.Tree, value.Key.ToArray());

    /// <summary>Begins a snapshot that gives each value a new place once its file is complete; null for one that gives none.</summary>
    internal void BeginSnapshot(ValueFile? file)
    {
        FollowSnapshot();
        files.BeginSnapshot(file);
        listVersion.OfPending = listVersion.Present;
    }

    /// <summary>Notes a record that the snapshot writes. A present one is sorted by the present list, and may get a stub.</summary>
    /// <param name="tree">Its tree. The heads of all slots come before the items.</param>
    /// <param name="record">The record.</param>
    /// <param name="isPresent">False for an old record that only the snapshot has.</param>
    /// <param name="offset">The place of its value in the snapshot.</param>
    internal void Capture(int tree, BlockRecord record, bool isPresent, long offset)
    {
        if (!files.HasPending) return;
        if (isPresent) Listed.Note(tree, record, exists: true);
        if (!record.IsLarge || record.IsHead) return;
        if (isPresent && !record.Large.IsStub) record.Large = Wrap(record.Large, place: null);
        if (!record.Large.IsStub) return;
        ValueStub* stub = record.Large.Stub;
        files.PlaceNext(stub, offset);
        bool hasPlace = stub->State is not (StubState.New or StubState.Unplaced);
        if (isPresent && hasPlace && stub->IsListed != Listed.Contains(tree, record.Key)) Sort(stub);
    }

    /// <summary>Sorts the new values by the list. Call this when the heads of their collections are written.</summary>
    internal void Settle()
    {
        source = default;
        FollowSnapshot();
        ahead.TakeLoaded();
        while (this[StubState.New].Count > 0) Sort(this[StubState.New].Oldest);
        long count = Math.Min(Math.Min(uncheckedPlaces, this[StubState.Unplaced].Count), MaxCheckedPlaces);
        uncheckedPlaces = count < MaxCheckedPlaces ? 0 : uncheckedPlaces - count;
        while (count-- > 0) Sort(this[StubState.Unplaced].Oldest);
    }

    /// <summary>Drops bytes from memory. No code may hold a span of a value.</summary>
    /// <param name="neededBytes">The memory of the store without the values of listed keys.</param>
    internal void Trim(long neededBytes)
    {
        // The last quarter of the limit stays free for the change history and for the next writes.
        long freeBytes = spool is not null ? MaxCachedBytes : Math.Max(LimitBytes / 32, (LimitBytes / 4 * 3) - neededBytes);
        long budget = Math.Min(freeBytes, MaxCachedBytes);
        RecentBytesMax = budget / 4;

        // The newest values stay, and so do those that came before memory was short. These are the two ends of a queue.
        ref StubList recent = ref this[StubState.Recent];
        while (recent.Bytes > RecentBytesMax) Move(recent.Oldest, StubState.Kept);
        while (CachedBytes > budget) Drop(this[StubState.Kept].Newest, StubState.Cold);

        // The leader admits no write that leads here. But the list may have become shorter, or this replica's limit may be lower.
        ref StubList unlisted = ref this[StubState.Unlisted];
        while (unlisted.Count > 0 && neededBytes - UncachedBytes - LimitBytes > LimitBytes / 8)
            Drop(unlisted.Oldest, StubState.ColdUnlisted);
    }

    /// <summary>Lets go of all files and stubs while the table frees its records. The other thread may have ended by then.</summary>
    internal void Clear(Action freeRecords)
    {
        (Action<Action>? background, Background) = (Background, null);
        ahead.Clear();
        freeRecords();
        files.BeginSnapshot(null);
        LastFile?.Release();
        (LastFile, source, Listed.Keys, listVersion, Failure, Background) = (null, default, null, default, null, background);
    }

    private void FollowSnapshot()
    {
        if (!files.TryEndSnapshot()) return;
        LastFile?.Release(Background); // the snapshot may be the end of that segment
        (LastFile, Failure, listVersion.Sorted) = (null, null, listVersion.OfPending);
        uncheckedPlaces = this[StubState.Unplaced].Count;
    }

    private LargeBytes Read(LargeBytes value)
    {
        long began = Time?.GetTimestamp() ?? 0;
        LargeBytes body = value.AllocateBody(ledger);
        try
        {
            Describe(value).Read(skipped: 0, body.Bytes, hash);
            return body;
        }
        catch (ColdValueException)
        {
            body.Release(ledger);
            throw;
        }
        finally
        {
            (BlockingReads, BlockingBytes) = (BlockingReads + 1, BlockingBytes + value.Length);
            BlockingTime += Time?.GetElapsedTime(began) ?? default;
        }
    }

    private void Sort(ValueStub* stub)
    {
        LargeBytes value = ValueStub.ValueOf(stub);
        bool isListed = spool is not null || Listed.Contains(value.Tree, value.Key);
        StubState state = spool is null && files.PlaceOf(stub) is null ? StubState.Unplaced
            : stub->Body != 0 ? (isListed ? StubState.Recent : StubState.Unlisted)
            : isListed ? StubState.Cold : StubState.ColdUnlisted;
        Move(stub, state);
    }

    private void Drop(ValueStub* stub, StubState state)
    {
        var body = new LargeBytes(stub->Body);
        if (spool is not null && files.PlaceOf(stub) is null)
        {
            if (spool.TryAppend(body.Bytes) is not { } offset)
            {
                Move(stub, StubState.Unplaced);
                return;
            }

            files.Place(stub, new ValuePlace(spool, offset));
        }

        Invariant.Holds(files.PlaceOf(stub) is not null, "a value would leave memory that no file has");
        stub->Body = 0;
        body.Release(ledger);
        Move(stub, state);
    }

    private void Move(ValueStub* stub, StubState state)
    {
        Leave(stub);
        Enter(stub, state);
    }

    private void Enter(ValueStub* stub, StubState state)
    {
        stub->State = state;
        this[state].Add(stub, ValueStub.ValueOf(stub).Size);
        Count(stub, sign: 1);
    }

    private void Leave(ValueStub* stub)
    {
        this[stub->State].Remove(stub, ValueStub.ValueOf(stub).Size);
        Count(stub, sign: -1);
    }

    private void Count(ValueStub* stub, int sign)
    {
        LargeBytes value = ValueStub.ValueOf(stub);
        if (stub->IsListed) (listedBytesOfSlots ??= new long[Slot.Count])[value.Tree % Slot.Count] += sign * value.Length;
        UncachedBytes = this[StubState.ColdUnlisted].Bytes - CachedBytes;
    }
}
