using System.Text;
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

/// <summary>Writes a file of version 9, which Redis 5 to 8 and Valkey load. <see cref="WriteWhole"/> may need a later one.</summary>
/// <param name="write">Takes the bytes of the file.</param>
/// <param name="openSpool">Returns an empty stream that can seek. A large key waits there, because its count precedes its items.</param>
public sealed class RdbWriter(Action<ReadOnlySpan<byte>> write, Func<Stream> openSpool)
{
    private const int MaxHeldBytes = 2 << 20;
    private const int FlushBytes = 64 * 1024;

    private readonly RdbOutput output = Begin();
    private readonly RdbOutput body = new();
    private ulong checksum;
    private int database = -1;
    private int version = RdbVersions.Common;
    private bool keepsAll;

    /// <summary>Writes keys and libraries as a file that loses nothing, in the oldest version that holds them.</summary>
    /// <param name="file">An empty stream that can seek and read, because the version is known only at the end.</param>
    /// <param name="records">The notes, keys and libraries. The items of a hash are enumerated twice.</param>
    /// <param name="openSpool">As for the constructor.</param>
    public static void WriteWhole(Stream file, IEnumerable<RdbRecord> records, Func<Stream> openSpool)
    {
        var writer = new RdbWriter(file.Write, openSpool) { keepsAll = true };
        foreach (RdbRecord record in records)
        {
            if (record is RdbLibrary library) writer.WriteLibrary(library.Code);
            else if (record is RdbNote note) writer.WriteNote(note);
            else writer.Write((RdbKey)record);
        }

        if (writer.version != RdbVersions.Common) writer.CorrectVersion(file);
        writer.Finish();
    }

    /// <summary>Writes a key. If its items throw, nothing of it is written, and further keys may follow.</summary>
    /// <param name="key">The key. A server refuses a file that has a key, a field or a member twice.</param>
    /// <returns>The part of it that the file cannot hold; null if it has no item, and was left out.</returns>
    public RdbLoss? Write(RdbKey key)
    {
        Stream? spool = null;
        try
        {
            body.Clear();
            var encoder = new ValueEncoder(key.Value.Kind, body, keepsAll ? ValueEncoder.EarliestExpiryOf(key.Value) : null);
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
            RdbCode code = encoder.Finish(keepsCounters: keepsAll);
            version = Math.Max(version, ValueEncoder.VersionOf(code));
            WriteHead(output, key, code, ref database);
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

    private void WriteNote(RdbNote note)
    {
        output.Write(RdbCode.Note);
        output.WriteString(Encoding.Latin1.GetBytes(note.Name));
        output.WriteString(note.Value);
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

    private void WriteLibrary(byte[] code)
    {
        version = Math.Max(version, RdbVersions.WithFunctions);
        output.Write(RdbCode.Library);
        output.WriteString(code);
    }

    private void CorrectVersion(Stream file)
    {
        file.Write(output.Written);
        output.Clear();
        byte[] head = RdbAssembler.HeadOf(version), buffer = new byte[FlushBytes];
        file.Position = 0;
        file.Write(head);
        checksum = RdbChecksum.Of(head);
        for (int count; (count = file.Read(buffer)) > 0;) checksum = RdbChecksum.Of(buffer.AsSpan(0, count), checksum);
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
