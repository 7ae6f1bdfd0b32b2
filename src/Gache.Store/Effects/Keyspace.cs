using System.Runtime.CompilerServices;
using Gache.Store.Items;
using Gache.Store.Scans;
using Gache.Store.Time;

namespace Gache.Store.Effects;

/// <summary>The keys as a command's function sees them. The function is the same wherever it runs.</summary>
/// <remarks>
/// A command may be refused in the middle, for example if it reaches a key of another shard. From then on keys are missing and changes
/// do nothing. The caller drops the command's reply and its changes, so functions need no code for that.
/// Only a <see cref="Rehearsal"/> takes changes. Any other keyspace refuses a command that tries one.
/// </remarks>
public abstract class Keyspace
{
    /// <summary>The present date, in milliseconds since 1970.</summary>
    public abstract ulong Date { get; }

    /// <summary>Why the present command is refused; <see cref="CommandEnd.Done"/> while it is not.</summary>
    public CommandEnd Verdict { get; protected set; }

    /// <summary>True if the present command is refused. A function that loops should stop then.</summary>
    public bool IsRefused => Verdict != CommandEnd.Done;

    /// <summary>True if commands run outside the replica's step, so that only time and memory limit them.</summary>
    public bool IsLong { get; set; }

    /// <summary>True in a long read at a follower. A script is refused there at its first command that needs the leader.</summary>
    public virtual bool IsOfFollower => false;

    /// <summary>True if memory and disk space allow a command to turn a large packed value into items.</summary>
    public virtual bool CanConvert => false;

    /// <summary>False below <see cref="Commands.FeatureGates.OpaqueStrings"/>. Some strings become a hash or a list there.</summary>
    public abstract bool HasOpaqueStrings { get; }

    /// <summary>False below <see cref="Commands.FeatureGates.OwnCode"/>. All scopes share their stored scripts there.</summary>
    public abstract bool HasOwnCode { get; }

    /// <summary>True if a command may store long members of sorted sets with labels.</summary>
    public virtual bool LabelsLongMembers => false;

    /// <summary>The cursors of scripts; null below <see cref="Commands.FeatureGates.PagesInsideSlots"/>.</summary>
    public abstract ScanCursors? ScriptCursors { get; }

    /// <summary>The keyspace notifications that are on. Only a <see cref="Rehearsal"/> has any.</summary>
    public KeyEvents Events { get; protected set; }

    /// <summary>The work that the present command may still do (see <see cref="Spend"/>).</summary>
    public abstract long WorkLeft { get; }

    /// <summary>The only key that the present command uses; empty if it may use several.</summary>
    protected ReadOnlyMemory<byte> OnlyKey { get; private protected set; }

    /// <summary>Does <see cref="Databases.KeyOf"/>. Returns the memory of the only key itself, whose slot is known.</summary>
    public ReadOnlyMemory<byte> KeyOf(int database, ReadOnlyMemory<byte> name) =>
        database != 0 && Databases.IsKeyOf(database, name.Span, OnlyKey.Span) ? OnlyKey : Databases.KeyOf(database, name);

    /// <summary>Refuses the present command. The first reason counts.</summary>
    public void Refuse(CommandEnd why)
    {
        if (Verdict == CommandEnd.Done) Verdict = why;
    }

    /// <summary>Returns the date for a script, in microseconds since 1970 (see <see cref="ScriptClock"/>).</summary>
    public abstract ulong NextMicrosecond();

    /// <summary>Announces the keys that are found next, so that the store waits for memory once for all. This is only a hint.</summary>
    /// <param name="keys">At most <see cref="KeyValueStore.MaxExpected"/> stored keys.</param>
    public abstract void Expect(ReadOnlySpan<ReadOnlyMemory<byte>> keys);

    /// <summary>Returns the present state of a key. Its value is valid until the next change of any key.</summary>
    /// <param name="key">A stored key. Its bytes must not change before the request is answered; the same holds for all methods.</param>
    public abstract StoredKey Find(ReadOnlyMemory<byte> key);

    /// <summary>Returns the version of a key for <see cref="HasChanged"/>. A rehearsal must not ask: its changes have none.</summary>
    public abstract KeyVersion Watch(ReadOnlyMemory<byte> key);

    /// <summary>Returns true if a key has changed since it had a version. A missing key has also changed if it came and went.</summary>
    public abstract bool HasChanged(ReadOnlyMemory<byte> key, KeyVersion version);

