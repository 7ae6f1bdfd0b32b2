using Gache.Rdb.Writing;

namespace Gache.Rdb;

/// <summary>The parts of a value that a file of version 9 cannot hold.</summary>
public enum RdbLoss
{
    /// <summary>Nothing is lost.</summary>
    None,

    /// <summary>The fields of a hash have lost their expiry.</summary>
    FieldExpiry,

    /// <summary>A stream has lost its counts of added and read entries, and its greatest deleted id.</summary>
    StreamCounters,

    /// <summary>A stream has a string of 16,378 or 2,097,146 bytes. Redis 8.8 and Valkey 9.1 need another encoding for that.</summary>
    NewerServers,
}

/// <summary>Writes a file of version 9, which Redis 5 to 8 and Valkey load. It cannot hold functions.</summary>
/// <param name="write">Takes the bytes of the file.</param>
/// <param name="openSpool">Returns an empty stream that can seek. A large key waits there, because its count precedes its items.</param>
public sealed class RdbWriter(Action<ReadOnlySpan<byte>> write, Func<Stream> openSpool)
{
    private const int MaxHeldBytes = 16 << 20;
    private const int FlushBytes = 64 * 1024;

    private readonly RdbOutput output = Begin();
    private readonly RdbOutput body = new();
    private ulong checksum;
    private int database = -1;

    /// <summary>Writes a key. If its items throw, nothing of it is written, and further keys may follow.</summary>
    /// <param name="key">The key. A server refuses a file that has a key, a field or a member twice.</param>
    /// <returns>The part of it that the file cannot hold; null if it has no item, and was left out.</returns>
    public RdbLoss? Write(RdbKey key)
    {
        Stream? spool = null;
        try
        {
            body.Clear();
            var encoder = new ValueEncoder(key.Value.Kind, body, earliestFieldExpiry: null);
            bool hasItems = false;
            foreach (RdbItem item in key.Value.Items)
            {
                hasItems = true;
                encoder.Add(item);
                if (body.Written.Length < MaxHeldBytes) continue;
                (spool ??= openSpool()).Write(body.Written);
                body.Clear();
            }

            if (!hasItems) return null;
            WriteHead(output, key, encoder.Finish(keepsCounters: false), ref database);
            encoder.WriteHead(output);
            if (spool is not null) Copy(spool);
            Append(body.Written);
            return encoder.Loss;
        }
        finally
        {
            spool?.Dispose();
        }
    }

    /// <summary>Writes the end of the file. No server loads a file without it.</summary>
    public void Finish()
    {
        WriteEnd(output, checksum);
        write(output.Written);
    }

    private static RdbOutput Begin()
    {
        var output = new RdbOutput();
        output.Write("REDIS0009"u8);
        return output;
    }

    /// <summary>Writes the end of a file, given the checksum of the bytes before the output.</summary>
    internal static void WriteEnd(RdbOutput output, ulong checksum)
    {
        output.Write(RdbCode.End);
        output.WriteInt64((long)RdbChecksum.Of(output.Written, checksum));
    }

    /// <summary>Writes all that precedes the value of a key, given the database of the key before it.</summary>
    internal static void WriteHead(RdbOutput output, RdbKey key, RdbCode code, ref int database)
    {
        if (key.Database != database)
        {
            output.Write(RdbCode.Database);
            output.WriteNumber(database = key.Database);
        }

        if (key.ExpiresAt is { } date)
        {
            output.Write(RdbCode.Expiry);
            output.WriteInt64(date);
        }

        output.Write(code);
        output.WriteString(key.Name);
    }

    private void Copy(Stream spool)
    {
        spool.Position = 0;
        byte[] buffer = new byte[FlushBytes];
        for (int count; (count = spool.Read(buffer)) > 0;) Append(buffer.AsSpan(0, count));
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (output.Written.Length + bytes.Length < FlushBytes)
        {
            output.Write(bytes);
            return;
        }

        checksum = RdbChecksum.Of(bytes, RdbChecksum.Of(output.Written, checksum));
        write(output.Written);
        write(bytes);
        output.Clear();
    }
}
