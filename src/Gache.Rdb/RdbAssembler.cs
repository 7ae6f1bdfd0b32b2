using System.Globalization;
using System.Text;
using Gache.Rdb.Writing;

namespace Gache.Rdb;

/// <summary>Joins payloads of <c>DUMP</c> to a file that loses nothing. The file has the oldest version that holds them all.</summary>
/// <remarks>That version is known only at the end. So the caller keeps the records, and sends them between head and foot.</remarks>
/// <param name="write">Takes the bytes of the records.</param>
public sealed class RdbAssembler(Action<ReadOnlySpan<byte>> write)
{
    /// <summary>The length of <see cref="FootFor"/>.</summary>
    public const int FootBytes = 1 + sizeof(ulong);

    private readonly RdbOutput output = new();
    private int version = RdbVersions.Common;
    private int lastDatabase = -1;

    /// <summary>Returns the last bytes of a file, given the checksum of its head and its records.</summary>
    public static byte[] FootFor(ulong checksum)
    {
        var foot = new RdbOutput();
        RdbWriter.WriteEnd(foot, checksum);
        return foot.Written.ToArray();
    }

    /// <summary>Returns the first bytes of the file. Call it after the last record.</summary>
    public byte[] Head() => HeadOf(version);

    /// <summary>Returns the first bytes of a file of a version.</summary>
    internal static byte[] HeadOf(int version) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"REDIS{version:D4}"));

    /// <summary>Adds a library of functions.</summary>
    public void AddLibrary(ReadOnlySpan<byte> code)
    {
        version = Math.Max(version, RdbVersions.WithFunctions);
        output.Clear();
        output.Write(RdbCode.Library);
        output.WriteString(code);
        write(output.Written);
    }

    /// <summary>Adds a key with a payload of <see cref="RdbPayload"/>. Its expiry is in milliseconds since 1970.</summary>
    public void AddKey(int database, ReadOnlySpan<byte> name, long? expiresAt, ReadOnlySpan<byte> payload)
    {
        version = Math.Max(version, RdbPayload.VersionOf(payload));
        output.Clear();
        RdbWriter.WriteHead(output, new RdbKey(database, name.ToArray(), expiresAt, default), (RdbCode)payload[0], ref lastDatabase);
        write(output.Written);
        write(payload[1..^RdbPayload.FootBytes]);
    }
}
