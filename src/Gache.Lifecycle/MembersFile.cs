using System.Globalization;
using System.Text;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication.Membership;

namespace Gache.Lifecycle;

/// <summary>Keeps the members of the shard in a separate file. A member that cannot read its log needs their addresses.</summary>
internal static class MembersFile
{
    private const string Name = "members";
    private const string Format = "gache 1";

    /// <summary>Replaces the file durably.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public static void Write(DataFolder folder, NodeId node, KnownMembers known)
    {
        string body = string.Create(
            CultureInfo.InvariantCulture, $"{Format}\n{node}\n{known.Term}\n{Convert.ToHexString(known.Configuration.Encode())}\n");
        byte[] bytes = Encoding.ASCII.GetBytes(body);
        folder.Replace(Name, [.. bytes, .. Encoding.ASCII.GetBytes(Sum(bytes))]);
    }

    /// <summary>Reads the file.</summary>
    /// <returns>The members; null if there is no file for this node, or it is damaged.</returns>
    public static KnownMembers? Read(DataFolder folder, NodeId node)
    {
        if (folder.Read(Name) is not { } bytes) return null;
        string[] lines = Encoding.ASCII.GetString(bytes).Split('\n');
        if (lines.Length != 6 || lines[0] != Format || !NodeId.TryParse(lines[1], out NodeId named) || named != node) return null;
        int end = bytes.Length - lines[4].Length - 1;
        if (Sum(bytes.AsSpan(0, end)) != lines[4] + "\n" || !ulong.TryParse(lines[2], CultureInfo.InvariantCulture, out ulong term))
            return null;
        var reader = new ByteReader(Convert.FromHexString(lines[3]));
        return Configuration.TryDecode(ref reader, out Configuration configuration) ? new KnownMembers(term, configuration) : null;
    }

    private static string Sum(ReadOnlySpan<byte> bytes) => Crc32C.Compute(bytes).ToString("x8", CultureInfo.InvariantCulture) + "\n";
}
