using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Memory;
using Gache.Store.Paging;
using Gache.Store.Time;

namespace Gache.Replication.Reads;

/// <summary>Reads of several keys, which a replica carries out together on one state. Its owner can use it again and again.</summary>
/// <remarks>One object for many keys costs much less than one for each: only one request goes through the replica.</remarks>
public sealed class KeyReads
{
    /// <summary>Once the copies of small values have more bytes than this, the remaining keys are refused (P10).</summary>
    public const int MostCopiedBytes = 16 * 1024 * 1024;

    private const int FreeCopiedBytes = 64 * 1024; // they need no budget
    private const int MostKeptBytes = 16 * 1024;

    private static readonly Refusal TooManyCopies = new(RefusalCode.Overloaded, "too many values are being read at the same time");

    private ReadOnlyMemory<byte>[] keys = [];
    private int[] slots = [];
    private ReadAnswer[] answers = [];
    private byte[] buffer = []; // for small values; large ones are pinned
    private int filled;
    private long copied;

    /// <summary>Creates an empty object.</summary>
    public KeyReads() => Operation = new KeyReadsOperation(this);

    /// <summary>The answer for a key that was not read, because those before it took long to pack or to load (P10). Ask again.</summary>
    public static Refusal PackedEnough { get; } = new(RefusalCode.Overloaded, "too many collections are being read at the same time");

    /// <summary>See <see cref="ReadTerms.MaxPackedBytes"/>.</summary>
    public int MaxPackedBytes { get; init; }

    /// <summary>True if the answers need no <see cref="ReadAnswer.ExpiresInMilliseconds"/>. That saves a clock for each key.</summary>
    public bool OmitsExpiry { get; init; }

    /// <inheritdoc cref="Requests.StoreRequest.IsRetried"/>
    public bool IsRetried { get; init; }

    /// <summary>
    /// Grows with the copies of small values, until <see cref="Begin"/>. If it cannot, the remaining keys are refused (P10). Null needs
    /// no budget.
    /// </summary>
    public BudgetShare? Room { get; set; }

    /// <summary>The most keys whose arrays are kept after <see cref="Clear"/>.</summary>
    public int MostKeptKeys { get; init; } = 64;

    /// <summary>The answer for a JSON document has its text up to this length, whatever <see cref="MaxPackedBytes"/> is.</summary>
    public int MaxDocumentBytes { get; set; }

    /// <summary>The number of keys.</summary>
    public int Count { get; private set; }

    /// <summary>The refusal for the remaining keys once no more values may be copied; null until then.</summary>
    public Refusal? NoRoom { get; private set; }

    /// <summary>The sum of the keys' lengths.</summary>
    internal int KeyBytes { get; private set; }

    /// <summary>The request that goes through the replica.</summary>
    internal KeyReadsOperation Operation { get; }

    /// <summary>The answer for a key, once the replica has answered. Dispose of it when its value is no longer needed.</summary>
    public ref readonly ReadAnswer this[int index] => ref answers[index];

    /// <summary>Returns a key.</summary>
    public ReadOnlyMemory<byte> KeyAt(int index) => keys[index];

    /// <summary>Adds a key.</summary>
    /// <param name="key">1 to <see cref="StoreLimits.MaxLongKeyBytes"/> bytes. Do not change them until the answer is there.</param>
    /// <param name="slot">The key's slot.</param>
    public void Add(ReadOnlyMemory<byte> key, int slot)
    {
        if (Count == keys.Length)
        {
            int length = Math.Max(16, 2 * Count);
            Array.Resize(ref keys, length);
            Array.Resize(ref slots, length);
            Array.Resize(ref answers, length);
        }

        (keys[Count], slots[Count]) = (key, slot);
        KeyBytes += key.Length;
        Count++;
    }

    /// <summary>Sets the answer for a key. Only the shard that carries out the reads calls this.</summary>
    public void Answer(int index, in ReadAnswer answer)
    {
        answers[index] = answer;
        if (!answer.MustDispose) CountCopy(answer.Value.Length);
    }

    /// <summary>Removes all keys. Values that were read stay valid.</summary>
    public void Begin()
    {
        (Room, copied, NoRoom) = (null, 0, null);
        keys.AsSpan(0, Count).Clear();
        answers.AsSpan(0, Count).Clear();
        (Count, KeyBytes) = (0, 0);
    }

    /// <summary>Removes all keys, and ends the use of their values, except for those that must be disposed.</summary>
    public void Clear()
    {
        Begin();
        filled = 0;
        if (buffer.Length > MostKeptBytes) buffer = [];
        if (keys.Length > MostKeptKeys) (keys, slots, answers) = ([], [], []);
    }

    /// <summary>Makes a refusal the answer for all keys.</summary>
    internal void Refuse(Refusal refusal) => answers.AsSpan(0, Count).Fill(new ReadAnswer(refusal));

