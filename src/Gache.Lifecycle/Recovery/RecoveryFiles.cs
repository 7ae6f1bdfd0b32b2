using System.Globalization;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle.Recovery;

/// <summary>
/// The small files of a data folder that record recoveries. Each names the member or shard that it is for, and means nothing to others.
/// </summary>
public sealed class RecoveryFiles(DataFolder folder)
{
    /// <summary>The file that makes the next start recover a shard.</summary>
    public const string WishName = "recover";

    /// <summary>The file that says when the member heard a leader.</summary>
    public const string LeaderName = "leader";

    private const string SucceedsName = "succeeds";
    private const string SuccessorName = "succeeded";
    private const string AdoptedWord = "adopted"; // in place of addresses
    private const string StoppedName = "stopped";
    private const string CommittedName = "committed";
    private const string ConflictName = "conflict";
    private const string OutlivedName = "outlived";

    /// <summary>
    /// Writes a file, unless the disk is full. That must not end a node, because reads and deletes continue (P10). The caller tries again
    /// later.
    /// </summary>
    /// <returns>False if the disk is full, or the folder was deleted. The replica reports both.</returns>
    internal static bool TryUnlessFull(Action write)
    {
        try
        {
            write();
            return true;
        }
        catch (FileFailedException failure) when (failure.IsDiskFull || failure.ErrorNumber == ErrorNumbers.NotFound)
        {
            return false;
        }
    }

    /// <summary>Returns true if an operator wants the next start to make a new shard from this member's data.</summary>
    public bool IsWanted(FolderIdentity who)
    {
        ArgumentNullException.ThrowIfNull(who);
        if (folder.ReadLines(WishName) is not { } lines) return false;
        if (lines.Length < 3 || !NodeId.TryParse(lines[1], out NodeId node) || !ShardId.TryParse(lines[2], out ShardId shard))
            throw folder.Damaged(WishName);
        return (node, shard) == (who.Node, who.Shard);
    }

    /// <summary>Asks the next start to make a new shard from this member's data.</summary>
    public void WriteWish(FolderIdentity who)
    {
        ArgumentNullException.ThrowIfNull(who);
        folder.WriteLines(WishName, [DataFolder.Format, who.Node.ToString(), who.Shard.ToString()]);
    }

    /// <summary>Removes the wish after it was carried out.</summary>
    public void EndWish() => folder.Remove(WishName);

    /// <summary>Returns the shards that this one was recovered from or took slots over from, the latest first.</summary>
    public IReadOnlyList<SucceededShard> ReadSucceeded(ShardId own)
    {
        return folder.ReadTwice(SucceedsName, lines =>
        {
            if (lines.Length < 2 || !ShardId.TryParse(lines[1], out ShardId named)) return null;
            SucceededShard?[] read = [.. lines.Skip(2).Select(ReadShard)];
            if (read.Contains(null)) return null;
            SucceededShard[] shards = read!;

            // A recovery from this shard may have ended between this file and the identity. The list then begins with this shard.
            return named == own ? shards : shards.Length > 0 && shards[0].Shard == own ? shards[1..] : [];
        }) ?? [];
    }

    private static SucceededShard? ReadShard(string line)
    {
        string[] words = line.Split(' ');
        bool isRead = ShardId.TryParse(words[0], out ShardId shard) & TryReadTime(words.ElementAtOrDefault(1), out DateTimeOffset at);
        bool isAdopted = words is [_, _, AdoptedWord];
        return isRead ? new SucceededShard(shard, at, isAdopted ? [] : words[2..], isAdopted) : null;
    }

    /// <summary>Writes the list of shards that this one has replaced. Call this before the node belongs to the shard.</summary>
    public void WriteSucceeded(ShardId own, IReadOnlyList<SucceededShard> shards)
    {
        ArgumentNullException.ThrowIfNull(shards);
        if (shards.Count > 0 || ReadSucceeded(own).Count > 0) folder.WriteTwice(SucceedsName, LinesOf(own, shards));
    }

