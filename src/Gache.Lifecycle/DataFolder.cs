using System.Globalization;
using System.Text;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Replication.Paging;

namespace Gache.Lifecycle;

/// <summary>The identity of a node, as its folder states it once the node belongs to a shard.</summary>
/// <param name="Node">The node's id.</param>
/// <param name="Shard">The node's shard.</param>
/// <param name="Cluster">The node's cluster.</param>
public sealed record FolderIdentity(NodeId Node, ShardId Shard, ClusterId Cluster);

/// <summary>A join that has begun. The node belongs to no shard yet, and must not found one, whatever its options say later (P8).</summary>
/// <param name="Node">The id with which the node joins.</param>
/// <param name="ApiAddresses">The API addresses to ask.</param>
public sealed record FolderJoining(NodeId Node, IReadOnlyList<string> ApiAddresses);

/// <summary>The data folder of a node. It says who the node is and whether it is joining, and holds its log and snapshots.</summary>
/// <remarks>
/// Log and snapshots are in a folder named by the node's id. A node that starts again as a new member therefore leaves its old data
/// untouched.
/// </remarks>
public sealed class DataFolder
{
    private const string HistoryName = "history";
    private const string IdentityName = "identity";
    private const string CopyEnding = ".copy"; // of the second copy of a small file, read if the first cannot be
    private const string JoiningName = "joining";
    private const string MuteName = "mute";
    private const string FoundingName = "founding";
    private const string ConsentName = "consent";
    private const string AwaitsVoterName = "awaits-voter";
    private const string RemovedName = "removed";
    private const string RecoveringName = "recovering";
    private const string SuperfluousName = ".old";

    private const string SumWord = "sum "; // starts the last line of a small file

    /// <summary>The name of the file with the node's copy of the permissions.</summary>
    internal const string AccessName = "access";

    /// <summary>The first line of each small file.</summary>
    internal const string Format = "gache 1";

    private const ulong TermOfFounding = 1; // the first leader has a later one, and starts only after the identity is written

    private readonly IFileSystem files;
    private readonly string folder;

    /// <summary>Opens the folder, or creates it.</summary>
    /// <exception cref="FileFailedException">The folder cannot be created or read.</exception>
    /// <exception cref="LogFormatException">The folder has an unknown format.</exception>
    public DataFolder(IFileSystem files, string folder)
    {
        (this.files, this.folder) = (files, folder);
        files.CreateFolder(folder);
        if (Path.GetDirectoryName(folder) is { Length: > 0 } above) files.SyncFolder(above);
    }

    /// <summary>The folder's path.</summary>
    public string Location => folder;

    /// <summary>The file that says who the node is. Without it, the next start would find no data.</summary>
    public string IdentityPath => Path.Combine(folder, IdentityName);

    /// <summary>Returns the folder of a node's log.</summary>
    public string LogOf(NodeId node) => Path.Combine(folder, node.ToString(), "log");

    /// <summary>Returns the folder of a node's snapshots.</summary>
    public string SnapshotsOf(NodeId node) => Path.Combine(folder, node.ToString(), "snapshots");

    /// <summary>
    /// Creates a file for data that the next process does not need. The file's name is deleted at once, so the file disappears with the
    /// process.
    /// </summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public IFile CreateHistory(NodeId node) => CreateUnnamed(node, HistoryName);

    /// <summary>Creates a file for the unsent part of a backup. It has no name, so it goes with the process.</summary>
    /// <exception cref="FileFailedException">The disk failed, or another such file is being created at this moment.</exception>
    public IFile CreateBackupSpool(NodeId node) => CreateUnnamed(node, "backup-spool");

    /// <summary>Returns the place for the data that a node's store does not hold in memory.</summary>
    public ScratchSpace ScratchOf(NodeId node, TimeProvider? time = null) =>
        new(files, Path.Combine(folder, node.ToString())) { Name = "scratch", Time = time ?? TimeProvider.System };

    private IFile CreateUnnamed(NodeId node, string name)
    {
        string path = Path.Combine(folder, node.ToString(), name);
        if (files.Exists(path)) files.Delete(path); // left by a process that ended between the next two calls
        IFile made = files.Create(path, 0);
        files.Delete(path);
        return made;
    }

    /// <summary>Deletes the past of the members that this node has been before. Nothing would bound it any more.</summary>
    public void DeleteFormerPasts(NodeId present)
    {
        foreach (string name in files.ListFolders(folder).Where(name => NodeId.TryParse(name, out NodeId node) && node != present))
        {
            var past = new PastFolder(files, Path.Combine(folder, name, PastFolder.Name));
            foreach (string path in past.List()) past.Delete(path);
        }
    }