    /// <summary>Frees the answers, so that the keys can be read again.</summary>
    internal void DropAnswers()
    {
        foreach (ref readonly ReadAnswer answer in answers.AsSpan(0, Count)) answer.Dispose();
        answers.AsSpan(0, Count).Clear();
        (copied, NoRoom) = (0, null);
    }

    /// <summary>Reads the store. Called by the store's owner.</summary>
    /// <param name="store">The store.</param>
    /// <param name="now">Returns the present. Called only if a key expires.</param>
    /// <param name="unapplied">See <see cref="AppliedKeys.Unapplied"/>.</param>
    /// <returns>The number of keys that were read. The others were refused.</returns>
    internal int Serve(KeyValueStore store, Func<Moment> now, UnappliedChanges? unapplied = null)
    {
        int served = 0;
        long lastPacking = store.PackingWork + KeyValueStore.MaxPackingWork;
        for (int i = 0; i < Count; i++)
        {
            if (i % KeyValueStore.MaxExpected == 0 && i + 1 < Count)
            {
                int ahead = Math.Min(KeyValueStore.MaxExpected, Count - i);
                store.Expect(keys.AsSpan(i, ahead), slots.AsSpan(i, ahead));
            }

            unapplied?.Reach(slots[i], slots[i], keys[i].Span);
            Refusal? refusal = !store.IsServed(slots[i]) ? Requests.Refusals.NotServed : NoRoom;
            if (store.PackingWork >= lastPacking) refusal ??= PackedEnough;
            if (refusal is null) Read(store, i, now);
            else Answer(i, new ReadAnswer(refusal));
            if (refusal is null) served++;
        }

        return served;
    }

    /// <summary>After one key has met data on disk, reads that of all keys. Returns the read to wait for.</summary>
    internal PageJob Load(KeyValueStore store, ColdDataException first)
    {
        var loads = new Loads(isGuess: false);
        for (int i = 0; i < Count && !loads.IsCut; i++) store.LoadKey(keys[i].Span, withValue: true, ref loads);
        return loads.Awaited ?? first.Read;
    }

    private void Read(KeyValueStore store, int index, Func<Moment> now)
    {
        if (!store.TryGet(slots[index], keys[index].Span, out ValueRef value))
        {
            answers[index] = new ReadAnswer(isFound: false, revision: 0, default, null);
            return;
        }

        ulong? expiresIn = value.Expires && !OmitsExpiry ? store.RemainingMilliseconds(slots[index], value, now()) : null;
        if (value.IsHead || value.IsLarge)
        {
            AnswerHeadOrLarge(store, index, value, expiresIn);
            return;
        }

        Memory<byte> copy = Copy(value.Bytes);
        answers[index] = new ReadAnswer(true, value.Revision, copy, null, expiresIn);
        CountCopy(copy.Length);
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // each read would clear its variables
    private void AnswerHeadOrLarge(KeyValueStore store, int index, in ValueRef value, ulong? expiresIn)
    {
        if (value.Head is not { } head)
        {
            LargeValue large = value.Pin();
            Answer(index, new ReadAnswer(true, value.Revision, large.Memory, large, expiresIn) { MayLeaveMemory = value.MayLeaveMemory });
        }
        else if (head.Kind == ValueKind.Json && head.Count <= MaxDocumentBytes)
        {
            Answer(index, new ReadAnswer(true, value.Revision, Copy(value.Document), null, expiresIn) { Collection = head.Size });
        }
        else
        {
            byte[]? packed = store.Pack(slots[index], value, MaxPackedBytes);
            bool isOrdinary = head.Size.IsString && packed is not null && !PackedValue.HasMagic(packed);
            CollectionSize? size = isOrdinary ? null : store.SizeOf(slots[index], head);
            Answer(index, new ReadAnswer(true, value.Revision, packed, null, expiresIn) { Collection = size });
        }
    }

    private void CountCopy(int bytes)
    {
        copied += bytes;
        long lacking = Room is null ? 0 : copied - FreeCopiedBytes - Room.Bytes;
        bool hasRoom = lacking <= 0 || Room!.TryGrow(Math.Max(lacking, FreeCopiedBytes));
        if (!hasRoom || copied > MostCopiedBytes) NoRoom = TooManyCopies;
    }

    private Memory<byte> Copy(ReadOnlySpan<byte> value)
    {
        if (buffer.Length - filled < value.Length)
        {
            buffer = new byte[Math.Max(value.Length, Math.Clamp(2 * buffer.Length, 1_024, MostKeptBytes))]; // earlier answers keep the old one
            filled = 0;
        }

        Memory<byte> place = buffer.AsMemory(filled, value.Length);
        value.CopyTo(place.Span);
        filled += value.Length;
        return place;
    }
}
