using System.Globalization;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Server.Hosting;

namespace Gache.Cli.Recovery;

/// <summary><c>recover --apart NEW</c>: makes a separate database from a backup, or from data that a node set aside, to look at it beside the living shard.</summary>
internal sealed class ApartCopy(TextWriter output, Func<int, string, int> refuse)
{
    /// <summary>Makes the copy.</summary>
    /// <param name="dir">The data folder. Its node may be running if the wanted data was set aside.</param>
    /// <param name="target">The new folder.</param>
    /// <param name="wanted">The beginning of the id of the member whose data is wanted; null if there is only one.</param>
    /// <returns>The exit code.</returns>
    public int Run(string dir, string target, string? wanted)
    {
        string path = Path.GetFullPath(dir);
        string made = Path.GetFullPath(target);
        if (!Directory.Exists(path)) return refuse(ServerExitCode.FolderNotUsable, $"there is no directory {path}");
        if (Directory.Exists(made) && Directory.EnumerateFileSystemEntries(made).Any()) return refuse(ServerExitCode.FolderNotUsable, $"{made} is not empty: choose a new directory");
        string? inUse = FolderLock.Take(path, out FolderLock? taken);
        using (taken)
        {
            var files = new OverlayFileSystem(RealFileSystem.Instance); // a backup stays unchanged
            var folder = new DataFolder(files, path);
            NodeId present = folder.ReadIdentity()?.Node ?? default;
            FolderIdentity[] members =
            [
                .. Directory.EnumerateDirectories(path).Select(name => NodeId.TryParse(Path.GetFileName(name), out NodeId node) ? node : default)
                    .Where(node => !node.IsNone && (inUse is null || node != present)).Order()
                    .Select(node => ShardRecovery.Identify(files, folder, node, new LogOptions())).OfType<FolderIdentity>(),
            ];
            FolderIdentity[] meant = [.. members.Where(member => wanted is null || member.Node.ToString().StartsWith(wanted, StringComparison.OrdinalIgnoreCase))];
            if (meant is [var one]) return Copy(files, folder, one, made);

            foreach (FolderIdentity member in members) output.WriteLine($"{member.Node} of shard {member.Shard}, {(member.Node == present ? "the member that the directory belongs to" : "set aside")}");
            return members.Length == 0
                ? refuse(ServerExitCode.FolderNotUsable, inUse is null
                    ? $"{path} has no data of any member"
                    : $"{path} is in use by a running node, and has no data of an earlier member. "
                        + "To inspect the node's data, stop the node first")
                : refuse(ServerExitCode.Usage, "the directory has the data of several nodes: "
                    + "choose a node with --node and the first digits of its id");
        }
    }

    private int Copy(OverlayFileSystem files, DataFolder folder, FolderIdentity member, string made)
    {
        using ShardRecovery data = ShardRecovery.Open(
            files, folder, member, new LogOptions(), Random.Shared, ofTool: new(RealFileSystem.Instance, folder.Location));
        data.CopyApart(RealFileSystem.Instance, new DataFolder(RealFileSystem.Instance, made));
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"done: {made} has the {data.View.KeyCount} keys of node {member.Node}. It is a separate database, outside the cluster."));
        output.WriteLine($"To inspect it, start it on a free port: {OwnCommand.Typed} --raft-dir {made} -p PORT");
        return ServerExitCode.Stopped;
    }
}
