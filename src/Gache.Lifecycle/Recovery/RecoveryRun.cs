using System.Collections.Concurrent;
using Gache.Lifecycle.Bootstrap;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Transport;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Lifecycle.Recovery;

/// <summary>The first start after <c>recover</c>. Asks whether the old shard is alive, and makes the new one if it is not.</summary>
/// <param name="options">The node's options.</param>
/// <param name="folder">The node's data folder.</param>
/// <param name="old">The identity in the folder.</param>
/// <param name="process">The random number of this process.</param>
/// <param name="report">Called with the reason why the node waits.</param>
/// <param name="logger">The logger for events.</param>
internal sealed class RecoveryRun(
    ShardNodeOptions options, DataFolder folder, FolderIdentity old, ulong process, Action<string> report, ILogger logger)
{
    private const int MostMet = 64;

    /// <summary>
    /// How long to listen before a decision. Members that are alive dial this node's address within this time, wherever they are.
    /// </summary>
    private static readonly TimeSpan Listen = TimeSpan.FromMilliseconds(1500);

    /// <summary>How long to ask a process again that answers without a report. It may be a member that is starting.</summary>
    private static readonly TimeSpan LongestUnclear = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<string, byte> met = [];
    private readonly ListedNodes listed = new(options.JoinClient, options.ApiAddress);

    /// <summary>The cluster that the folder belongs to.</summary>
    public ClusterId Cluster => old.Cluster;

    /// <summary>This node's report to others that may recover the same shard; null while it reads its folder.</summary>
    public RecoveryClaim? Claim { get; private set; }

    /// <summary>Notes that a member of the old shard dialled this node. It is alive, and will be asked too.</summary>
    /// <returns>False if it is a member of another shard.</returns>
    public bool TryMeet(PeerIdentity dialler)
    {
        if (dialler.Shard != old.Shard) return dialler.Shard.IsNone;
        if (dialler.ApiAddress.Length > 0 && met.Count < MostMet) met.TryAdd(dialler.ApiAddress, 0);
        return true;
    }

    /// <summary>Makes the new shard.</summary>
    /// <returns>The node's new identity.</returns>
    /// <exception cref="ForeignFolderException">The shard is alive, or was recovered elsewhere. The folder is as it was.</exception>
    public async Task<FolderIdentity> RunAsync(CancellationToken cancel)
    {
        report("reading the data directory to recover the shard");
        using ShardRecovery recovery = await options.Threads
            .RunAsync(() => ShardRecovery.Open(options.Files, folder, options.Log, options.Random, options.Replica), cancel)
            .ConfigureAwait(false);
        RecoveryView view = recovery.View;
        await AwaitRightClockAsync(cancel).ConfigureAwait(false);
        Claim = new RecoveryClaim(old.Shard, view.LastTerm, view.LastIndex, IsDecided: false);
        RecoveryRule rule = RecoveryRule.Of(folder, view, process);
        await AwaitDecisionAsync(rule, cancel).ConfigureAwait(false);
        RecoverySight sight = options.AskForSlots is { } ask ? await ask(old.Shard, cancel).ConfigureAwait(false) : RecoverySight.Nothing;
        (FolderIdentity who, SlotSet givenUp, SlotSet gained) =
            await options.Threads.RunAsync(() => recovery.Execute(options.Time.GetUtcNow, sight), cancel).ConfigureAwait(false);
        logger.Recovered(old.Shard, who.Shard, who.Node, view.KeyCount);
        if (givenUp.Count > 0) logger.GaveUpSlots(givenUp);
        if (gained.Count > 0) logger.GainedEmptySlots(gained);
        return who;
    }

    // The times at which shards served decide which one continues. With a clock that was reset, the old shard would seem to be alive.
    private async Task AwaitRightClockAsync(CancellationToken cancel)
    {
        DateTimeOffset served = new RecoveryFiles(folder).ReadLeaderTimes(old.Shard).Last;
        string? words = null;
        while (options.Time.GetUtcNow() is var now && now < served)
        {
            report(words ??= $"this machine's clock ({now:u}) is behind the time when shard {old.Shard} last served requests ({served:u}). "
                + "Correct the clock. If the time stored in the data directory is wrong, stop this node and delete "
                + $"{Path.Combine(folder.Location, RecoveryFiles.LeaderName)}");
            await Task.Delay(AskEvery, options.Time, cancel).ConfigureAwait(false);
        }
    }

    private async Task AwaitDecisionAsync(RecoveryRule rule, CancellationToken cancel)
    {
        long began = options.Time.GetTimestamp();
        bool hasChecked = false; // for a leader in the rest of the cluster
        string? replaced = null; // by a shard that the cluster remembers
        while (true)
        {
            // read before the addresses, so that all who dialled in this time are asked
            bool hasListened = options.RaftAddress is null || options.Time.GetElapsedTime(began) >= Listen;
            string[] addresses = [.. rule.Addresses.Union(options.JoinAddresses).Union(met.Keys.Order(StringComparer.Ordinal))];
            IReadOnlyList<ListedEntry> heard = await listed.AskAsync(addresses, cancel).ConfigureAwait(false);
            (string Address, FolderReport Report)[] reports =
                [.. heard.SelectMany(entry => entry.Answers)
                    .Where(answer => answer.Silence is null)
                    .Select(answer => (answer.Address, answer.Report!))];
            RecoveryDecision decision = rule.Decide(reports, Claim!);
            if (decision.Action == RecoveryAction.Refuse) throw new ForeignFolderException(decision.Text);

            // This node may fail its own TLS, but never its own password. Its name may still lead to the original of a copied directory.
            ListedAnswer? locked = heard
                .SelectMany(entry => entry.Answers.Where(
                    answer => answer.Report == FolderReport.NeedsPassword || !BootstrapRule.Same(entry.Address, options.ApiAddress)))
                .FirstOrDefault(answer => answer.Report is { IsRefusal: true });
            if (decision.Action == RecoveryAction.Wait || locked is not null) hasChecked = false; // look again after a long wait

            string? unclear = reports.FirstOrDefault(one => one.Report == FolderReport.Unclear).Address;
            bool mayBeStarting = unclear is not null && options.Time.GetElapsedTime(began) < LongestUnclear;
            bool goesOn = decision.Action == RecoveryAction.GoOn && hasListened && !mayBeStarting && locked is null;
            if (goesOn && hasChecked && Claim!.IsDecided) return;
            if (!goesOn || !hasChecked) Claim = Claim! with { IsDecided = false };
            report(decision.Action == RecoveryAction.Wait ? decision.Text
                : locked is not null ? $"cannot ask the node at {locked.Address} whether shard {old.Shard} is alive: "
                    + $"{locked.Report!.Objection}. {RecoveryRule.ForeignRefusalAdvice}"
                : mayBeStarting ? $"the node at {unclear} has not reported yet whether shard {old.Shard} is alive"
                : replaced ?? $"asking the members of shard {old.Shard} whether it is alive, before recovering it "
                    + "from this data directory");
            if (!goesOn)
            {
                await Task.Delay(AskEvery, options.Time, cancel).ConfigureAwait(false);
            }
            else if (hasChecked)
            {
                Claim = Claim! with { IsDecided = true };
            }
            else
            {
                if (options.FindLeader is { } find && await find(old.Shard, cancel).ConfigureAwait(false) is { } leader)
                    throw new ForeignFolderException(rule.DescribeLeader(leader));
                Claimant? claimant = options.FindSuccessor is { } look ? await look(old.Shard, cancel).ConfigureAwait(false) : null;
                if (claimant is not null) met.TryAdd(claimant.ApiAddress, 0); // if it is alive, it says whether it continues
                replaced = claimant is null ? null : rule.WhyNot(claimant);
                hasChecked = replaced is null;
                if (!hasChecked) await Task.Delay(AskEvery, options.Time, cancel).ConfigureAwait(false); // until an operator has acted
            }
        }
    }
}