    /// <summary>Finds only the value of a key. Commands on many keys would spend much of their time to copy the whole state.</summary>
    /// <param name="key">A stored key.</param>
    /// <param name="value">The <see cref="StoredKey.Value"/>.</param>
    /// <param name="hasHead">True if the key has a <see cref="StoredKey.Head"/>, which only <see cref="Find"/> returns.</param>
    /// <returns>True if the key exists.</returns>
    public abstract bool TryFindValue(ReadOnlyMemory<byte> key, out ReadOnlySpan<byte> value, out bool hasHead);

    /// <summary>Returns the memory of a key and its items, in bytes; null if the key is missing.</summary>
    public abstract long? MemoryOf(ReadOnlyMemory<byte> key);

    /// <summary>Sets a key to a string.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its new value, which is copied. It must not be a part of a value that <see cref="Find"/> returned.</param>
    /// <param name="expiry">When the key expires.</param>
    public virtual void Put(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) => Refuse(CommandEnd.Failed);

    /// <summary>Sets a key to the hash or the list in a <see cref="PackedValue"/>, as <see cref="Put"/> does.</summary>
    public virtual void PutPacked(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) => Refuse(CommandEnd.Failed);

    /// <summary>Sets a string, as <see cref="Put"/> does. If it is large and like the old one, the log gets only the difference.</summary>
    public virtual void Revise(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) => Put(key, value, expiry);

    /// <summary>Overwrites a part of a string without a copy of the rest. The string grows with zeros if it must.</summary>
    /// <returns>False if nothing was changed. The caller must <see cref="Put"/> the whole value then.</returns>
    public virtual bool TryPatch(ReadOnlyMemory<byte> key, int offset, ReadOnlySpan<byte> part) => false;

    /// <summary>Sets a key to a JSON document, as <see cref="Put"/> does. The text must be canonical: no reader checks it.</summary>
    public virtual void PutDocument(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> text, Expiry expiry) => Refuse(CommandEnd.Failed);

    /// <summary>Applies a <see cref="DocumentSplice"/> to the document of a key. The log gets only the changed bytes.</summary>
    public virtual void SpliceDocument(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> splice) => Refuse(CommandEnd.Failed);

    /// <summary>Changes only the expiry of a key. Does nothing if the key is missing.</summary>
    public virtual void SetExpiry(ReadOnlyMemory<byte> key, Expiry expiry) => Refuse(CommandEnd.Failed);

    /// <summary>Removes a key. Returns true if it existed.</summary>
    public virtual bool Remove(ReadOnlyMemory<byte> key)
    {
        Refuse(CommandEnd.Failed);
        return false;
    }

    /// <summary>Gives the content of a key, of any type, to another key or to itself. Does nothing if the source is missing.</summary>
    /// <param name="source">The key that has the content.</param>
    /// <param name="target">The key that gets it, with a new revision.</param>
    /// <param name="expiry">When the target expires.</param>
    /// <param name="removesSource">True to move the content. Within a slot that costs O(1) for a collection.</param>
    public virtual void Copy(ReadOnlyMemory<byte> source, ReadOnlyMemory<byte> target, Expiry expiry, bool removesSource) =>
        Refuse(CommandEnd.Failed);

    /// <summary>Opens the collection of a key. A missing key has an empty one. It is valid until the command ends or scans.</summary>
    /// <returns>Null if the key holds something else, also a <see cref="PackedValue"/>, or if the command is refused.</returns>
    public Collection? Open(ReadOnlyMemory<byte> key, ValueKind kind) => Open(key, kind, out _);

    /// <summary>Does the same, and also gives the value of a key that has no head. So a packed value needs no second search.</summary>
    /// <param name="key">The key.</param>
    /// <param name="kind">The type of the collection.</param>
    /// <param name="headless">That value; else empty. A string may have spare zeros at its end.</param>
    public abstract Collection? Open(ReadOnlyMemory<byte> key, ValueKind kind, out StoredBytes headless);

    /// <summary>Removes a key, and opens an empty collection in its place.</summary>
    /// <returns>Null if the command is refused.</returns>
    public virtual Collection? Create(ReadOnlyMemory<byte> key, ValueKind kind, Expiry expiry)
    {
        Refuse(CommandEnd.Failed);
        return null;
    }

    /// <summary>Returns the quota of an application in bytes; 0 if it has none.</summary>
    public virtual long QuotaOf(int application) => 0;

