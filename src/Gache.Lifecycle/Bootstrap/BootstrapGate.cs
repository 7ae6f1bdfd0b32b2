using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Replication.Transport;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>Holds the two messages from outside that decide whether an empty node may create a cluster: an init, and a probe.</summary>
/// <remarks>Both last only while their sender repeats them, and neither is written to the folder. Any thread may use this.</remarks>
internal sealed class BootstrapGate(ShardNodeOptions options)
{
    /// <summary>How long an init or a probe counts. So an init that has failed cannot create a cluster days later.</summary>
    public static readonly TimeSpan Validity = TimeSpan.FromSeconds(10);

    private volatile Message? init;
    private volatile Message? listedInit;
    private volatile Message? probe;

    /// <summary>True if this node has got an init recently.</summary>
    public bool HasInit => IsValid(init) || (init is not null && Planted.Is(PlantedFault.InitNeverExpires));

    /// <summary>Why this node must not consent to a new cluster now; null if it may. An init at any node of its list counts.</summary>
    public string? ConsentVeto => IsValid(listedInit) ? Objection : Veto;

    /// <summary>Why this node must not create a cluster now; null if it may.</summary>
    public string? Veto => Objection ?? (AwaitsInit ? InitAdvice(options.ClusterCreator!) : null);

    /// <summary>Says which living shard had a member at this address; null if no probe has said so recently.</summary>
    public string? Objection => IsValid(probe) ? probe!.Text : null;

    private bool AwaitsInit =>
        options is { BootstrapsManually: true, ClusterCreator: not null }
        && !HasInit
        && !Planted.Is(PlantedFault.ClusterCreatedWithoutInit);

    /// <summary>Tells the operator of a waiting node what to do.</summary>
    public static string InitAdvice(string apiAddress) =>
        "with --bootstrap manual, no cluster is created automatically. "
        + $"Run gache cluster init --at {apiAddress} to create a new, empty cluster. If a cluster already exists, do not run that command: "
        + "add one of the cluster's members to --raft-join. To restore lost data, run the command with --from BACKUP";

    /// <summary>Notes that an operator wants a new cluster.</summary>
    public void NoteInit() => init = new Message(options.Time.GetTimestamp(), "");

    /// <summary>Notes whether a listed node has an init. The first node may lack the option, and so not wait for one.</summary>
    public void NoteList(IEnumerable<FolderReport> reports)
    {
        bool hasInit = reports.Any(report => report is { HasInit: true, First: { } first } && IsCreator(first));
        listedInit = hasInit ? new Message(options.Time.GetTimestamp(), "") : null;

        bool IsCreator(string address) => options.ClusterCreator is { } creator && BootstrapRule.Same(address, creator);
    }

    /// <summary>Notes the probe for a listed member that was at this address. It counts if this node has that list, or none.</summary>
    /// <param name="dialler">The member that probes.</param>
    /// <param name="former">The member that was here.</param>
    public void NoteProbe(PeerIdentity dialler, NodeId former)
    {
        if (options.ClusterCreator is null || !FounderGuard.IsMeantFor(dialler, options.BootstrapList)) return;
        string text = $"this address ({options.RaftAddress}) belonged to a member of shard {dialler.Shard}, "
            + $"and that shard is still running. To rejoin that shard, add {dialler.ApiAddress} to --raft-join. "
            + $"To use this address for another database, run gache cluster remove {former} --at {dialler.ApiAddress}";
        probe = new Message(options.Time.GetTimestamp(), text);
    }

    private bool IsValid(Message? message) => message is not null && options.Time.GetElapsedTime(message.Timestamp) < Validity;

    private sealed record Message(long Timestamp, string Text);
}
