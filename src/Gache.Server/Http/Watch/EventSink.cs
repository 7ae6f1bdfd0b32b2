using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Gache.Cluster.Watches;
using Gache.Commands.Types;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Replication.History;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Metrics;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Items;

namespace Gache.Server.Http.Watch;

/// <summary>Writes the events of a watch as Server-Sent Events (HTML standard, 9.2).</summary>
/// <remarks>It holds no buffer of its own between two events, because ten thousand watches may be waiting at once.</remarks>
/// <param name="context">The request.</param>
/// <param name="counters">Counts the events.</param>
/// <param name="clients">Knows the slow clients.</param>
/// <param name="read">Reads a large hash or list for the event with a revision; see <see cref="WatchedValues.TakeAsync"/>.</param>
/// <param name="isHidden">Returns true for a key whose changes are left out; null if there is none.</param>
/// <param name="holds">Returns true if the client still has the right to the keys; null if rights never end.</param>
internal sealed class EventSink(
    HttpContext context, WatchCounters counters, SlowClients clients, Func<byte[], ulong, Task<WatchedValues.Content?>> read,
    Predicate<ReadOnlySpan<byte>>? isHidden = null, Func<ValueTask<bool>>? holds = null)
    : IWatchSink
{
    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };
    private static readonly JsonEncodedText KeyName = JsonEncodedText.Encode("key");
    private static readonly JsonEncodedText ValueName = JsonEncodedText.Encode("value");
    private static readonly JsonEncodedText RevisionName = JsonEncodedText.Encode("revision");
    private static readonly JsonEncodedText SlotName = JsonEncodedText.Encode("slot");
    private static readonly JsonEncodedText MoreName = JsonEncodedText.Encode("more");
    private static readonly JsonEncodedText CodeName = JsonEncodedText.Encode("code");
    private static readonly JsonEncodedText DetailName = JsonEncodedText.Encode("detail");

    // Flush after EnoughBytes, and write a value in pieces of PieceBytes. Each byte may become six as text. With an id (24 KiB at most) and a key, that is less than
    // WatchBounds.MaxTextBytes.
    private const int EnoughBytes = 16 * 1024;
    private const int PieceBytes = 1024;

    private readonly PipeWriter writer = context.Response.BodyWriter;
    private readonly Socket? socket = SlowClients.SocketOf(context);
    private WatchedValues.Content? sentContent; // the read value of the event that is being sent

    /// <summary>False if events have no values.</summary>
    public bool WithValues { get; init; } = true;

    /// <summary>True if a hash or a list is sent as items, and not as packed bytes.</summary>
    public bool WithItems { get; init; }

    /// <summary>The database of all keys. Events name them without its prefix.</summary>
    public int Database { get; init; }

    /// <summary>Returns <see cref="Watcher.HasMore"/>.</summary>
    public Func<bool> HasMore { get; init; } = static () => false;

    /// <summary>True if the client has sent an id from which the watch could not resume.</summary>
    public bool HasStaleId { get; init; }

    /// <inheritdoc/>
    public ValueTask<bool> ResetAsync()
    {
        if (HasStaleId) Write("id: \n"u8); // an empty id makes the client forget its last one
        return SendEmptyAsync(cursor: "", "reset"u8);
    }

    /// <inheritdoc/>
    public ValueTask<bool> ReadyAsync(string cursor) => SendEmptyAsync(cursor, "ready"u8);

    /// <inheritdoc/>
    public async ValueTask<bool> SendAsync(WatchBatch batch)
    {
        if (holds is not null && !await holds().ConfigureAwait(false)) return false;
        using var json = new Utf8JsonWriter(writer, Json);
        int told = 0;
        bool isTaken = true;
        while (isTaken && Append(batch, json, out LargeChange? large))
        {
            told++;
            if (large is not null) isTaken = await AppendLargeAsync(batch, json, large).ConfigureAwait(false);
            sentContent = null;

            // Flush between small changes, too: their ids are long if a cluster's slots are scattered.
            if (isTaken) isTaken = await FlushIfEnoughAsync(batch).ConfigureAwait(false);
        }

        counters.Told(told);
        return isTaken && await FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Writes a change, unless it is large, must be read, or has items. Returns false if there is none.</summary>
    private bool Append(WatchBatch batch, Utf8JsonWriter json, out LargeChange? large)
    {
        large = null;
        WatchedChange change;
        string? cursor;
        do
        {
            if (!batch.TryTake(out change, out cursor)) return false;
        }
        while (isHidden?.Invoke(NameOf(change.Key)) is true);

        CollectionSize? size = change.Collection ?? CollectionSize.Of(new PackedValue(change.Value));
        bool showsValue = WithValues && !DocumentRight.Hides(context, size);
        bool hasValue = showsValue && change.Kind == KeyChangeKind.Put && (change.Collection is null || !change.Value.IsEmpty);
        bool isUnread = showsValue && !hasValue && change.Collection is { HasPackedForm: true };
        bool needsPieces = hasValue && (change.Value.Length > PieceBytes || HasItems(size));
        if (isUnread || needsPieces || change.Key.Length > StoreLimits.MaxKeyBytes)
        {
            large = new LargeChange(cursor, change.Kind, change.Key.ToArray(), size, change.Revision, change.Slot, hasValue, isUnread);
            return true;
        }

        AppendBeginning(json, cursor, change.Kind);
        JsonBytes.Write(json, NameOf(change.Key));
        if (size is { IsString: false } collection) JsonSize.Write(json, collection);
        if (hasValue)
        {
            json.WritePropertyName(ValueName);
            JsonBytes.Write(json, change.Value);
        }

        AppendEnd(json, change.Revision, change.Slot, batch.HasMore);
        return true;
    }

    /// <summary>Writes a change in pieces. If the value of a head cannot be read now, the watch ends before this change.</summary>
    private async ValueTask<bool> AppendLargeAsync(WatchBatch batch, Utf8JsonWriter json, LargeChange change)
    {
        using WatchedValues.Content? content = change.IsUnread ? await read(change.Key, change.Revision).ConfigureAwait(false) : null;
        if (change.IsUnread)
        {
            batch.NoteTaken(); // the client was not the slow one
            bool isAllowed = holds is null || await holds().ConfigureAwait(false);
            if (content is null || !isAllowed)
            {
                await CloseAsync(isAllowed ? WatchEnd.Unheard : WatchEnd.AccessChanged, cursor: "", hasMore: true)
                    .ConfigureAwait(false);
                return false;
            }
        }

        sentContent = content;
        ReadOnlyMemory<byte> value = content?.ValueOf(change.Size!.Value.Kind) ?? (change.HasValue ? batch.Value : default);
        AppendBeginning(json, change.Cursor, change.Kind);
        if (!await AppendPiecesAsync(batch, json, change.Key.AsMemory(^NameOf(change.Key).Length..)).ConfigureAwait(false)) return false;
        if (change.Size is { } size && (!size.IsString || (change.IsUnread && value.IsEmpty))) JsonSize.Write(json, size);
        if (HasItems(change.Size) && !value.IsEmpty)
        {
            if (!await AppendItemsAsync(batch, json, DataType.Of(change.Size!.Value.Kind), value).ConfigureAwait(false)) return false;
        }
        else if (change.HasValue || !value.IsEmpty)
        {
            json.WritePropertyName(ValueName);
            if (!await AppendPiecesAsync(batch, json, value).ConfigureAwait(false)) return false;
        }

        AppendEnd(json, change.Revision, change.Slot, batch.HasMore);
        return true;
    }

    private bool HasItems(CollectionSize? size) => WithItems && size is { Kind: ValueKind.Hash or ValueKind.List };

    /// <summary>Writes the items of a <see cref="PackedValue"/> as fast as the client takes them, and as a read of the key does.</summary>
    private async ValueTask<bool> AppendItemsAsync(WatchBatch batch, Utf8JsonWriter json, DataType type, ReadOnlyMemory<byte> packed)
    {
        json.WriteStartArray("items"u8);
        for (ReadOnlyMemory<byte> left = packed[PackedValue.HeadBytes..]; !left.IsEmpty;)
        {
            json.WriteStartObject();
            for (int part = 0; part < type.PartNames.Count; part++)
            {
                ReadOnlyMemory<byte> bytes = left.Slice(PackedValue.ItemHeadBytes, BinaryPrimitives.ReadInt32LittleEndian(left.Span));
                left = left[(PackedValue.ItemHeadBytes + bytes.Length)..];
                json.WritePropertyName(type.PartNames[part]);
                if (!await AppendPiecesAsync(batch, json, bytes).ConfigureAwait(false)) return false;
                json.Flush();
                if (!await FlushIfEnoughAsync(batch).ConfigureAwait(false)) return false;
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        return true;
    }

    private void AppendBeginning(Utf8JsonWriter json, string cursor, KeyChangeKind kind)
    {
        Head(cursor, kind switch { KeyChangeKind.Put => "put"u8, KeyChangeKind.Delete => "delete"u8, _ => "expire"u8 });
        Write("data: "u8);
        json.Reset();
        json.WriteStartObject();
        json.WritePropertyName(KeyName);
    }

    private ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> key) => Database == 0 ? key : Databases.NameOf(key);

    /// <summary>Writes a key or a value as fast as the client takes it. The whole text is never in memory at once.</summary>
    private async ValueTask<bool> AppendPiecesAsync(WatchBatch batch, Utf8JsonWriter json, ReadOnlyMemory<byte> left)
    {
        if (left.Length <= PieceBytes)
        {
            JsonBytes.Write(json, left.Span);
            return true;
        }

        bool isText = Utf8.IsValid(left.Span);
        if (!isText)
        {
            json.WriteStartObject();
            json.WritePropertyName("base64"u8);
        }

        json.Flush(); // before the pipe is flushed: bytes that the writer still holds are not in the pipe
        while (!left.IsEmpty)
        {
            if (!await FlushIfEnoughAsync(batch).ConfigureAwait(false)) return false;
            ReadOnlyMemory<byte> piece = left[..Math.Min(left.Length, PieceBytes)];
            left = left[piece.Length..];
            if (isText) json.WriteStringValueSegment(piece.Span, left.IsEmpty);
            else json.WriteBase64StringSegment(piece.Span, left.IsEmpty);
            json.Flush();
        }

        if (!isText) json.WriteEndObject();
        return true;
    }

    private void AppendEnd(Utf8JsonWriter json, ulong revision, int slot, bool hasMore)
    {
        if (hasMore) json.WriteBoolean(MoreName, true); // not at the end, where shell scripts look for the revision and the slot
        json.WriteNumber(RevisionName, revision);
        json.WriteNumber(SlotName, slot);
        json.WriteEndObject();
        json.Flush();
        Write("\n\n"u8);
    }

    private ValueTask<bool> FlushIfEnoughAsync(WatchBatch batch) => writer.UnflushedBytes < EnoughBytes ? new(true) : FlushAsync(batch);

    private async ValueTask<bool> FlushAsync(WatchBatch batch)
    {
        bool isTaken = await FlushAsync().ConfigureAwait(false);
        batch.NoteTaken();
        return isTaken;
    }

    /// <inheritdoc/>
    public ValueTask<bool> ProgressAsync(string cursor) => SendEmptyAsync(cursor, "progress"u8);

    /// <inheritdoc/>
    public ValueTask CloseAsync(WatchEnd why, string cursor) => CloseAsync(why, cursor, HasMore());

    private async ValueTask CloseAsync(WatchEnd why, string cursor, bool hasMore)
    {
        if (why == WatchEnd.Compacted)
        {
            counters.CutOffOne();
            clients.Report(socket, SlowReason.WatchHistory);
        }

        (string code, string detail) = why switch
        {
            WatchEnd.Compacted => ("watch-compacted",
                "the changes after the last event id are no longer available on any node. Read the keys again, and start a new watch"),
            WatchEnd.AccessChanged => ("access-changed",
                "the permissions of this user have changed, or the login has expired. Reconnect with the last event id in Last-Event-ID. "
                + "If that request is refused, log in again"),
            WatchEnd.Scattered => ("overloaded",
                "the watch was closed: after slot moves, the watched slots are too fragmented to be encoded in an event id. "
                + "Run gache cluster rebalance --tidy, then reconnect with the last event id in Last-Event-ID"),
            WatchEnd.Unheard => ("no-leader",
                "this node is not receiving changes from one of the watched shards. "
                + "Reconnect, preferably to another node, with the last event id in Last-Event-ID"),
            _ => ("shutting-down", "this node is stopping. Reconnect to another node, with the last event id in Last-Event-ID"),
        };
        Head(cursor, "close"u8);
        Write("data: "u8);
        using (var json = new Utf8JsonWriter(writer, Json))
        {
            json.WriteStartObject();
            json.WriteString(CodeName, code);
            json.WriteString(DetailName, detail);
            if (hasMore) json.WriteBoolean(MoreName, true);
            json.WriteEndObject();
        }

        Write("\n\n"u8);
        _ = await FlushAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public TimeSpan? SinceProgress() => TcpState.Of(socket)?.SinceSent;

    /// <inheritdoc/>
    public void Abort()
    {
        counters.CutOffOne();
        clients.Report(socket, SlowReason.MemoryNeeded);
        context.Abort();
    }

    private bool Holds(object resource) => resource == Scarce.Watches || SlowClients.Frees(resource, sentContent?.Share.Budget);

    private void Head(string cursor, ReadOnlySpan<byte> name)
    {
        if (cursor.Length > 0) // without an id the client keeps its last one
        {
            Write("id: "u8);
            Encoding.ASCII.GetBytes(cursor, writer);
            Write("\n"u8);
        }

        Write("event: "u8);
        Write(name);
        Write("\n"u8);
    }

    private ValueTask<bool> SendEmptyAsync(string cursor, ReadOnlySpan<byte> name)
    {
        Head(cursor, name);
        Write(HasMore() ? "data: {\"more\":true}\n\n"u8 : "data: {}\n\n"u8);
        return FlushAsync();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(writer.GetSpan(bytes.Length));
        writer.Advance(bytes.Length);
    }

    private async ValueTask<bool> FlushAsync()
    {
        try
        {
            ValueTask<FlushResult> pending = writer.FlushAsync();
            FlushResult flush = pending.IsCompleted
                ? await pending.ConfigureAwait(false)
                : await clients.WaitAsync(context, pending, Holds).ConfigureAwait(false);
            return flush is { IsCompleted: false, IsCanceled: false };
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            return false; // the client left meanwhile
        }
    }

    /// <summary>A change that waits for the client. Its value is the batch's if it has one, or must be read if it is unread.</summary>
    private sealed record LargeChange(
        string Cursor, KeyChangeKind Kind, byte[] Key, CollectionSize? Size, ulong Revision, int Slot, bool HasValue, bool IsUnread);
}
