using Gache.Replication;

namespace Gache.Lifecycle;

/// <summary>The data folder belongs to another shard or node than the one that was asked (exit code 73). The message names both.</summary>
public sealed class ForeignFolderException(string message) : Exception(message)
{
    /// <summary>Returns the exception for a folder that is a copy, while the original member is running.</summary>
    /// <param name="folder">The data folder.</param>
    /// <param name="who">The member.</param>
    /// <param name="original">The API address at which the original runs.</param>
    /// <param name="hasServed">True if this process may have acknowledged writes.</param>
    internal static ForeignFolderException OfCopy(string folder, FolderIdentity who, string original, bool hasServed = false) => new(
        $"node {who.Node} already runs at {original}, and {folder} is a copy of its data directory. "
        + (hasServed ? "The writes that this process has acknowledged since its start exist only in that copy. " : "")
        + $"To join as a new member, move {folder} away and start this node with --raft-join {original}. "
        + "To inspect the data of a copy while its shard runs, see gache cluster recover --help");

    /// <summary>Returns the exception for a folder of a member that was replaced, which somebody started at another address.</summary>
    /// <param name="folder">The data folder.</param>
    /// <param name="member">The member, at its earlier address.</param>
    /// <param name="shard">The API addresses of the present members.</param>
    internal static ForeignFolderException OfReplaced(string folder, MemberStatus member, IEnumerable<string> shard) => new(
        $"{folder} has old data of node {member.Node}, which ran at {member.ApiAddress} and was replaced in its shard. "
        + $"To join as a new member, move {folder} away and start this node with --raft-join {string.Join(',', shard)}. "
        + "To inspect the data, see gache cluster recover --help");
}
