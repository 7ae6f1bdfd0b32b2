using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Search;
using Gache.Search.Cursors;
using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Redis.Search;

/// <summary>What a node knows about a cursor that a client has named. The numbers are sent between nodes.</summary>
internal enum CursorAnswer : byte
{
    /// <summary>The node has no such cursor of this user, or another read of it is not confirmed.</summary>
    NotFound = 0,

    /// <summary>The cursor has given its next page, and waits for the confirmation.</summary>
    Page = 1,

    /// <summary>The cursor has ended, with its last page or because it was deleted.</summary>
    Ended = 2,

    /// <summary>The cursor has ended, because its next page does not fit into a message.</summary>
    TooLarge = 3,

    /// <summary>The cursor has given the keys of its next page, and waits for the confirmation.</summary>
    Keys = 4,
}

/// <summary>The login that has opened a cursor. No other one finds it.</summary>
/// <param name="Scope">Its scope.</param>
/// <param name="Name">Its name. That in an application has the id, because a later application may get the same name.</param>
internal readonly record struct CursorOwner(Scope Scope, string Name)
{
    /// <summary>Returns the owner of a client's cursors.</summary>
    public static CursorOwner Of(Grant grant) =>
        new(grant.Scope, grant.Scope.IsApplication ? FormattableString.Invariant($"{grant.Scope.Application} {grant.Name}") : grant.Name);

    /// <summary>Returns true if both have one share of a node's cursors. All users of an application do.</summary>
    public bool SharesWith(CursorOwner other) => Scope.IsApplication ? Scope == other.Scope : this == other;
}

/// <summary>A client's FT.CURSOR, as its node sends it to the cursor's node.</summary>
/// <param name="Id">The cursor.</param>
/// <param name="User">The <see cref="CursorOwner.Name"/> of the client.</param>
/// <param name="Rows">The rows to read: 0 for as many as before, or <see cref="Delete"/>. A confirmation of keys has their number.</param>
/// <param name="IsResp3">True if the client speaks RESP3.</param>
internal readonly record struct CursorRequest(long Id, string User, long Rows, bool IsResp3)
{
    /// <summary>The <see cref="Rows"/> of a deletion.</summary>
    public const long Delete = -1;

    /// <summary>The <see cref="Rows"/> of a confirmation of keys whose rows could not be loaded.</summary>
    public const long Failed = -2;

    /// <summary>Reads the result of <see cref="Encode"/>. Too few bytes name no cursor.</summary>
    public static CursorRequest Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var request = new CursorRequest((long)reader.ReadUInt64(), reader.ReadText(), (long)reader.ReadUInt64(), reader.ReadBoolean());
        return reader.IsValid ? request : new CursorRequest(0, "", 0, false);
    }

    /// <summary>Returns the body of a question.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.WriteUInt64((ulong)Id);
        writer.WriteText(User);
        writer.WriteUInt64((ulong)Rows);
        writer.WriteBoolean(IsResp3);
        return writer.WrittenMemory;
    }
}

/// <summary>Keeps the cursors that clients have opened at this node, and answers the reads of all nodes.</summary>
/// <remarks>
/// A page can be lost on its way to the client's node, or that node can fail to send it. The client's next read would then skip
/// the page unnoticed. So a cursor gives no further page until that node has confirmed that it sends this one.
/// </remarks>
internal sealed class OpenCursors : IDisposable
{
    private const int MaxCursors = 1024;

    /// <summary>An id has 31 bits, as in RediSearch. Its remainder by this number tells which nodes may have the cursor.</summary>
    private const int NodeClasses = 64;

    /// <summary>The time that a node has to load the rows of a page. It does not count as idle time.</summary>
    private static readonly TimeSpan MaxLoadTime = TimeSpan.FromMinutes(5);

    private readonly Lock gate = new();
    private readonly Dictionary<long, Entry> open = [];
    private readonly RedisHost host;
    private readonly ByteBudget memory;

    /// <summary>Creates the table, and lets it answer other nodes.</summary>
    public OpenCursors(RedisHost host)
    {
        this.host = host;
        memory = host.Settings.Memory.Part(MemoryBudgets.SearchCursors);
        TooLarge = $"ERR the rows of a cursor must not exceed {memory.LimitBytes / 2} bytes with this node's memory. "
            + "Load fewer fields, or narrow the query";
        host.AllNodes.ReplyTo(NodeQuestion.UseCursor, body => Use(CursorRequest.Decode(body.Span)));
        host.AllNodes.ReplyTo(NodeQuestion.ConfirmCursor, body => Confirm(CursorRequest.Decode(body.Span)));
    }

    /// <summary>The error of a cursor that this node can never keep.</summary>
    public RespError TooLarge { get; }

    /// <summary>Returns true if the node with this API address can have made an id.</summary>
    public static bool MayHave(string address, long id) => id % NodeClasses == ClassOf(address);

    /// <summary>Writes the first page of a cursor, and keeps the rest. Returns the error, or null.</summary>
    public RespError? Open(RowCursor cursor, CursorOwner user, RespWriter reply)
    {
        Action<IReplyWriter, long> writePage = cursor.TakePage(0);
        long id = 0;
        if (!cursor.IsDone && TryAdd(cursor, user, out id) is { } error) return error;
        writePage(new SearchReply(reply), id);
        return null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (gate) Array.ForEach([.. open.Values], Remove);
    }