    /// <summary>Ensures that two intact files have this list. One of them may be damaged.</summary>
    public void KeepSucceeded(ShardId own, IReadOnlyList<SucceededShard> shards)
    {
        ArgumentNullException.ThrowIfNull(shards);
        if (shards.Count > 0) folder.KeepTwice(SucceedsName, LinesOf(own, shards));
    }

    private static string[] LinesOf(ShardId own, IReadOnlyList<SucceededShard> shards) =>
        [DataFolder.Format, own.ToString(), .. shards.Select(LineOf)];

    private static string LineOf(SucceededShard one) =>
        string.Join(' ', [one.Shard.ToString(), TimeText(one.At), .. one.IsAdopted ? [AdoptedWord] : one.ApiAddresses]);

    /// <summary>Returns the shard that replaced this one; null if none is known.</summary>
    public Successor? ReadSuccessor(ShardId own)
    {
        if (folder.ReadLines(SuccessorName) is not { } lines) return null;
        if (lines.Length < 5
            || !ShardId.TryParse(lines[1], out ShardId named)
            || !ShardId.TryParse(lines[2], out ShardId shard)
            || !TryReadTime(lines[3], out DateTimeOffset at))
        {
            throw folder.Damaged(SuccessorName);
        }

        return named == own ? new Successor(shard, at, lines[4], lines.ElementAtOrDefault(5) == AdoptedWord) : null;
    }

    /// <summary>Returns the same, or null if the file is damaged.</summary>
    public Successor? ReadSuccessorIfWhole(ShardId own)
    {
        try
        {
            return ReadSuccessor(own);
        }
        catch (LogDamagedException)
        {
            return null;
        }
    }

    /// <summary>Writes that another shard replaced this one. The member then neither votes nor serves, also after a restart.</summary>
    public void WriteSuccessor(ShardId own, Successor successor)
    {
        ArgumentNullException.ThrowIfNull(successor);
        string[] lines = [DataFolder.Format, own.ToString(), successor.Shard.ToString(), TimeText(successor.At), successor.ApiAddress];
        folder.WriteLines(SuccessorName, successor.IsAdopter ? [.. lines, AdoptedWord] : lines);
    }

    /// <summary>Removes the name of the shard that replaced this one, because this one continues after all.</summary>
    public void EndSuccessor() => folder.Remove(SuccessorName);

    /// <summary>Returns the shards that were recovered from this one while it served.</summary>
    public IReadOnlyList<ShardId> ReadOutlived(ShardId own) =>
        folder.ReadLinesIfWhole(OutlivedName) is [_, var name, .. var lines] && ShardId.TryParse(name, out ShardId named) && named == own
            ? [.. lines.Select(static line => ShardId.TryParse(line, out ShardId shard) ? shard : default)
                .Where(static shard => !shard.IsNone)]
            : [];

    /// <summary>Writes these shards. This one continues, even when nobody is left who can say that both served.</summary>
    public void WriteOutlived(ShardId own, IReadOnlyList<ShardId> shards) =>
        folder.WriteLines(OutlivedName, [DataFolder.Format, own.ToString(), .. shards.Select(shard => shard.ToString())]);

    /// <summary>Returns the times at which the member heard a leader, as far as they were noted.</summary>
    /// <remarks>
    /// For a shard that was just recovered, these are the times of the old one. Another shard that was recovered meanwhile must learn that
    /// it served.
    /// </remarks>
    public LeaderTimes ReadLeaderTimes(ShardId own)
    {
        if (folder.ReadLinesIfWhole(LeaderName) is not [_, var name, .. var lines] || !ShardId.TryParse(name, out ShardId named))
            return LeaderTimes.None;
        if (named != own && named != ReadSucceeded(own).FirstOrDefault(static old => !old.IsAdopted)?.Shard) return LeaderTimes.None;
        var times = new List<LedTime>();
        foreach (string line in lines)
        {
            string[] words = line.Split(' ');
            if (words.Length >= 2 && TryReadTime(words[0], out DateTimeOffset since) && TryReadTime(words[1], out DateTimeOffset last))
                times.Add(new LedTime(since, last));
        }

        return new LeaderTimes(times);
    }

