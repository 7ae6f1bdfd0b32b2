using Gache.Commands.Types;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Reads keys of a server: many small ones in one pipeline, and a large one in pages. It sends no command that writes.</summary>
internal sealed class KeyReader(RespSession session, TimeProvider clock)
{
    /// <summary>A key up to this size is read by one command, and so at one moment.</summary>
    private const long MaxWholeBytes = 1 << 20;
    private const long MaxPipelineBytes = 2 << 20;

    /// <summary>The assumed size of an item if the server does not tell the size of keys.</summary>
    private const long AssumedItemBytes = 1024;

    private readonly FieldExpiryReader fields = new(session);
    private bool? hasExpireTime; // Redis 7 and later

    /// <summary>Returns a key for each name, in their order. Null stands for a key that does not exist.</summary>
    public IEnumerable<SourceKey?> Read(int database, IReadOnlyList<byte[]> names)
    {
        List<KeyOutline> outlines = Describe(database, names);
        for (int first = 0, end; first < outlines.Count; first = end)
        {
            List<(SourceKey Key, RespCommand Command)> reads = [];
            long bytes = 0;
            for (end = first; end < outlines.Count && bytes < MaxPipelineBytes; end++)
            {
                if (outlines[end] is not { Key: { } key, Bytes: > 0 and <= MaxWholeBytes } outline) continue;
                reads.Add((key, KeyReplies.ReadWhole(key)));
                bytes += outline.Bytes;
            }

            session.Run([.. reads.Select(static one => one.Command)]);
            SourceKey?[] wholes = fields.AddDates(
                [.. reads.Select(static one => one.Command.Reply is { Error: null } reply ? KeyReplies.Fill(one.Key, reply) : null)]);
            for (int i = first, read = 0; i < end; i++)
            {
                (SourceKey? key, long size) = outlines[i];
                if (key is null || size == 0) yield return key;
                else if (size <= MaxWholeBytes && wholes[read++] is { } whole) yield return whole;
                else yield return key with { Items = new KeyPager(session, clock, key, size, fields).ReadItems() };
            }
        }
    }

    private List<KeyOutline> Describe(int database, IReadOnlyList<byte[]> names)
    {
        if (names.Count == 0) return [];
        hasExpireTime ??= session.IsGache || session.Run(RespCommand.On(database, "PEXPIRETIME", names[0])).Error is null;
        List<RespCommand> questions = new(names.Count * 3);
        foreach (byte[] name in names)
        {
            questions.Add(RespCommand.On(database, "TYPE", name));
            questions.Add(RespCommand.On(database, hasExpireTime.Value ? "PEXPIRETIME" : "PTTL", name));
            questions.Add(new RespCommand(name, "MEMORY", "USAGE", name) { Database = database });
        }

        session.Run(questions);
        long origin = hasExpireTime.Value ? 0 : clock.GetUtcNow().ToUnixTimeMilliseconds();
        List<KeyOutline> outlines = new(names.Count);
        List<(int Index, RespCommand Length)> unsized = [];
        for (int i = 0; i < names.Count; i++)
        {
            (RespValue type, RespValue expiry, RespValue size) =
                (questions[3 * i].Reply, questions[(3 * i) + 1].Reply, questions[(3 * i) + 2].Reply);
            if ((type.Error ?? expiry.Error) is { } error)
            {
                outlines.Add(new KeyOutline(SourceKey.Bad(database, names[i], $"the key cannot be read: {error}"), 0));
            }
            else if (type.Text == "none" || expiry.Number == -2)
            {
                outlines.Add(default);
            }
            else if (DataType.Find(type.Bytes)?.Kind is { } known)
            {
                var key = new SourceKey(database, names[i], known, expiry.Number >= 0 ? origin + expiry.Number : null, [])
                {
                    IsExpiryEstimated = !hasExpireTime.Value,
                };
                outlines.Add(new KeyOutline(key, Math.Max(1, size.Number ?? 0)));
                if (size.Number is null) unsized.Add((i, KeyReplies.ReadLength(key)));
            }
            else
            {
                outlines.Add(new KeyOutline(SourceKey.Bad(database, names[i], $"gache does not have the type {type.Text}"), 0));
            }
        }

        session.Run([.. unsized.Select(static one => one.Length)]);
        foreach ((int index, RespCommand length) in unsized)
        {
            long itemBytes = DataType.Of(outlines[index].Key!.Type).Shape == ItemShape.Whole ? 1 : AssumedItemBytes;
            outlines[index] = outlines[index] with { Bytes = 1 + ((length.Reply.Number ?? 0) * itemBytes) };
        }

        return outlines;
    }

    /// <summary>A key before its items are read.</summary>
    /// <param name="Key">The key; null if it does not exist.</param>
    /// <param name="Bytes">Its estimated size; 0 if there is nothing to read.</param>
    private readonly record struct KeyOutline(SourceKey? Key, long Bytes);
}