    /// <summary>Keeps a cursor, and gives it an id. Returns the error, or null.</summary>
    public RespError? TryAdd(Cursor cursor, CursorOwner user, out long id)
    {
        id = 0;
        if (cursor.Bytes > memory.LimitBytes / 2) return TooLarge;
        lock (gate)
        {
            // A user gets at most half of what the other users leave, so that one user never takes all.
            Entry[] own = [.. open.Values.Where(entry => user.SharesWith(entry.User))];
            long freeBytes = memory.LimitBytes - open.Values.Sum(static entry => entry.Cursor.Bytes) - cursor.Bytes;
            bool isWithinShare = own.Length < MaxCursors - open.Count - 1
                && own.Sum(static entry => entry.Cursor.Bytes) + cursor.Bytes <= freeBytes;
            if (!isWithinShare || !memory.TryTake(cursor.Bytes))
            {
                int ofScope = open.Values.Count(entry => entry.User.Scope == user.Scope);
                return new(ErrorKind.Overloaded, "TRYAGAIN this node has no space for another cursor of this user, "
                    + $"who has {own.Length} of its {ofScope}. Read cursors to their end, or delete them with FT.CURSOR DEL");
            }

            do id = (host.Random.Next(1, int.MaxValue / NodeClasses) * NodeClasses) + ClassOf(host.Settings.AdvertisedApi);
            while (open.ContainsKey(id));
            var entry = new Entry(id, user, cursor);
            entry.Expiry = host.Router.Time.CreateTimer(_ => Expire(entry), null, TimeoutOf(cursor), Timeout.InfiniteTimeSpan);
            open.Add(id, entry);
            return null;
        }
    }

    private static int ClassOf(string address) => Slot.Of(Encoding.UTF8.GetBytes(address)) % NodeClasses;

    private static TimeSpan TimeoutOf(Cursor cursor) => cursor is KeyCursor ? MaxLoadTime : cursor.MaxIdle;

    /// <summary>Returns a <see cref="CursorAnswer"/>. Keys follow it, or the prefixes of the index and the client's reply.</summary>
    private ReadOnlyMemory<byte> Use(CursorRequest request)
    {
        Entry? entry;
        lock (gate)
        {
            if (!open.TryGetValue(request.Id, out entry) || entry.User.Name != request.User) return default;
            if (request.Rows == CursorRequest.Delete)
            {
                Remove(entry);
                return new[] { (byte)CursorAnswer.Ended };
            }

            if (entry.IsUnconfirmed) return default;
            entry.IsUnconfirmed = true; // no other thread reads the cursor from here on
            entry.Expiry!.Change(TimeoutOf(entry.Cursor), Timeout.InfiniteTimeSpan);
        }

        var answer = new ByteWriter();
        if (entry.Cursor is KeyCursor keys)
        {
            answer.WriteByte((byte)CursorAnswer.Keys);
            CursorPages.Write(keys.Peek(request.Rows), answer);
            return answer.WrittenMemory;
        }

        var cursor = (RowCursor)entry.Cursor;
        Action<IReplyWriter, long> writePage = cursor.TakePage(request.Rows);
        answer.WriteByte((byte)(cursor.IsDone ? CursorAnswer.Ended : CursorAnswer.Page));
        answer.WriteUInt32((uint)cursor.Index.Prefixes.Count);
        foreach (byte[] prefix in cursor.Index.Prefixes) answer.WriteBlob(prefix);
        writePage(new SearchReply(new RespWriter(answer) { IsVersion3 = request.IsResp3 }), cursor.IsDone ? 0 : request.Id);
        bool isTooLarge = answer.Length > AllNodes.MaxReplyBytes;
        if (cursor.IsDone || isTooLarge) Expire(entry);
        return isTooLarge ? new[] { (byte)CursorAnswer.TooLarge } : answer.WrittenMemory;
    }

    private ReadOnlyMemory<byte> Confirm(CursorRequest request)
    {
        lock (gate)
        {
            if (open.GetValueOrDefault(request.Id) is not { IsUnconfirmed: true } entry) return default;
            entry.IsUnconfirmed = false;
            if (entry.Cursor is not KeyCursor keys) return default;
            if (request.Rows != CursorRequest.Failed) keys.Skip(request.Rows);
            if (keys.IsDone) Remove(entry);
            else entry.Expiry!.Change(keys.MaxIdle, Timeout.InfiniteTimeSpan);
        }

        return default;
    }

    private void Expire(Entry entry)
    {
        lock (gate) Remove(entry);
    }

    private void Remove(Entry entry)
    {
        if (open.GetValueOrDefault(entry.Id) != entry) return;
        open.Remove(entry.Id);
        entry.Expiry!.Dispose();
        memory.Return(entry.Cursor.Bytes);
    }

    private sealed class Entry(long id, CursorOwner user, Cursor cursor)
    {
        public long Id => id;

        public CursorOwner User => user;

        public Cursor Cursor => cursor;

        public ITimer? Expiry { get; set; }

        public bool IsUnconfirmed { get; set; }
    }
}
