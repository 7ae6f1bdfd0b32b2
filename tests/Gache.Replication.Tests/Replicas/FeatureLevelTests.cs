using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Gache.Store.Transactions;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>
/// Checks that commands which earlier versions cannot apply are used only after an operator's word, and only if no member has such a
/// version (P5).
/// </summary>
public sealed class FeatureLevelTests
{
    private const uint Later = FeatureLevels.Latest + 1;

    private static readonly TxnCommand Touch = new([], [new TxnOperation(TxnOperationKind.Touch, "{t}a"u8.ToArray(), TtlMilliseconds: 60_000)], []);
    private static readonly TxnCommand Plain = new([], [new TxnOperation(TxnOperationKind.Set, "{t}a"u8.ToArray(), "1"u8.ToArray())], []);
    private static readonly TxnCommand Spanning = Plain with { Compare = [new TxnCompare("other"u8.ToArray(), null, Exists: false)] };

    [Fact]
    public void Until_an_operator_upgrades_the_shard_new_commands_are_refused_and_the_way_back_is_open()
    {
        using Room room = OfAnEarlierVersion(3);
        Assert.Null(Write(room, Plain));
        Refusal? refusal = Write(room, Touch);
        Assert.Equal(RefusalCode.MemberTooOld, refusal?.Code);
        Assert.Contains("run gache cluster upgrade", refusal!.Detail, StringComparison.Ordinal);
        Assert.All(room.Seats, seat => Assert.Equal(FeatureLevels.First, seat.FeatureLevel));
        Restart(room, room.Seats[2], FeatureLevels.First);

        Restart(room, room.Seats[2], FeatureLevels.Latest);
        Assert.Equal(new LevelAnswer(null, FeatureLevels.First, FeatureLevels.Latest), room.Answered(room.Leader.Replica.UpgradeAsync()));
        Assert.Null(Write(room, Touch));
        room.Until("all have switched", () => room.Seats.All(seat => seat.FeatureLevel == FeatureLevels.Latest));
        Assert.Equal(new LevelAnswer(null, FeatureLevels.Latest, FeatureLevels.Latest), room.Answered(room.Leader.Replica.UpgradeAsync()));
    }