    /// <summary>Creates the folders of a node and syncs their names.</summary>
    public void CreateNodeFolders(NodeId node)
    {
        files.CreateFolder(LogOf(node));
        files.CreateFolder(SnapshotsOf(node));
        files.SyncFolder(Path.Combine(folder, node.ToString()));
        files.SyncFolder(folder);
    }

    /// <summary>Returns who the node is. Returns null if it belongs to no shard yet, or has since begun to join as another node.</summary>
    public FolderIdentity? ReadIdentity()
    {
        FolderIdentity? who = ReadIdentityFile();
        return who is not null && ReadJoining() is { } joining && joining.Node != who.Node ? null : who;
    }

    private FolderIdentity? ReadIdentityFile() => ReadTwice(IdentityName, static lines =>
        lines.Length >= 4
            && NodeId.TryParse(lines[1], out NodeId node)
            && ShardId.TryParse(lines[2], out ShardId shard)
            && ClusterId.TryParse(lines[3], out ClusterId cluster)
            ? new FolderIdentity(node, shard, cluster) : null);

    /// <summary>Ensures that two intact files hold the identity. One of them may be damaged, or written by an earlier version.</summary>
    public void KeepIdentity(FolderIdentity identity) => KeepTwice(IdentityName, LinesOf(identity));

    private static string[] LinesOf(FolderIdentity identity) =>
        [Format, identity.Node.ToString(), identity.Shard.ToString(), identity.Cluster.ToString()];

    /// <summary>
    /// Returns the shard of which the node was a member before the present join. None if it was in no shard, or was set up by an earlier
    /// version.
    /// </summary>
    public ShardId ReadFormerShard() => ReadIdentityFile()?.Shard ?? default;

    /// <summary>Returns the join that has begun; null if there is none.</summary>
    public FolderJoining? ReadJoining()
    {
        if (ReadLines(JoiningName) is not { } lines) return null;
        return lines.Length >= 2 && NodeId.TryParse(lines[1], out NodeId node)
            ? new FolderJoining(node, lines[2..])
            : throw Damaged(JoiningName);
    }

    /// <summary>Writes that the node belongs to a shard, and ends a join. Call this last, when the node's log exists.</summary>
    public void WriteIdentity(FolderIdentity identity)
    {
        WriteTwice(IdentityName, LinesOf(identity));
        Remove(JoiningName);
        Remove(RecoveringName);

        // If it could not be read later, it would silence this member.
        if (ReadLinesIfWhole(MuteName) is not [_, var mute, ..] || mute != identity.Node.ToString()) Remove(MuteName);
    }

    /// <summary>
    /// Returns the member whose data is in a folder without an identity: its small files were deleted, or a restore was interrupted.
    /// Returns null if there is no such data, or only the remains of an unfinished founding or join.
    /// </summary>
    public NodeId? FindOrphan(LogOptions options)
    {
        if (!files.Exists(folder)) return null;
        var disk = new OverlayFileSystem(files); // this method must not repair anything
        foreach (string name in files.ListFolders(folder))
        {
            if (!NodeId.TryParse(name, out NodeId node)) continue;
            if (files.Exists(SnapshotsOf(node)) && files.List(SnapshotsOf(node)).Count > 0) return node;
            try
            {
                if (ShardRecovery.Identify(disk, new DataFolder(disk, folder), node, options) is not { } who) continue;
                using WriteAheadLog log = WriteAheadLog.Open(disk, LogOf(node), who.Shard, node, options, out Recovered recovered);
                if (recovered.Snapshot is not null || recovered.Terms is [.., { Term: > TermOfFounding }]) return node;
            }
            catch (LogDamagedException)
            {
                return node; // the node may still join a shard
            }
        }

        return null;
    }

    /// <summary>Writes that a join has begun. Call this before any other node is asked.</summary>
    public void WriteJoining(FolderJoining joining) => WriteLines(JoiningName, [Format, joining.Node.ToString(), .. joining.ApiAddresses]);

    /// <summary>Ends a join without an identity. Call this only when another file keeps the node from founding a shard (P8).</summary>
    public void EndJoining() => Remove(JoiningName);

    /// <summary>
    /// Makes the node start again as a new member with another id. Writes "joining" first, then sets the old identity aside. The old data
    /// stays in its folder.
    /// </summary>
    public void BeginAnew(FolderJoining joining)
    {
        WriteJoining(joining);
        Remove(IdentityName);
    }

    /// <summary>
    /// Returns the term in which this member was told that it lost data. Returns 0 if it was not told, or is another member by now.
    /// </summary>
    /// <remarks>Returns 1 if the file cannot be read. Silence does no harm, and the others replace the member.</remarks>
    public ulong ReadMute(NodeId node)
    {
        if (!files.Exists(Path.Combine(folder, MuteName))) return 0;
        if (ReadLinesIfWhole(MuteName) is not [_, var name, var since, ..]
            || !NodeId.TryParse(name, out NodeId named)
            || !ulong.TryParse(since, CultureInfo.InvariantCulture, out ulong term))
        {
            return 1;
        }

        return named == node ? term : 0;
    }

