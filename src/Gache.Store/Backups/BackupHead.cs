using Gache.Primitives;

namespace Gache.Store.Backups;

/// <summary>The first bytes of a backup.</summary>
/// <param name="Version">The version of the format.</param>
/// <param name="Cluster">The cluster that the data is of.</param>
/// <param name="Begun">When the backup began.</param>
/// <param name="Checksum">The checksum of the head. That of the first frame continues it.</param>
public readonly record struct BackupHead(uint Version, ClusterId Cluster, DateTimeOffset Begun, uint Checksum)
{
    /// <summary>Magic, version, cluster, time and checksum. The nightly jobs in deploy/ compare the first three.</summary>
    public const int Bytes = 8 + 4 + 16 + 8 + 4;

    /// <summary>Returns the head with which a file begins; null if it is no backup, or if its head is cut off or damaged.</summary>
    public static BackupHead? Read(ReadOnlySpan<byte> start)
    {
        if (start.Length < Bytes || !BackupReader.Recognizes(start)) return null;
        var fields = new ByteReader(start[BackupFormat.Magic.Length..Bytes]);
        uint version = fields.ReadUInt32();
        var cluster = new ClusterId(fields.ReadUInt128());
        long begun = (long)Math.Min(fields.ReadUInt64(), (ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());
        uint checksum = Crc32C.Compute(start[..(Bytes - sizeof(uint))]);
        return checksum == fields.ReadUInt32() ? new(version, cluster, DateTimeOffset.FromUnixTimeMilliseconds(begun), checksum) : null;
    }
}
