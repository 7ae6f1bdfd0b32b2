using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Gache.Commands.Channels;
using Gache.Commands.Scripts;
using Gache.Commands.Types;
using Gache.Commands.Types.Documents;
using Gache.Json;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands;

/// <summary>Everything that a command's function works with.</summary>
/// <param name="stored">The keys of all databases.</param>
/// <param name="replies">Takes the replies.</param>
public sealed class CommandContext(Keyspace stored, ReplyBuffer replies)
{
    private const int KeptDraftBytes = 16 * 1024;
    private const int MaxPooledBytes = 1024 * 1024;

    /// <summary>The work of passing one item of a hash or a list (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfItem = 24;

    [ThreadStatic]
    private static ByteWriter? draft;

    private readonly RespWriter reply = new(replies);
    private byte[]? pooled;

    /// <summary>The keys of all databases, as the store names them.</summary>
    public Keyspace Stored => stored;

    /// <summary>The keys of the command's database.</summary>
    public DatabaseKeys Keys { get; set; } = new(stored, 0);

    /// <summary>The application of that database, which also has the command's channels; 0 for ordinary users.</summary>
    public int Application => Databases.ApplicationOf(Keys.Database);

    /// <summary>The owner of the command's database.</summary>
    public Scope Scope => Scope.OfDatabase(Keys.Database);

    /// <summary>Takes the reply.</summary>
    public RespWriter Reply => reply;

    /// <summary>The largest value that the command may store, in bytes.</summary>
    public int MaxValueBytes { get; set; } = StoreLimits.MaxValueBytes;

    /// <summary>True if a string that is changed in parts may grow beyond <see cref="MaxValueBytes"/>.</summary>
    public bool AllowsLongStrings { get; init; }

    /// <summary>The keys and channels that the caller may use. The client's node has checked the keys that the command names.</summary>
    public KeyRights Rights { get; set; } = KeyRights.None;

    /// <summary>The script of the command; null if it has none.</summary>
    public Script? Script { get; set; }

    /// <summary>The subscribers at all nodes, as far as this node knows them.</summary>
    public SubscriberCounts Subscribers { get; init; } = SubscriberCounts.None;

    /// <summary>Chooses members for commands such as <c>SPOP</c>.</summary>
    public Random Random { get; init; } = Random.Shared;

    /// <summary>Gets each error of a command that a script has caught, and that its client therefore does not see.</summary>
    public Action<RespError>? OnCaughtError { get; init; }

    /// <summary>Gets each command that a script calls, with its database; null while nobody monitors them.</summary>
    public Action<int, RespArgs>? OnScriptCall { get; init; }

    /// <summary>Takes the work that a search leaves after its first slice; null if nobody would do it.</summary>
    public Indexes.PendingSearch? Search { get; init; }

    /// <summary>Returns the text of INFO for a script of an <see cref="Application"/>.</summary>
    public Func<RespArgs, int, string>? DescribeNode { get; init; }

    /// <summary>The commands that have another name or none; null if all have their own.</summary>
    public RenamedCommands? Renamed { get; init; }

    /// <summary>False while the cluster's setting turns JSON and search off. No command may create a document then.</summary>
    public bool HasJson { get; init; } = true;

    /// <summary>Takes the stored keys that scripts read with commands that only read; null if the client does not track them.</summary>
    public KeyList? ReadByScripts { get; set; }

    /// <summary>The error with which a function has refused the present call; null if none has.</summary>
    public RespError? Refusal { get; set; }

    /// <summary>The kinds of the errors in the reply of the present call; null if all are ordinary.</summary>
    public ReplyKinds? Kinds { get; internal set; }

    /// <summary>Tells whether a client has killed the present call; null if the call cannot be killed.</summary>
    public ScriptKill? Kill { get; set; }

    /// <summary>True if a script of the present call has used a command that a follower cannot run.</summary>
    internal bool NeedsLeader { get; set; }

    /// <summary>The time of the running script in microseconds since 1970; null until it asks for that.</summary>
    internal ulong? ScriptTime { get; set; }

    /// <summary>True while an import replays a command of Redis.</summary>
    internal bool IsReplay { get; set; }

    /// <summary>True if a command has ordered or chosen among equals, so that Redis may have another result.</summary>
    internal bool HasChosenAmongEquals { get; set; }

    /// <summary>Counts the work on JSON against the command's limits.</summary>
    internal JsonBudget Budget => field ??= new CommandBudget(this);

    /// <summary>The buffer behind <see cref="Reply"/>. A script reads the replies of its commands there.</summary>
    internal ReplyBuffer Replies => replies;

    /// <summary>Refuses the call with an error of gache. All its changes are taken back, and a script cannot catch that.</summary>
    /// <returns>False, for functions that tell whether the command goes on.</returns>
    internal bool Refuse(RespError error)
    {
        if (!stored.IsRefused) Refusal = error;
        stored.Refuse(CommandEnd.Failed);
        return false;
    }

    /// <summary>Returns true if the caller may use a key that the client's node has not checked, or all with a prefix (P13).</summary>
    internal bool Allows(KeyAccess access, ReadOnlySpan<byte> name, bool isPrefix = false)
    {
        stored.Spend(2L * Rights.PrefixBytes);
        return Rights.Allows(access, name, isPrefix, stored) && !ReservedKeys.IsReserved(name);
    }

    /// <summary>Returns true if the caller may use a channel (P13).</summary>
    internal bool AllowsChannel(KeyAccess access, ReadOnlySpan<byte> name)
    {
        stored.Spend(2L * Rights.Bytes);
        return Rights.AllowsChannel(access, name, stored) && !ReservedKeys.IsReserved(name);
    }