    /// <summary>Writes that this member was told that it lost data. It then stays silent, also after a restart (P7).</summary>
    public void WriteMute(NodeId node, ulong term) =>
        WriteLines(MuteName, [Format, node.ToString(), term.ToString(CultureInfo.InvariantCulture)]);

    /// <summary>Returns true if an operator removed the member that this folder belongs to.</summary>
    public bool IsRemoved(NodeId node)
    {
        // If the file is damaged, the member is told again.
        return ReadLinesIfWhole(RemovedName) is [_, var name, ..] && NodeId.TryParse(name, out NodeId named) && named == node;
    }

    /// <summary>Writes that an operator removed this member. From then on it does nothing, also after a restart.</summary>
    public void WriteRemoved(NodeId node) => WriteLines(RemovedName, [Format, node.ToString()]);

    /// <summary>Returns the member and the shard that an unfinished recovery was making; null if there is none.</summary>
    /// <remarks>A recovery by an earlier version named no shard, because it continued the existing one.</remarks>
    public (NodeId Node, ShardId Shard)? ReadRecovering()
    {
        if (ReadLines(RecoveringName) is not { } lines) return null;
        if (lines.Length < 2 || !NodeId.TryParse(lines[1], out NodeId node)) throw Damaged(RecoveringName);
        return (node, lines.Length >= 3 && ShardId.TryParse(lines[2], out ShardId shard) ? shard : default);
    }

    /// <summary>
    /// Writes that a recovery has begun. Its files are in the folder of this new member. <see cref="WriteIdentity"/> with the new member
    /// ends the recovery.
    /// </summary>
    public void WriteRecovering(NodeId node, ShardId shard) => WriteLines(RecoveringName, [Format, node.ToString(), shard.ToString()]);

    /// <summary>Returns the shard that this node was about to found; null if there is none.</summary>
    public ShardId? ReadFounding()
    {
        if (ReadLines(FoundingName) is not { } lines) return null;
        return lines.Length >= 2 && ShardId.TryParse(lines[1], out ShardId shard) ? shard : throw Damaged(FoundingName);
    }

    /// <summary>Writes that this node is about to found a shard. Call this before its slots are requested.</summary>
    public void WriteFounding(ShardId shard) => WriteLines(FoundingName, [Format, shard.ToString()]);

    /// <summary>Returns true if this member has created its shard from a list, and the shard has never had two voters.</summary>
    public bool AwaitsSecondVoter(FolderIdentity who) =>
        ReadLinesIfWhole(AwaitsVoterName) is { } lines && lines.SequenceEqual(LinesOf(who));

    /// <summary>Writes that a new shard must not serve before it has two voters. Call this before <see cref="WriteIdentity"/>.</summary>
    public void BeginWaitForSecondVoter(FolderIdentity who) => WriteLines(AwaitsVoterName, LinesOf(who));

    /// <summary>Writes that the shard may serve with any number of voters.</summary>
    public void EndWaitForSecondVoter() => Remove(AwaitsVoterName);

    /// <summary>Returns the founding by another node that this node agreed to; null if there is none.</summary>
    public FoundingConsent? ReadConsent()
    {
        if (ReadLines(ConsentName) is not { } lines) return null;
        return lines.Length >= 4 && ShardId.TryParse(lines[1], out ShardId shard) && NodeId.TryParse(lines[2], out NodeId founder)
            ? new FoundingConsent(shard, founder, lines[3]) : throw Damaged(ConsentName);
    }

    /// <summary>
    /// Writes that this node agrees to a founding. Call this before the node answers. The consent means nothing once the node is in a
    /// shard.
    /// </summary>
    public void WriteConsent(FoundingConsent consent) =>
        WriteLines(ConsentName, [Format, consent.Shard.ToString(), consent.Founder.ToString(), consent.ApiAddress]);

    /// <summary>
    /// True if this folder never belonged to a shard: none was founded, joined or lost here. A join that only began does not count.
    /// </summary>
    public bool IsEmpty => ReadIdentityFile() is null && !files.Exists(Path.Combine(folder, IdentityName + SuperfluousName));

    /// <summary>Returns the content of a small file whose format belongs to the caller; null if there is no such file.</summary>
    /// <param name="name">The file's name in this folder.</param>
    public byte[]? Read(string name)
    {
        string path = Path.Combine(folder, name);
        if (!files.Exists(path)) return null;
        using IFile file = files.Open(path);
        byte[] bytes = new byte[file.Length];
        int read = file.Read(0, bytes);
        return bytes[..read];
    }