    /// <summary>Begins a move or a claim of items. No limit refuses its own growth. Dispose the result after it.</summary>
    public virtual MoveScope BeginMove() => default;

    /// <summary>Notes that a move or a claim has found items, so that a little may grow beside it. A rotation does not count.</summary>
    public virtual void NoteMovedItems()
    {
    }

    /// <summary>Lets a long command read these keys from disk ahead of their use, in their order. This is only a hint.</summary>
    public virtual void ReadAhead(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
    }

    /// <summary>Lets the data leave memory that a long command has read from disk. All found bytes become invalid.</summary>
    public virtual void FreeReadData()
    {
    }

    /// <summary>Notes that the present command shortens a list, blocks on one, or reads as a consumer group.</summary>
    public virtual void NotePop()
    {
    }

    /// <summary>Notes that the present command trims so many items off a list or a sorted set. That counts as no removal.</summary>
    public virtual void NoteTrim(long items)
    {
    }

    /// <summary>Notes that the present command removes something, although no key may get shorter. It may use the whole reserve.</summary>
    public virtual void NoteRemoval()
    {
    }

    /// <summary>Publishes a message, after the command's changes of keys. Only a <see cref="Rehearsal"/> can.</summary>
    /// <param name="topic">1 to <see cref="StoreLimits.MaxTopicBytes"/> bytes.</param>
    /// <param name="message">The message, which is copied.</param>
    public virtual void Publish(ReadOnlySpan<byte> topic, ReadOnlySpan<byte> message) => Refuse(CommandEnd.Failed);

    /// <summary>Publishes a keyspace notification if its class is on. Call this after the change; found values become invalid.</summary>
    /// <remarks>
    /// It adds <c>new</c> before the event if the key was missing, and <c>del</c> after an event that has emptied a collection.
    /// It leaves out a <c>del</c> of a key that was missing already.
    /// </remarks>
    /// <param name="kind">The class of the event.</param>
    /// <param name="name">Its name in Redis, such as <c>hset</c>.</param>
    /// <param name="key">The key.</param>
    public virtual void Notify(KeyEvents kind, ReadOnlySpan<byte> name, ReadOnlyMemory<byte> key)
    {
    }

    /// <summary>Lists keys. Some may have expired: <see cref="Find"/> decides.</summary>
    /// <returns>A page; null if the command is refused.</returns>
    public abstract ScanPage? Scan(ScanQuery query);

    /// <summary>Counts the keys of a database in constant time. Expired keys count until they are deleted.</summary>
    /// <remarks>The command is refused unless the store serves all slots.</remarks>
    public abstract long CountKeys(int database);

    /// <summary>Allocates an array whose length the client or the data decides. It is empty if the command is refused.</summary>
    public T[] NewArray<T>(long length)
    {
        if (length > Array.MaxLength) Refuse(CommandEnd.TooMuchMemory);
        long bytes = length * Unsafe.SizeOf<T>();
        return IsRefused || (bytes >= 1 << 20 && !MayAllocate(bytes)) ? [] : new T[length];
    }

    /// <summary>Counts work that the function does beside these calls, such as a search in a value.</summary>
    /// <param name="bytes">The work, as the number of bytes that could be copied in the same time.</param>
    public abstract void Spend(long bytes);

    /// <summary>Asks for megabytes of memory in one piece. Smaller pieces need no call: <see cref="Spend"/> measures them.</summary>
    /// <returns>False if the command is refused.</returns>
    public abstract bool MayAllocate(long bytes);
}

