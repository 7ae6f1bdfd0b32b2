using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Gache.Commands;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Commands;

/// <summary>The last commands of this node as lines of MONITOR. It keeps them only while some node reads them, and never waits.</summary>
/// <remarks>
/// All scopes share one ring, so their number costs no memory (P10). Each line has its application and its length before it.
/// Only the lines of scopes that somebody reads are kept, and a reader gets only those of its own scope (P13).
/// </remarks>
/// <param name="memory">The node's memory for requests.</param>
internal sealed class MonitorFeed(ByteBudget memory)
{
    /// <summary>The feed ends if nobody has read it for this long.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    /// <summary>A line shows at most so many bytes of its command, with their escapes.</summary>
    private const int MaxShownBytes = 16 * 1024;

    private const int HeadBytes = 2 * sizeof(uint);

    private readonly int capacity = (int)Math.Clamp(memory.LimitBytes / 16, 16 * MaxShownBytes, 16 << 20);
    private readonly Lock gate = new();
    private readonly ByteWriter line = new();
    private readonly ConcurrentDictionary<Scope, long> readAt = [];
    private TimeProvider time = null!;
    private byte[]? ring;
    private MonitorPosition end;

    /// <summary>True while commands must be added.</summary>
    public bool IsOn => ring is not null;

    /// <summary>The most bytes of lines that one read returns.</summary>
    public int MaxPageBytes => capacity / 8;

    /// <summary>Returns the time with which a line begins. The order of these texts is that of the times.</summary>
    public static string StampOf(DateTimeOffset now) => string.Create(
        CultureInfo.InvariantCulture, $"+{now.ToUnixTimeSeconds():D10}.{(now.Millisecond * 1_000) + now.Microsecond:D6}");

    /// <summary>Returns true if somebody reads the commands of a database.</summary>
    public bool Shows(int database) => readAt.ContainsKey(Scope.OfDatabase(database));

    /// <summary>Adds a command. The oldest lines are overwritten (P10).</summary>
    /// <param name="database">Its database.</param>
    /// <param name="source">The address of its client, or <c>lua</c>.</param>
    /// <param name="args">The command.</param>
    /// <param name="firstSecret">The index from which its arguments must not be shown.</param>
    public void Add(int database, string source, in RespArgs args, int firstSecret = int.MaxValue)
    {
        if (!Shows(database)) return;
        lock (gate)
        {
            if (ring is null) return;
            line.Clear();
            line.WriteUInt32((uint)Scope.OfDatabase(database).Application);
            line.WriteUInt32(0);
            Write($"{StampOf(time.GetUtcNow())} [{Databases.NumberOf(database)} {source}]");
            int shown = 0;
            for (; shown < args.Count && line.Length < MaxShownBytes; shown++)
                Quote(shown < firstSecret ? args.Span(shown) : "(redacted)"u8);

            if (shown < args.Count) Write($" \"... ({args.Count - shown} more arguments)\"");
            line.WriteBytes("\r\n"u8);
            line.PatchUInt32(sizeof(uint), (uint)(line.Length - HeadBytes));
            int at = (int)(end.Offset % capacity), first = Math.Min(line.Length, capacity - at);
            line.Written[..first].CopyTo(ring.AsSpan(at));
            line.Written[first..].CopyTo(ring);
            end = end with { Offset = end.Offset + line.Length };
        }
    }