    /// <summary>Replaces a whole small file durably: writes a new file beside it, syncs it, renames it, and syncs the folder.</summary>
    /// <param name="name">The file's name in this folder.</param>
    /// <param name="bytes">The new content.</param>
    public void Replace(string name, byte[] bytes)
    {
        ArgumentNullException.ThrowIfNull(bytes);
        string path = Path.Combine(folder, name);
        string temporary = path + ".new";
        if (files.Exists(temporary)) files.Delete(temporary);
        using (IFile file = files.Create(temporary, bytes.Length))
        {
            file.Write(0, bytes);
            file.Sync();
        }

        files.Rename(temporary, path);
        files.SyncFolder(folder);
    }

    /// <summary>Returns true if the member has a log. A member of a shard without a log has lost it.</summary>
    public bool HasLog(NodeId node) => files.Exists(LogOf(node)) && files.List(LogOf(node)).Count > 0;

    /// <summary>Returns the lines of a small file, of which the first is <see cref="Format"/>; null if there is no such file.</summary>
    internal string[]? ReadLines(string name)
    {
        if (Read(name) is not { } bytes) return null;
        string[] lines = Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines.Length == 0 || lines[0] != Format) throw Damaged(name);
        if (!lines[^1].StartsWith(SumWord, StringComparison.Ordinal)) return lines; // written by an earlier version, without a checksum
        return lines[^1] == SumOf(lines[..^1]) ? lines[..^1] : throw Damaged(name);
    }

    /// <summary>Returns the lines of a small file; null if there is no such file or it is damaged.</summary>
    internal string[]? ReadLinesIfWhole(string name)
    {
        try
        {
            return ReadLines(name);
        }
        catch (LogDamagedException)
        {
            return null;
        }
    }

    /// <summary>
    /// Replaces a small file durably. Its last line is a checksum. The file of a join has none, because its
    /// last lines are addresses.
    /// </summary>
    internal void WriteLines(string name, IReadOnlyList<string> lines)
    {
        IEnumerable<string> all = name == JoiningName ? lines : lines.Append(SumOf(lines));
        Replace(name, Encoding.UTF8.GetBytes(string.Join('\n', all) + "\n"));
    }

    /// <summary>Replaces a small file that a start needs, and its copy.</summary>
    internal void WriteTwice(string name, IReadOnlyList<string> lines)
    {
        WriteLines(name, lines);
        WriteLines(name + CopyEnding, lines);
    }

    /// <summary>Ensures that both files exist, are intact, and have this content.</summary>
    internal void KeepTwice(string name, IReadOnlyList<string> lines)
    {
        foreach (string one in new[] { name, name + CopyEnding })
        {
            if (!HasSum(one) || !ReadLines(one)!.SequenceEqual(lines)) WriteLines(one, lines);
        }
    }

    /// <summary>Reads a small file that was written twice. An operator may have deleted one of the two, or one is damaged.</summary>
    /// <param name="name">The file's name.</param>
    /// <param name="parse">Returns what the lines say, or null if gache did not write them.</param>
    /// <returns>The content; null if there is no such file.</returns>
    /// <exception cref="LogDamagedException">Neither can be read.</exception>
    internal T? ReadTwice<T>(string name, Func<string[], T?> parse)
        where T : class
    {
        // Earlier versions write only the first file, and without a checksum. Damage can make a checksum look like content; such a file is
        // read last.
        foreach (string one in new[] { name, name + CopyEnding }.OrderBy(HasDamagedSum))
        {
            if (ReadLinesIfWhole(one) is { } lines && parse(lines) is { } content) return content;
        }

        return files.Exists(Path.Combine(folder, name)) ? throw Damaged(name) : null;
    }

    private bool HasDamagedSum(string name) =>
        !HasSum(name) && Read(name) is { } bytes && Encoding.UTF8.GetString(bytes).Contains(SumWord, StringComparison.Ordinal);

    private bool HasSum(string name)
    {
        if (Read(name) is not { } bytes || ReadLinesIfWhole(name) is null) return false;
        return Encoding.UTF8.GetString(bytes).Contains($"\n{SumWord}", StringComparison.Ordinal);
    }

    private static string SumOf(IEnumerable<string> lines) =>
        SumWord + Crc32C.Compute(Encoding.UTF8.GetBytes(string.Join('\n', lines))).ToString("x8", CultureInfo.InvariantCulture);

    /// <summary>Renames a small file, so that it no longer counts.</summary>
    internal void Remove(string name)
    {
        string path = Path.Combine(folder, name);
        if (!files.Exists(path)) return;
        files.Rename(path, path + SuperfluousName); // kept so that a person can look at it
        files.SyncFolder(folder);
    }

    internal LogDamagedException Damaged(string name) => new(Path.Combine(folder, name), 0, "the content is not in gache's format");
}