/// <summary>The state of a key. The default is a key that does not exist.</summary>
public readonly ref struct StoredKey
{
    private readonly AppliedKeys? keys;
    private readonly int slot;
    private readonly bool hasHead, isDocument;
    private readonly StoredBytes content; // the value or the document. A larger struct would be copied by a call
    private readonly CollectionHead head;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal StoredKey(AppliedKeys keys, int slot, KeyVersion version, StoredBytes value)
    {
        (this.keys, this.slot, Version) = (keys, slot, version);
        content = value;
    }

    internal StoredKey(AppliedKeys keys, int slot, KeyVersion version, StoredBytes value, CollectionHead head, ReadOnlySpan<byte> document)
        : this(keys, slot, version, document.IsEmpty ? value : new(document)) =>
        (this.head, hasHead, isDocument) = (head, true, !document.IsEmpty);

    /// <summary>True if the key exists.</summary>
    public bool Exists => Version.Revision != 0;

    /// <summary>The version of the key.</summary>
    public KeyVersion Version { get; }

    /// <summary>The value; empty if the key does not exist, or has items or a document. A cold one is read from disk.</summary>
    public ReadOnlySpan<byte> Value => Bytes.Span;

    /// <summary>The same bytes, without a read from disk.</summary>
    public StoredBytes Bytes => isDocument ? default : content;

    /// <summary>The head of the key's collection; null if it has an ordinary value.</summary>
    public CollectionHead? Head => hasHead ? head : null;

    /// <summary>The canonical text of a JSON document; empty if the key holds none.</summary>
    public ReadOnlySpan<byte> Document => isDocument ? content.Span : default;

    /// <summary>The milliseconds until the key expires; null if it never does.</summary>
    public ulong? ExpiresIn => Version.Due == 0 ? null : keys!.TimeLeft(slot, Version.Due);

    /// <summary>The key's date or its time to live, as <see cref="Keyspace.Put"/> takes it for another key.</summary>
    public Expiry Expiry => ExpiresIn is { } left ? Expiry.Of(Version.Due, left) : Expiry.Never;

    /// <summary>Returns the state of an ordinary value with only its first bytes.</summary>
    internal StoredKey Shortened(int length) => new(keys!, slot, Version, new(Value[..length]));
}

/// <summary>Distinguishes the states of a key. The default is that of a key that does not exist.</summary>
/// <param name="Revision">The key's revision.</param>
/// <param name="Due">Its expiry time as the store holds it, because a change of the expiry takes no revision.</param>
public readonly record struct KeyVersion(ulong Revision, ulong Due)
{
    /// <summary>The revision of a change that is not applied yet. No key has it.</summary>
    public const ulong Pending = ulong.MaxValue;

    /// <summary>A revision of the shard at which the key was missing; null if it existed, or if that revision is not known.</summary>
    public ulong? MissingAt => Revision == 0 && Due != 0 ? Due - 1 : null;

    /// <summary>Returns the version of a key that is missing at a revision of its shard.</summary>
    internal static KeyVersion Missing(ulong revision) => new(0, revision + 1);

    /// <summary>Returns the version of a hash after fields have expired. Only their deletion takes a revision.</summary>
    /// <remarks>The factor is odd and large, so each number gives another version, far from the revisions that follow.</remarks>
    internal KeyVersion After(long expiredFields) => this with { Revision = Revision ^ ((ulong)expiredFields * 0x9E37_79B9_7F4A_7C15) };
}

/// <summary>Says when a key expires. The default is never.</summary>
/// <param name="Kind">The kind of the expiry.</param>
/// <param name="Milliseconds">The time to live, or the date since 1970. It is below 2^63.</param>
public readonly record struct Expiry(ExpiryKind Kind, ulong Milliseconds = 0)
{
    /// <summary>The key never expires.</summary>
    public static Expiry Never => default;

    /// <summary>The key keeps the expiry that it has.</summary>
    public static Expiry Keep => new(ExpiryKind.Keep);

    /// <summary>True if a time to live stands still during downtime, as those of the HTTP key API do.</summary>
    public bool Pauses { get; init; }

    /// <summary>Returns a record's expiry time as a date, or as a time to live of the same kind with the milliseconds left.</summary>
    internal static Expiry Of(ulong due, ulong left) => Dates.Is(due)
        ? new Expiry(ExpiryKind.AtDate, Dates.DecodeGiven(due))
        : new Expiry(ExpiryKind.After, Math.Max(1, left)) { Pauses = DueKinds.Of(due) == DueKind.Pausing };

    /// <summary>Returns the milliseconds from a date until this expiry: 0 if it has passed, null if it names no time.</summary>
    public ulong? RemainingAt(ulong date) => Kind switch
    {
        ExpiryKind.After => Milliseconds,
        ExpiryKind.AtDate => Milliseconds - Math.Min(date, Milliseconds),
        _ => null,
    };
}

/// <summary>The kinds of <see cref="Expiry"/>.</summary>
public enum ExpiryKind
{
    /// <summary>The key never expires.</summary>
    Never,

    /// <summary>The key keeps the expiry that it has.</summary>
    Keep,

    /// <summary>The key expires after a time to live.</summary>
    After,

    /// <summary>The key expires at a date, by the leader's clock.</summary>
    AtDate,
}