    /// <summary>Returns the position after the next lines, and these lines. Returns nothing if they were overwritten.</summary>
    /// <param name="scope">The scope of the reader.</param>
    /// <param name="position">The encoded position of the reader. With one of another run it begins at the end.</param>
    /// <param name="clock">The node's clock.</param>
    public ReadOnlyMemory<byte> Read(Scope scope, ReadOnlySpan<byte> position, TimeProvider clock)
    {
        MonitorPosition from = MonitorPosition.Read(position);
        lock (gate)
        {
            (time, readAt[scope]) = (clock, clock.GetTimestamp());
            if (ring is null) _ = RunAsync();
            if (from.Run != end.Run || (ulong)from.Offset > (ulong)end.Offset) from = end;
            if (end.Offset - from.Offset > capacity) return default;

            var page = new ByteWriter();
            page.WriteBytes(stackalloc byte[MonitorPosition.Bytes]);
            Span<byte> head = stackalloc byte[HeadBytes];
            long offset = from.Offset;
            while (offset < end.Offset)
            {
                Copy(offset, head);
                var reader = new ByteReader(head);
                (bool isOwn, int length) = (reader.ReadUInt32() == scope.Application, (int)reader.ReadUInt32());
                if (length <= 0 || length > end.Offset - offset - HeadBytes) return default; // the position was wrong
                if (isOwn && page.Length + length > MaxPageBytes) break;
                if (isOwn) Copy(offset + HeadBytes, page.GetSpan(length)[..length]);
                page.Advance(isOwn ? length : 0);
                offset += HeadBytes + length;
            }

            Span<byte> next = MemoryMarshal.AsMemory(page.WrittenMemory).Span;
            new MonitorPosition(end.Run, offset).WriteTo(next);
            return page.WrittenMemory;
        }
    }

    private void Copy(long offset, Span<byte> target)
    {
        int at = (int)(offset % capacity), first = Math.Min(target.Length, capacity - at);
        ring.AsSpan(at, first).CopyTo(target);
        ring.AsSpan(0, target.Length - first).CopyTo(target[first..]);
    }

    /// <summary>Turns the feed on, and off again when the leases of all scopes have ended.</summary>
    private async Task RunAsync()
    {
        memory.Take(capacity);
        (ring, end) = (GC.AllocateUninitializedArray<byte>(capacity), new MonitorPosition(time.GetUtcNow().Ticks, 0));
        for (bool isRead = true; isRead;)
        {
            await Task.Delay(Lease / 4, time).ConfigureAwait(false);
            lock (gate)
            {
                foreach ((Scope scope, long at) in readAt)
                    if (time.GetElapsedTime(at) >= Lease) readAt.TryRemove(scope, out _);

                isRead = !readAt.IsEmpty;
                if (!isRead) ring = null;
            }
        }

        memory.Return(capacity);
    }

    private void Write(string text) => Encoding.ASCII.GetBytes(text, line);

    private void Quote(ReadOnlySpan<byte> argument)
    {
        ReadOnlySpan<byte> digits = "0123456789abcdef"u8;
        line.WriteBytes(" \""u8);
        for (; !argument.IsEmpty && line.Length < MaxShownBytes; argument = argument[1..])
        {
            byte next = argument[0];
            if (next is >= (byte)' ' and <= (byte)'~' and not ((byte)'"' or (byte)'\\')) line.WriteByte(next);
            else if ("\"\\\n\r\t\a\b"u8.IndexOf(next) is >= 0 and var known) line.WriteBytes([(byte)'\\', "\"\\nrtab"u8[known]]);
            else line.WriteBytes([(byte)'\\', (byte)'x', digits[next >> 4], digits[next & 15]]);
        }

        if (!argument.IsEmpty) Write($"... ({argument.Length} more bytes)");
        line.WriteByte((byte)'"');
    }
}

/// <summary>The position of a reader in a node's <see cref="MonitorFeed"/>.</summary>
/// <param name="Run">Differs each time that the feed is turned on.</param>
/// <param name="Offset">The bytes of that run before the position.</param>
internal readonly record struct MonitorPosition(long Run, long Offset)
{
    /// <summary>The encoded size.</summary>
    public const int Bytes = 2 * sizeof(long);

    /// <summary>Reads a position. Missing bytes count as zeros.</summary>
    public static MonitorPosition Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return new MonitorPosition((long)reader.ReadUInt64(), (long)reader.ReadUInt64());
    }

    /// <summary>Encodes the position.</summary>
    public void WriteTo(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Run);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], Offset);
    }
}