    [Fact]
    public void An_upgrade_is_refused_with_the_names_of_the_members_that_are_too_old_or_not_heard()
    {
        using Room room = OfAnEarlierVersion(3);
        Seat old = room.Seats[2];
        Restart(room, old, FeatureLevels.First);
        AssertNames(old, "runs an earlier version", room.Answered(room.Leader.Replica.UpgradeAsync()).Refusal);
        AssertNames(old, "runs an earlier version", Write(room, Touch));

        // A leader that has just started has not met the absent member.
        old.Kill();
        room.Leader.Kill();
        Seat only = room.Seats[0].IsUp ? room.Seats[0] : room.Seats[1];
        Seat other = only == room.Seats[0] ? room.Seats[1] : room.Seats[0];
        only.Kill();
        only.Start();
        other.Start();
        room.Until("one leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        AssertNames(old, "has not responded", room.Answered(room.Leader.Replica.UpgradeAsync()).Refusal);
        Assert.All([only, other], seat => Assert.Equal(FeatureLevels.First, seat.FeatureLevel));
    }

    [Fact]
    public void Only_the_leader_upgrades_and_without_followers_it_reports_an_unknown_outcome()
    {
        using Room room = OfAnEarlierVersion(3);
        Seat follower = room.Seats.First(seat => !seat.Leads);
        Assert.Equal(RefusalCode.NotLeader, room.Answered(follower.Replica.UpgradeAsync()).Refusal?.Code);

        Seat leader = room.Leader;
        room.Loses = (from, to, _) => from == leader || to == leader;
        Assert.Contains(room.Answered(leader.Replica.UpgradeAsync()).Refusal?.Code, new RefusalCode?[] { RefusalCode.LeadershipLost, RefusalCode.Timeout });
    }

    [Fact]
    public void Adopting_the_slots_of_a_lost_shard_raises_the_level_only_as_far_as_it_needs()
    {
        using Room room = OfAnEarlierVersion(3);
        Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(new AdoptCommand(new ShardId(9), 0, 0, new SlotSet(), IsSuccessor: true).Encode()).AsTask()).Refusal);
        room.Until("all have switched", () => room.Seats.All(seat => seat.FeatureLevel == FeatureLevels.Second));
        Assert.Equal(RefusalCode.MemberTooOld, Write(room, Spanning)?.Code);
    }

    /// <summary>The first upgrade comes while the command that begins the move is in the log, but not applied.</summary>
    [Fact]
    public void A_shard_is_not_upgraded_while_a_slot_is_leaving()
    {
        using Room room = Room.OfVoters(3, level: FeatureLevels.Second);
        Replica leader = room.Leader.Replica;
        Task<WriteAnswer> left = leader.WriteAsync(new SlotsCommand(CommandKind.Leave, new(9), false, SlotSet.Of(7, 7)).Encode()).AsTask();
        Task<LevelAnswer> early = leader.UpgradeAsync();
        Assert.False(left.IsCompleted);
        Assert.Equal(RefusalCode.SlotsLeaving, room.Answered(early).Refusal?.Code);
        Assert.Equal(FeatureLevels.Second, room.Leader.FeatureLevel);

        Assert.Null(room.Answered(leader.WriteAsync(new SlotCommand(CommandKind.Keep, 7, 1).Encode()).AsTask()).Refusal);
        Assert.Equal(new LevelAnswer(null, FeatureLevels.Second, FeatureLevels.Latest), room.Answered(leader.UpgradeAsync()));
    }

    [Fact]
    public void The_leader_counts_transactions_on_several_slots()
    {
        using Room room = Room.OfVoters(3);
        Assert.Null(Write(room, Plain));
        Assert.Null(Write(room, Spanning));
        Assert.Equal(1, room.Leader.Replica.Counters.CommandsAcrossSlots);
    }

    [Fact]
    public void A_new_shard_uses_everything_at_once_also_under_the_next_leader_and_while_a_member_is_away()
    {
        using Room room = Room.OfVoters(3);
        Assert.Null(Write(room, Touch));
        room.Until("all have switched", () => room.Seats.All(seat => seat.FeatureLevel == FeatureLevels.Latest));

        // The next leader starts with the stored level. It has not met the absent member since its start.
        room.Leader.Kill();
        room.Until("another leads", () => room.Seats.Count(seat => seat.Leads && seat.Core.HasCommittedInTerm) == 1);
        Assert.Null(Write(room, Touch));
    }

    [Fact]
    public void After_an_upgrade_a_node_of_an_earlier_version_cannot_join_and_a_downgraded_member_learns_why()
    {
        using Room room = Room.OfVoters(1);
        Seat old = room.AddSeat();
        old.KnownLevel = FeatureLevels.First;
        JoinAnswer answer = room.Answered(old.AskToJoin(room.Leader));
        Assert.Equal(RefusalCode.MemberTooOld, answer.Refusal?.Code);
        PeerIdentity leader = room.Leader.Identity;
        Assert.Contains(
            "Upgrade that node",
            room.Leader.Replica.Judge(leader with { Node = old.Node, FeatureLevel = FeatureLevels.First }, leader.Node),
            StringComparison.Ordinal);

        old.KnownLevel = FeatureLevels.Latest;
        room.Join(old);
        room.Until("two vote", () => room.Leader.Core.Configuration.Voters.Length == 2);
    }

    [Fact]
    public void A_folder_with_commands_of_a_newer_version_is_refused_and_stays_as_it_is()
    {
        using var room = new Room();
        Seat seat = room.AddSeat();
        var who = new FolderIdentity(new NodeId(1), new ShardId(2), new ClusterId(3));
        ReplicaStart.Found(seat.Disk, seat.Data, who, new([new(who.Node, "", "")], [who.Node]), null, Room.LogSizes, room.Random, Later);
        seat.Data.WriteIdentity(who);
        AssertRefused(seat, who);
    }

    [Fact]
    public void A_folder_with_a_snapshot_of_a_newer_version_is_refused_and_stays_as_it_is()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        var who = new FolderIdentity(seat.Node, seat.Identity.Shard, seat.Identity.Cluster);
        seat.Kill();
        var snapshots = new SnapshotFolder(seat.Disk, seat.Data.SnapshotsOf(who.Node), who.Shard);
        using (SnapshotWriter writer = snapshots.Write(new SnapshotFileHead(who.Shard, new(1, 1, new([new(who.Node, "", "")], [who.Node])), Later, default, 0))) writer.Finish();
        AssertRefused(seat, who);
    }

    private static void AssertRefused(Seat seat, FolderIdentity who)
    {
        string before = Describe(seat.Disk, Seat.Folder);
        var refused = Assert.Throws<LogFormatException>(() => ReplicaStart.OpenOrStaySilent(seat.Disk, seat.Data, who, Room.LogSizes, Room.CoreSizes, new Random(1)));
        Assert.EndsWith(
            $"has feature level {Later}, but this version of gache supports only {FeatureLevels.Latest}. "
            + "Start the version that wrote the file, or a newer one",
            refused.Message,
            StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        Assert.Equal(before, Describe(seat.Disk, Seat.Folder));
    }

    /// <summary>Returns the path and the content of every file in a folder.</summary>
    private static string Describe(SimulatedFileSystem disk, string folder)
    {
        var text = new StringBuilder();
        foreach (string name in disk.List(folder))
        {
            using IFile file = disk.Open($"{folder}/{name}");
            byte[] content = new byte[file.Length];
            file.Read(0, content);
            text.AppendLine(CultureInfo.InvariantCulture, $"{file.Path} {Convert.ToHexString(SHA256.HashData(content))}");
        }

        foreach (string inner in disk.ListFolders(folder)) text.Append(Describe(disk, $"{folder}/{inner}"));
        return text.ToString();
    }

    private static void AssertNames(Seat member, string why, Refusal? refusal)
    {
        Assert.Equal(RefusalCode.MemberTooOld, refusal?.Code);
        Assert.Contains($"node {member.Node} at {member.ApiAddress} {why}", refusal!.Detail, StringComparison.Ordinal);
        Assert.Single(refusal.Detail.Split(" at ").Skip(1));
    }

    /// <summary>Returns a shard that an earlier version founded and whose members were upgraded.</summary>
    private static Room OfAnEarlierVersion(int voters) => Room.OfVoters(voters, level: FeatureLevels.First);

    private static Refusal? Write(Room room, TxnCommand command) => room.Answered(room.Leader.Replica.WriteAsync(command.Encode()).AsTask()).Refusal;

    private static void Restart(Room room, Seat seat, uint level)
    {
        seat.Kill();
        seat.KnownLevel = level;
        seat.Start();
        room.Until("it follows, and a leader leads", () => room.Seats.Any(each => each.Leads && each.Core.HasCommittedInTerm) && seat.Core.IsLeaderHeard);
    }
}
