using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Types;

/// <summary>The part of <c>WATCH</c> that runs at the shard. Its reply is for the client's node, which keeps the versions.</summary>
/// <remarks>It must never be rehearsed: a rehearsed change has no revision yet.</remarks>
public static class WatchCommand
{
    /// <summary>The row.</summary>
    public static CommandRow Row { get; } = new(
        "WATCH", CommandGroup.Transactions, "key…", -2, "makes the next transaction abort if any of the keys changes before EXEC")
    {
        Keys = KeyPositions.All, Access = KeyAccess.Read, Run = ReadVersions,
        Traits = CommandTraits.Fast | CommandTraits.Watches,
    };

    /// <summary>Returns the version of each key from the reply.</summary>
    public static KeyVersion[] VersionsOf(ReadOnlySpan<byte> reply)
    {
        var versions = new KeyVersion[Replies.TakeHead(ref reply) / (2 * sizeof(ulong))];
        var reader = new ByteReader(reply);
        for (int i = 0; i < versions.Length; i++) versions[i] = new KeyVersion(reader.ReadUInt64(), reader.ReadUInt64());
        return versions;
    }

    private static void ReadVersions(CommandContext context, in RespArgs args)
    {
        var versions = new ByteWriter();
        for (int i = 1; i < args.Count; i++)
        {
            KeyVersion version = context.Stored.Watch(Databases.KeyOf(context.Keys.Database, args[i]));
            versions.WriteUInt64(version.Revision);
            versions.WriteUInt64(version.Due);
        }

        context.Reply.Bulk(versions.Written);
    }
}
