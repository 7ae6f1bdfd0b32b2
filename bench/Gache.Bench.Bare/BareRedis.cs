using System.Buffers;
using System.Buffers.Text;
using System.IO.Pipelines;

namespace Gache.Bench.Bare;

/// <summary>
/// The baseline for clients of Redis: it reads commands from Kestrel's connections as the server does, and answers each GET with the same value and each
/// SET with OK. It stores nothing.
/// </summary>
internal static class BareRedis
{
    private static readonly byte[] Value = [.. "$100\r\n"u8, .. Enumerable.Repeat((byte)'x', 100), .. "\r\n"u8];

    /// <summary>Serves until the process is ended.</summary>
    /// <param name="args">The host's arguments, such as <c>--urls http://127.0.0.1:8001</c>.</param>
    public static int Run(string[] args)
    {
        InlineHost.Prepare();
        return InlineHost.Run(args, static connection => AnswerAsync(connection.Transport));
    }

    private static async Task AnswerAsync(IDuplexPipe client)
    {
        while (await client.Input.ReadAsync() is { IsCompleted: false } read)
        {
            SequencePosition end = Answer(read.Buffer, client.Output);
            client.Input.AdvanceTo(end, read.Buffer.End);
            await client.Output.FlushAsync();
        }
    }

    private static SequencePosition Answer(in ReadOnlySequence<byte> arrived, PipeWriter replies)
    {
        var reader = new SequenceReader<byte>(arrived);
        while (true)
        {
            SequencePosition end = reader.Position;
            if (!TryNumber(ref reader, out int words)) return end;
            for (int i = 0; i < words; i++)
            {
                if (!TryNumber(ref reader, out int length) || reader.Remaining < length + 2) return end;
                reader.Advance(length + 2);
            }

            replies.Write(words == 2 ? Value : "+OK\r\n"u8);
        }
    }

    /// <summary>Reads a line of a mark and a number, such as <c>*3</c>.</summary>
    private static bool TryNumber(ref SequenceReader<byte> reader, out int number)
    {
        number = 0;
        return reader.TryReadTo(out ReadOnlySpan<byte> line, "\r\n"u8) && Utf8Parser.TryParse(line[1..], out number, out _);
    }
}
