using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Primitives;

namespace Gache.Node.Commands;

/// <summary>The last commands of this node as lines of MONITOR. It keeps them only while some node reads them, and never waits.</summary>
/// <param name="memory">The node's memory for requests.</param>
internal sealed class MonitorFeed(ByteBudget memory)
{
    /// <summary>The feed ends if nobody has read it for this long.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    /// <summary>A line shows at most so many bytes of its command, with their escapes.</summary>
    private const int MaxShownBytes = 16 * 1024;

    private readonly int capacity = (int)Math.Clamp(memory.LimitBytes / 16, 16 * MaxShownBytes, 16 << 20);
    private readonly Lock gate = new();
    private readonly ByteWriter line = new();
    private TimeProvider time = null!;
    private byte[]? ring;
    private MonitorPosition end;
    private long readAt;

    /// <summary>True while commands must be added.</summary>
    public bool IsOn => ring is not null;

    /// <summary>The most bytes of lines that one read returns.</summary>
    public int MaxPageBytes => capacity / 8;

    /// <summary>Returns the time with which a line begins. The order of these texts is that of the times.</summary>
    public static string StampOf(DateTimeOffset now) => string.Create(
        CultureInfo.InvariantCulture, $"+{now.ToUnixTimeSeconds():D10}.{(now.Millisecond * 1_000) + now.Microsecond:D6}");

    /// <summary>Adds a command. The oldest lines are overwritten (P10).</summary>
    /// <param name="database">Its database.</param>
    /// <param name="source">The address of its client, or <c>lua</c>.</param>
    /// <param name="args">The command.</param>
    /// <param name="firstSecret">The index from which its arguments must not be shown.</param>
    public void Add(int database, string source, in RespArgs args, int firstSecret = int.MaxValue)
    {
        if (Store.Databases.ApplicationOf(database) != 0) return; // only other users may monitor (P13)
        lock (gate)
        {
            if (ring is null) return;
            line.Clear();
            Write($"{StampOf(time.GetUtcNow())} [{database} {source}]");
            int shown = 0;
            for (; shown < args.Count && line.Length < MaxShownBytes; shown++)
                Quote(shown < firstSecret ? args.Span(shown) : "(redacted)"u8);

            if (shown < args.Count) Write($" \"... ({args.Count - shown} more arguments)\"");
            line.WriteBytes("\r\n"u8);
            int at = (int)(end.Offset % capacity), first = Math.Min(line.Length, capacity - at);
            line.Written[..first].CopyTo(ring.AsSpan(at));
            line.Written[first..].CopyTo(ring);
            end = end with { Offset = end.Offset + line.Length };
        }
    }

    /// <summary>Returns the position after the next lines, and these lines. Returns nothing if they were overwritten.</summary>
    /// <param name="position">The encoded position of the reader. With one of another run it begins at the end.</param>
    /// <param name="clock">The node's clock.</param>
    public ReadOnlyMemory<byte> Read(ReadOnlySpan<byte> position, TimeProvider clock)
    {
        MonitorPosition from = MonitorPosition.Read(position);
        lock (gate)
        {
            (time, readAt) = (clock, clock.GetTimestamp());
            if (ring is null) _ = RunAsync();
            if (from.Run != end.Run || (ulong)from.Offset > (ulong)end.Offset) from = end;
            if (end.Offset - from.Offset > capacity) return default;

            byte[] page = new byte[MonitorPosition.Bytes + Math.Min(end.Offset - from.Offset, MaxPageBytes)];
            Span<byte> lines = page.AsSpan(MonitorPosition.Bytes);
            int at = (int)(from.Offset % capacity), first = Math.Min(lines.Length, capacity - at);
            ring.AsSpan(at, first).CopyTo(lines);
            ring.AsSpan(0, lines.Length - first).CopyTo(lines[first..]);
            int whole = lines.LastIndexOf((byte)'\n') + 1;
            new MonitorPosition(end.Run, from.Offset + whole).WriteTo(page);
            return page.AsMemory(0, MonitorPosition.Bytes + whole);
        }
    }

    /// <summary>Turns the feed on, and off again when its lease has ended.</summary>
    private async Task RunAsync()
    {
        memory.Take(capacity);
        (ring, end) = (GC.AllocateUninitializedArray<byte>(capacity), new MonitorPosition(time.GetUtcNow().Ticks, 0));
        for (bool isRead = true; isRead;)
        {
            await Task.Delay(Lease / 4, time).ConfigureAwait(false);
            lock (gate)
            {
                isRead = time.GetElapsedTime(readAt) < Lease;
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
