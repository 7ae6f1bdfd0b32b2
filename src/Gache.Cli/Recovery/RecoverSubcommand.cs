using System.CommandLine;
using System.Globalization;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Raft.Membership;
using Gache.Replication.Node.Founding;
using Gache.Server.Hosting;
using Gache.Server.Http.Cluster;
using Command = System.CommandLine.Command;

namespace Gache.Cli.Recovery;

/// <summary><c>gache cluster recover --raft-dir DIR</c>: prepares a stopped member, so that its next start founds a new shard with its data.</summary>
internal sealed class RecoverSubcommand(Terminal terminal)
{
    private const int MaxShown = 8;

    private readonly TextWriter output = terminal.Output;

    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal) => new RecoverSubcommand(terminal).Create();

    private Command Create()
    {
        var dirs = new Option<string[]>("--raft-dir", "--data-dir")
        {
            Description = "The data directory of the stopped member to recover the shard from. "
                + "If you give several directories, the command only compares them",
            HelpName = "DIR",
            Required = true,
        };
        var copy = new Option<bool>("--copy")
        {
            Description = "Confirms that the directory is a copy (a backup), and not the member's own directory. "
                + "Needed only if the shard would have a quorum again with that member running",
        };
        var loses = new Option<string?>("--yes-lose")
        {
            Description = "Accepts the data loss without asking. SHARD is the shard's id",
            HelpName = "SHARD",
        };
        var apart = new Option<string?>("--apart")
        {
            Description = "Copies the data to this new directory as a separate database, and does not recover the shard. "
                + "You can inspect the copy while the shard runs",
            HelpName = "NEW",
        };
        var node = new Option<string?>("--node")
        {
            Description = "With --apart: the member whose data is copied, given by the first digits of its id. "
                + "Needed if the directory has the data of several members",
            HelpName = "ID",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what would be done and what would be lost, and changes nothing" };
        Option<string?> loginFile = LoginOption.Create();
        var command = new Command(
            "recover",
            "Recovers a shard that has permanently lost its quorum.\n"
            + "At its next start, this node creates a new shard from its data.\n"
            + "The command shows what is lost and asks for the old shard's id. If other members are only down, start them instead.")
        {
            dirs, copy, loses, dryRun, apart, node, loginFile,
        };
        var yes = new Option<bool>("--yes", "-y") { Hidden = true };
        yes.Validators.Add(result =>
        {
            if (!result.Implicit) result.AddError("recover takes --yes-lose SHARD instead of --yes, with the shard's id");
        });
        command.Options.Add(yes);
        command.SetAction(async (parse, cancel) =>
        {
            string[] folders = parse.GetRequiredValue(dirs);
            if (parse.GetValue(apart) is { } target) return Try(() => new ApartCopy(output, Refuse).Run(folders[0], target, parse.GetValue(node)));
            if (folders is not [var one]) return Compare(folders);
            if (LoginOption.Read(parse, loginFile, null, out Login? login) is { } wrong) return Refuse(ServerExitCode.Usage, wrong);
            return await RecoverAsync(one, login, parse.GetValue(copy), parse.GetValue(loses), parse.GetValue(dryRun), cancel)
                .ConfigureAwait(false);
        });
        return command.WithExamples("gache cluster recover --raft-dir ./node1 --dry-run");
    }

    private async Task<int> RecoverAsync(string dir, Login? login, bool isCopy, string? agreed, bool isDryRun, CancellationToken cancel)
    {
        if (TryRead(dir, out RecoveryView? read, out FolderLock? taken) is { } refused) return refused;
        using (taken)
        {
            RecoveryView picture = read!;
            string location = Path.GetFullPath(dir);
            var rule = RecoveryRule.Of(new DataFolder(RealFileSystem.Instance, location), picture, process: 0);
            (string Address, FolderReport Report)[] answers = await AskAsync(rule.Addresses, login, cancel).ConfigureAwait(false);
            if (answers.FirstOrDefault(one => one.Report.IsRefusal).Address is { } locked)
            {
                return Refuse(
                    ServerExitCode.Usage,
                    $"nothing was done: the shard may be alive, but the login or TLS failed at {locked}. This command needs the "
                    + $"permission --operate there: {LoginOption.Advice}. {RecoveryRule.ForeignRefusalAdvice}");
            }

            foreach (string line in Lines(location, picture, answers)) output.WriteLine(line);
            if (rule.WhyNot(answers) is { } alive) return Refuse(ServerExitCode.FolderNotUsable, alive);
            bool needsOnlyStart = rule.NeedsOnlyStart(answers);
            if (needsOnlyStart && !isCopy && !IsSaidToBeCopy())
                return Refuse(
                    ServerExitCode.Usage,
                    "nothing was done: this member and the reachable members are a majority of the shard. "
                    + $"Start this member instead of recovering the shard. If {location} is a copy (a backup), add --copy");

            if (BetterFolder(picture, answers) is { } better) output.WriteLine(better);
            foreach (string line in Losses(location, picture)) output.WriteLine(line);
            ShardId shard = picture.Who.Shard;
            if (isDryRun)
            {
                output.WriteLine("Nothing was done. To recover the shard, run: "
                    + $"{OwnCommand.Typed} cluster recover --raft-dir {dir}{(needsOnlyStart ? " --copy" : "")} --yes-lose {shard}");
                return ServerExitCode.Stopped;
            }

            if (WhyNotAgreed(shard, agreed) is { } why) return Refuse(ServerExitCode.Usage, $"nothing was done: {why}");
            return Try(() =>
            {
                new RecoveryFiles(new DataFolder(new RealFileSystem(), location)).WriteWish(picture.Who);
                output.WriteLine("done: at its next start, the node creates a new shard from this directory, unless the old shard is alive "
                    + "at that time. Start the node as before. Then let other nodes join it, with empty data directories.");
                return ServerExitCode.Stopped;
            });
        }
    }

    /// <summary>Says which of several folders has the longest log of each shard.</summary>
    private int Compare(string[] dirs)
    {
        var read = new List<(string Dir, RecoveryView Picture)>();
        foreach (string dir in dirs)
        {
            if (TryRead(dir, out RecoveryView? picture, out FolderLock? taken) is { } refused) return refused;
            taken!.Dispose();
            read.Add((dir, picture!));
            output.WriteLine(Head(Path.GetFullPath(dir), picture!));
        }

        foreach (IGrouping<ShardId, (string Dir, RecoveryView Picture)> shard in read.GroupBy(one => one.Picture.Who.Shard))
            output.WriteLine($"The longest log of shard {shard.Key} is in {shard.MaxBy(one => (one.Picture.LastTerm, one.Picture.LastIndex)).Dir}.");
        output.WriteLine("Nothing was done. To recover a shard, name one directory.");
        return ServerExitCode.Stopped;
    }

    /// <summary>Reads a folder whose node is not running. The folder's lock stays taken.</summary>
    /// <returns>The exit code if it cannot be read, else null.</returns>
    private int? TryRead(string dir, out RecoveryView? picture, out FolderLock? taken)
    {
        string path = Path.GetFullPath(dir);
        (picture, taken) = (null, null);
        if (!Directory.Exists(path)) return Refuse(ServerExitCode.FolderNotUsable, $"there is no directory {path}");
        if (FolderLock.Take(path, out taken) is { } words) return Refuse(ServerExitCode.FolderNotUsable, words);
        RecoveryView? read = null;
        int code = Try(() =>
        {
            var files = new OverlayFileSystem(RealFileSystem.Instance); // only the start that carries out the recovery may repair anything
            using ShardRecovery recovery = ShardRecovery.Open(
                files, new DataFolder(files, path), new LogOptions(), Random.Shared, ofTool: new(RealFileSystem.Instance, path));
            read = recovery.View;
            return ServerExitCode.Stopped;
        });
        picture = read;
        if (read is null) taken!.Dispose();
        return read is null ? code : null;
    }

    private int Try(Func<int> work)
    {
        try
        {
            return work();
        }
        catch (Exception failure) when (NodeStart.ExitCodeOf(failure) is not null)
        {
            return Refuse(NodeStart.ExitCodeOf(failure)!.Value, failure.Message);
        }
    }

    /// <summary>Asks all nodes that the folder knows. This includes the member's own address, because a process there runs from another copy.</summary>
    private static async Task<(string Address, FolderReport Report)[]> AskAsync(
        IReadOnlyList<string> addresses, Login? login, CancellationToken cancel)
    {
        using HttpClient http = NodeHttp.CreateClient(login);
        http.MaxResponseContentBufferSize = JoinText.MaxBytes;
        var client = new JoinClient(http);
        FolderReport?[] reports = await Task.WhenAll(addresses.Select(address => client.ReportAsync(address, cancel))).ConfigureAwait(false);
        return [.. addresses.Zip(reports).Where(one => one.Second is not null).Select(one => (one.First, one.Second!))];
    }

    private bool IsSaidToBeCopy()
    {
        if (!terminal.CanAsk) return false;
        output.Write("This member and the reachable members are a majority of the shard. "
            + "Is the directory a copy (a backup), not the member's own? Type yes, or press Enter for no: ");
        output.Flush();
        return terminal.Input.ReadLine()?.Trim() is "yes" or "y";
    }

    /// <summary>Returns null if the shard's id was given, else the reason why the given text is not accepted.</summary>
    private string? WhyNotAgreed(ShardId shard, string? agreed)
    {
        if (agreed is null)
        {
            if (!terminal.CanAsk) return $"recover needs --yes-lose {shard}, because there is no terminal for the confirmation";
            output.Write("To accept this loss and continue, type the shard's id: ");
            output.Flush();
            agreed = terminal.Input.ReadLine()?.Trim() ?? "";
        }

        return ShardId.TryParse(agreed, out ShardId typed) && typed == shard ? null : $"'{agreed}' is not the shard's id. Type the whole id: {shard}";
    }

    private static string Head(string location, RecoveryView picture) => Text(
        $"{location}: node {picture.Who.Node} of shard {picture.Who.Shard}, cluster {picture.Who.Cluster}\n  holds {picture.KeyCount} keys, revision {picture.Revision}, log up to entry {picture.LastIndex} of term {picture.LastTerm}; slots {picture.Slots}");

    private static IEnumerable<string> Lines(string location, RecoveryView picture, (string Address, FolderReport Report)[] answers)
    {
        yield return Head(location, picture);
        foreach (Member other in picture.Configuration.Members.Where(member => member.Id != picture.Who.Node))
        {
            FolderReport? report = answers.FirstOrDefault(one => one.Address == other.ApiAddress).Report;
            string state = report is null ? "it does not answer"
                : report.Shard == picture.Who.Shard ? Text($"it answers; log up to entry {report.LastIndex} of term {report.LastTerm}")
                : report.Node.IsNone ? "it may be starting: a process answers at this address, but does not identify itself"
                : "another node answers at this address";
            yield return $"  other member: {other.Id} at {other.ApiAddress}, {(picture.Configuration.IsVoter(other.Id) ? "voter" : "learner")}: {state}";
        }
    }

    /// <summary>Names a member that has a longer log, so that less would be lost; null if none answers. Use it only if the shard is not alive, because nodes of a
    /// living shard must keep running.</summary>
    private static string? BetterFolder(RecoveryView picture, (string Address, FolderReport Report)[] answers)
    {
        (string Address, FolderReport Report) longest = answers.Where(one => one.Report.Shard == picture.Who.Shard).OrderByDescending(one => (one.Report.LastTerm, one.Report.LastIndex)).FirstOrDefault();
        return longest.Report is { } best && (best.LastTerm, best.LastIndex).CompareTo((picture.LastTerm, picture.LastIndex)) > 0
            ? $"The node at {longest.Address} has a longer log. "
                + "To lose fewer writes, stop that node and recover from its directory instead."
            : null;
    }

    private static IEnumerable<string> Losses(string location, RecoveryView picture)
    {
        yield return "At its next start, the node creates a new shard from this directory alone:";
        yield return "- Writes that only the other members have are permanently lost, even if they were acknowledged. "
            + $"There is no way to list these writes{(picture.HasLostData ? ". This member has also lost some of its own data" : "")}.";
        yield return "- Writes in this directory that were never acknowledged may become part of the data.";
        if (File.Exists(Path.Combine(location, SavedAccess.Name)))
            yield return "- Tokens that were revoked recently may be valid again: check gache access list afterwards.";
        yield return "- Revisions and slot epochs jump far ahead of the old shard's values, so that no number is used twice.";
        yield return "- If the cluster has other shards, start them first. "
            + "Only those shards know which slots have moved away from this shard. If they are down, such slots get two owners.";
        foreach (IGrouping<ShardId, int> peer in picture.Moving.GroupBy(move => move.State.Transfer.Peer, move => move.Slot).OrderBy(group => group.Key))
        {
            string slots = string.Join(", ", peer.Take(MaxShown)) + (peer.Count() > MaxShown ? ", …" : "");
            yield return Text($"- {peer.Count()} slots were moving between this shard and shard {peer.Key} ({slots}). ")
                + "Start a node of that shard first. Otherwise some of these slots may get two owners or no owner. "
                + "The nodes list such slots in /readyz.";
        }
        if (picture.GrantsSlots)
            yield return "- The recovered shard assigns no slots to new shards, because it may have lost the record of an earlier "
                + "assignment. Start each new shard with --add-to, and then move slots to it.";
        if (picture.Configuration.Members.Length > 1)
            yield return "- The other members still belong to the old shard. "
                + "When the new shard serves, move their data directories away, so that they can join it.";
        yield return $"- The old data is kept in {Path.Combine(location, picture.Who.Node.ToString())} until you delete it. "
            + "The disk needs space for a second copy.";
    }

    private int Refuse(int code, string words) => terminal.Refuse(code, words);

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