    /// <summary>Notes when the member heard a leader.</summary>
    public void WriteLeaderTimes(ShardId own, LeaderTimes times)
    {
        ArgumentNullException.ThrowIfNull(times);
        folder.WriteLines(
            LeaderName,
            [DataFolder.Format, own.ToString(), .. times.Times.Select(time => $"{TimeText(time.Since)} {TimeText(time.Last)}")]);
    }

    /// <summary>
    /// Returns index and term of the last entry in a member's log that was known to be committed when it was noted; 0 if there is no note.
    /// </summary>
    public (ulong Index, ulong Term) ReadCommitted(NodeId own) =>
        folder.ReadLinesIfWhole(CommittedName) is [_, var name, var index, var term, ..]
        && NodeId.TryParse(name, out NodeId named) && named == own
        && ulong.TryParse(index, CultureInfo.InvariantCulture, out ulong last)
        && ulong.TryParse(term, CultureInfo.InvariantCulture, out ulong of)
            ? (last, of)
            : default;

    /// <summary>
    /// Notes the last committed entry, if there are other members. One of them may come back from an older copy of its folder and lead.
    /// Without the note, a restarted member would give up acknowledged writes for it.
    /// </summary>
    public void WriteCommitted(ReplicaStatus status)
    {
        ArgumentNullException.ThrowIfNull(status);
        if (status.Members.Count < 2 || status.CommitTerm == 0) return;
        folder.WriteLines(
            CommittedName,
            [DataFolder.Format, status.Node.ToString(), status.CommitIndex.ToString(CultureInfo.InvariantCulture),
                status.CommitTerm.ToString(CultureInfo.InvariantCulture)]);
    }

    /// <summary>
    /// Returns the leader and the log entry where this member's acknowledged writes differ from those of its shard, or null.
    /// </summary>
    public (NodeId Leader, ulong Index)? ReadConflict(NodeId own) =>
        folder.ReadLinesIfWhole(ConflictName) is [_, var name, var leader, var index, ..]
        && NodeId.TryParse(name, out NodeId named) && named == own
        && NodeId.TryParse(leader, out NodeId other) && ulong.TryParse(index, CultureInfo.InvariantCulture, out ulong at)
            ? (other, at)
            : null;

    /// <summary>
    /// Records such a difference. After a restart, too, the member then takes no part, and does not report that the others have everything.
    /// </summary>
    public void WriteConflict(NodeId own, NodeId leader, ulong index) =>
        folder.WriteLines(
            ConflictName, [DataFolder.Format, own.ToString(), leader.ToString(), index.ToString(CultureInfo.InvariantCulture)]);

    /// <summary>Returns why this recovered shard takes no more writes; null if it takes them.</summary>
    public GivenWay? ReadStopped(ShardId own)
    {
        if (folder.ReadLines(StoppedName) is not { } lines) return null;
        if (lines.Length < 3 || !ShardId.TryParse(lines[1], out ShardId named)) throw folder.Damaged(StoppedName);
        return named == own
            ? new GivenWay(lines[2], ShardId.TryParse(lines.ElementAtOrDefault(3), out ShardId other) ? other : default)
            : null;
    }

    /// <summary>Writes that the shard takes no more writes, also after a restart.</summary>
    /// <param name="own">The shard.</param>
    /// <param name="given">The reason.</param>
    public void WriteStopped(ShardId own, GivenWay given)
    {
        ArgumentNullException.ThrowIfNull(given);
        folder.WriteLines(StoppedName, [DataFolder.Format, own.ToString(), given.Why.ReplaceLineEndings(" "), given.For.ToString()]);
    }

    private static string TimeText(DateTimeOffset time) => time.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);

    private static bool TryReadTime(string? text, out DateTimeOffset time)
    {
        bool isRead = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long milliseconds)
            && milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        time = isRead ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds) : default;
        return isRead;
    }
}
