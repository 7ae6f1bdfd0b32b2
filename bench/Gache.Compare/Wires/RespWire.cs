using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Gache.Bench.Keys;
using Gache.Bench.Load;
using Gache.Bench.Wire;
using static Gache.Bench.Wire.KeyWire;

namespace Gache.Compare.Wires;

/// <summary>SET and GET in the protocol of Redis, one command at a time on each connection.</summary>
internal sealed class RespWire(KeySpace keys) : IWire
{
    private const int FixedBytes = 128;

    /// <summary>Whether <c>WAITAOF 1 1 0</c> follows each SET in the same packet. The primary and one replica must then sync.</summary>
    public bool WaitsForReplica { get; init; }

    public int MaxRequestBytes => FixedBytes + keys.MaxKeyBytes + keys.MaxValueBytes;

    public int Encode(Span<byte> into, in Ask ask, Endpoint to)
    {
        Span<byte> key = stackalloc byte[keys.MaxKeyBytes];
        key = key[..keys.WriteKey(key, ask.Key)];
        int at = Append(into, 0, ask.IsRead ? "*2\r\n$3\r\nGET\r\n$"u8 : "*3\r\n$3\r\nSET\r\n$"u8);
        at = AppendNumber(into, at, key.Length);
        at = Append(into, at, key);
        if (ask.IsRead) return Append(into, at, "\r\n"u8);
        at = Append(into, at, "\r\n$"u8);
        at = AppendNumber(into, at, keys.ValueLength(ask.Key));
        at += keys.WriteValue(into[at..], ask.Key);
        return Append(into, at, WaitsForReplica ? "\r\n*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n"u8 : "\r\n"u8);
    }

    public int SlotOf(int key) => 0; // the servers run without a cluster

    public IAnswerReader CreateReader() => new Answer(keys, WaitsForReplica);

    private static int AppendNumber(Span<byte> into, int at, int number)
    {
        Utf8Formatter.TryFormat(number, into[at..], out int digits);
        return Append(into, at + digits, "\r\n"u8);
    }

    /// <summary>Compares an answer with the expected bytes. A single different byte makes it wrong.</summary>
    private sealed class Answer(KeySpace keys, bool waitsForReplica) : IAnswerReader
    {
        private const int MaxWords = 200;

        private readonly byte[] expected = new byte[FixedBytes + keys.MaxValueBytes];
        private readonly StringBuilder words = new();
        private int length;
        private int seen;
        private Ask ask;

        public Verdict Verdict => words.Length == 0 ? Verdict.Right : Verdict.Wrong;

        public string Reason => string.Create(CultureInfo.InvariantCulture, $"{(ask.IsRead ? "GET" : "SET")} of key {ask.Key}: {words}");

        public string? Owner => null;

        public bool IsLast => words.Length > 0;

        public void Begin(in Ask ask)
        {
            this.ask = ask;
            seen = 0;
            words.Clear();
            if (!ask.IsRead)
            {
                length = Append(expected, 0, waitsForReplica ? "+OK\r\n*2\r\n:1\r\n:1\r\n"u8 : "+OK\r\n"u8);
                return;
            }

            length = Append(expected, 0, "$"u8);
            length = AppendNumber(expected, length, keys.ValueLength(ask.Key));
            length += keys.WriteValue(expected.AsSpan(length), ask.Key);
            length = Append(expected, length, "\r\n"u8);
        }

        public bool Take(ReadOnlySpan<byte> piece)
        {
            // The reply of WAITAOF ends with the number of replicas that have synced: one or both.
            int replicasAt = length - "1\r\n".Length - seen;
            if (waitsForReplica && !ask.IsRead && (uint)replicasAt < piece.Length && piece[replicasAt] == '2')
                expected[seen + replicasAt] = (byte)'2';

            if (piece.Length > length - seen || !piece.SequenceEqual(expected.AsSpan(seen, piece.Length)))
            {
                words.Append(Encoding.UTF8.GetString(piece[..Math.Min(piece.Length, MaxWords)])).Append(" (differs from the expected answer)");
                return true;
            }

            seen += piece.Length;
            return seen == length;
        }
    }
}