    /// <summary>Writes an error as the reply.</summary>
    /// <returns>False, for functions that tell whether the command goes on.</returns>
    internal bool Fail(RespError error)
    {
        reply.Error(error);
        return false;
    }

    /// <summary>Returns true if the reply that begins at a position in <see cref="Replies"/> is an error.</summary>
    internal bool IsErrorAt(int position) => position < replies.Length && replies.Written.Span[position] == '-';

    /// <summary>Returns true if there is no error. Otherwise writes it.</summary>
    internal bool Passes(RespError? error) => error is null || Fail(error);

    /// <summary>Returns true if a hash or a list is small enough to stay one packed value.</summary>
    /// <param name="elements">The number of its fields or elements.</param>
    /// <param name="bytes">The length of its packed items.</param>
    internal bool IsSmall(long elements, int bytes) =>
        elements <= PackedValue.MaxSmallElements && PackedValue.HeadBytes + bytes <= Math.Min(PackedValue.MaxSmallBytes, MaxValueBytes);

    /// <summary>Returns true if so many new elements should go into items at once, without a packed draft.</summary>
    internal static bool AreTooManyToPack(int elements) => elements > 2 * PackedValue.MaxSmallElements;

    /// <summary>Returns true if a value of this length may be stored. If not, writes the error.</summary>
    internal bool Fits(int length) => length <= MaxValueBytes || Fail(CommandErrors.ValueTooLarge(MaxValueBytes));

    /// <summary>Returns true if a command may compute a string of this length. If not, writes the error.</summary>
    /// <param name="length">The length.</param>
    /// <param name="isAppended">True for <c>APPEND</c>, which has the error of <see cref="Fits"/>.</param>
    internal bool FitsString(long length, bool isAppended = false)
    {
        const string TooLong = "ERR string exceeds maximum allowed size";
        if (length <= MaxValueBytes) return true;
        if (AllowsLongStrings)
            return length <= StoreLimits.MaxStringBytes || Fail(new(ErrorKind.ValueTooLarge, $"{TooLong} (proto-max-bulk-len)"));

        return Fail(isAppended
            ? CommandErrors.ValueTooLarge(MaxValueBytes)
            : new(ErrorKind.ValueTooLarge, $"{TooLong}: the limit is {MaxValueBytes} bytes (--max-value)"));
    }

    /// <summary>Finds a key for a command on strings. If it holds another type, writes the error and returns false.</summary>
    internal bool TryFindString(ReadOnlyMemory<byte> key, out StoredString found) =>
        StoredString.TryFind(this, key, out found) || Fail(CommandErrors.WrongType);

    /// <summary>Finds a hash or a list in either form. A missing key has an empty packed one. Returns false for another type.</summary>
    internal bool TryFind(ReadOnlyMemory<byte> key, ValueKind kind, out PackedValue packed, out Collection? items)
    {
        Collection? opened = stored.Open(stored.KeyOf(Keys.Database, key), kind, out StoredBytes headless);
        items = opened is { Exists: true } ? opened : null;
        packed = opened is null ? Unpack(headless.Span) : default;
        return opened is not null || packed.Kind == kind || stored.IsRefused;
    }

    /// <summary>Opens a collection that has no packed form. If the key holds another type, writes the error and returns false.</summary>
    internal bool TryOpen(ReadOnlyMemory<byte> key, ValueKind kind, [NotNullWhen(true)] out Collection? collection) =>
        (collection = Keys.Open(key, kind)) is not null || Fail(CommandErrors.WrongType);

    /// <summary>Returns the type of a key's value. A missing key counts as a string.</summary>
    internal ValueKind KindOf(in StoredKey key) => SizeOf(key).Kind;

    /// <summary>Returns the type of a key's value, and the number of its elements if it is no string.</summary>
    internal CollectionSize SizeOf(in StoredKey key)
    {
        if (key.Head is { } head) return head.Size;
        CollectionSize size = key.Bytes.Size(out int checkedItems);
        Keys.Spend((long)checkedItems * WorkOfItem);
        return size;
    }

    /// <summary>Returns true if a string with these bytes would become a hash or a list. Only an old feature level does that.</summary>
    internal bool WouldChangeType(ReadOnlySpan<byte> value) => !stored.HasOpaqueStrings && Unpack(value).Kind != ValueKind.String;

    /// <summary>Opens the value of a key without a head as a hash or a list.</summary>
    internal PackedValue Unpack(ReadOnlySpan<byte> value)
    {
        var items = new PackedValue(value);
        Keys.Spend((long)items.CheckedItems * WorkOfItem);
        return items;
    }

    /// <summary>Returns an empty buffer for a new value.</summary>
    internal static ByteWriter BeginValue()
    {
        (draft ??= new ByteWriter()).Clear();
        return draft;
    }

    /// <summary>Returns undefined bytes for a new string. A new array for each would cause full collections.</summary>
    internal Span<byte> BeginString(int length)
    {
        if (length is <= KeptDraftBytes or > MaxPooledBytes) return BeginValue().GetSpan(length)[..length];
        return (pooled ??= ArrayPool<byte>.Shared.Rent(MaxPooledBytes)).AsSpan(0, length);
    }

    /// <summary>Frees the large buffers of <see cref="BeginValue"/> and <see cref="BeginString"/>. A call's commands share them.</summary>
    internal void EndCall()
    {
        draft?.ClearAndTrim(KeptDraftBytes);
        if (pooled is not null) ArrayPool<byte>.Shared.Return(pooled);
        pooled = null;
    }
}
