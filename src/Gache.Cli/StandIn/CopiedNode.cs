using System.Globalization;
using System.Text;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Rdb;
using Gache.Server.Hosting;

namespace Gache.Cli.StandIn;

/// <summary>The node's data in a copy of a server's folder, at the copy's first start. See DESIGN.md, "Copies".</summary>
internal sealed class CopiedNode
{
    private const string OriginName = "gache-origin";

    private readonly DataFolder data;
    private readonly FolderIdentity who;

    private CopiedNode(DataFolder data, FolderIdentity who, string dump) =>
        (this.data, this.who, DumpRevision) = (data, who, ReadRevision(dump, who.Shard));

    /// <summary>The revision of the dump; null unless the copied server has written it.</summary>
    public ulong? DumpRevision { get; }

    /// <summary>True if the data has users, which no dump holds. An unreadable list counts, too.</summary>
    public bool HasUsers => data.Read(SavedAccess.Name) is { } saved && AccessDocument.ReadUnsigned(saved) is not { Users.Count: 0 };

    /// <summary>Returns the field by which a dump names its server and its revision. Redis ignores it.</summary>
    public static RdbNote OriginOf(ShardId shard, ulong revision) =>
        new(OriginName, Encoding.ASCII.GetBytes(FormattableString.Invariant($"{shard} {revision}")));

    /// <summary>Returns null if the folder has no member, or is in use. The node's own start then says what is wrong.</summary>
    public static CopiedNode? Find(RedisFolder folder)
    {
        try
        {
            if (FolderLock.IsHeld(folder.NodeFolder)) return null;
            var data = new DataFolder(RealFileSystem.Instance, folder.NodeFolder);
            return data.ReadIdentity() is { } who ? new CopiedNode(data, who, folder.Dump) : null;
        }
        catch (Exception failure) when (failure is LogDamagedException or LogFormatException or FileFailedException)
        {
            return null;
        }
    }

    /// <summary>Makes intact data that of a new server. Returns why the data is torn, or null. Torn data is not changed.</summary>
    /// <param name="leastRevision">Data with a lower revision counts as torn.</param>
    /// <param name="warn">Gets a sentence for the log.</param>
    public string? Renew(ulong leastRevision, Action<string> warn)
    {
        string[] before = Directory.GetDirectories(data.Location);
        try
        {
            var unchanged = new OverlayFileSystem(RealFileSystem.Instance);
            using (var state = ShardRecovery.Open(
                unchanged, new(unchanged, data.Location), who, new LogOptions(), Random.Shared,
                ofTool: new(RealFileSystem.Instance, data.Location)))
            {
                if (state.View.Configuration.Members.Length > 1) return null; // the other members decide about such a folder
                if (state.View.Revision < leastRevision) return "the data is older than the dump";
                state.CopyApart(RealFileSystem.Instance, data); // this replaces the identity last, in one step
            }

            Directory.Delete(Path.Combine(data.Location, who.Node.ToString()), recursive: true);
            warn(
                $"{data.Location} is a copy of another data directory, so this node starts as a new server with the same keys. "
                + "Its history and its continuous backup (archive) start from scratch");
        }
        catch (LogDamagedException damage)
        {
            return $"{damage.File} is incomplete";
        }
        catch (Exception failure) when (failure is LogFormatException or LogForeignException or ForeignFolderException)
        {
            // The node's own start says what is wrong.
        }
        catch (Exception failure) when (failure is FileFailedException or LogFailedException)
        {
            if (data.ReadIdentity() != who) return null;
            foreach (string begun in Directory.GetDirectories(data.Location).Except(before)) Directory.Delete(begun, recursive: true);
            warn($"{data.Location} is a copy of another data directory, but could not be given a new identity: {failure.Message}");
        }

        return null;
    }

    private static ulong? ReadRevision(string dump, ShardId shard)
    {
        if (!File.Exists(dump)) return null;
        try
        {
            using FileStream file = UserFile.OpenRead(dump);
            return new RdbReader(file).ReadAll().FirstOrDefault() is RdbNote { Name: OriginName } origin
                && Encoding.ASCII.GetString(origin.Value).Split(' ') is [var writer, var digits]
                && writer == shard.ToString()
                && ulong.TryParse(digits, CultureInfo.InvariantCulture, out ulong revision) ? revision : null;
        }
        catch (RdbException)
        {
            return null;
        }
    }
}
