using System.Text;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;

namespace Gache.Node.Commands;

/// <summary>Takes long calls that may only read to a follower (P20). It has both ends of <see cref="NodeQuestion.NameReaders"/>.</summary>
/// <remarks>See DESIGN.md, "Long reads". Any thread may use it.</remarks>
internal sealed class LongReadRouter
{
    /// <summary>The refusal of a member that does not know yet which of its slots are outdated (P9).</summary>
    public static readonly Refusal Unsure = new(RefusalCode.NotServing, "the member has not compared its slots with other shards yet");

    private static readonly Refusal NotNamed = new(RefusalCode.NotLeader, "the shard's leader does not answer");

    /// <summary>While a read runs, the leader is asked this often whether it still hears the reader.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan WriterRemembered = TimeSpan.FromMinutes(1);

    private readonly Router router;
    private readonly AllNodes nodes;

    /// <summary>The scripts whose last long run changed keys. Two scripts may share a place, and then one is forgotten.</summary>
    private readonly Writer?[] writers = new Writer?[256];

    /// <summary>Creates the part, and lets this node reply to the questions of others.</summary>
    /// <param name="router">Finds and calls other nodes.</param>
    /// <param name="nodes">Asks the leaders.</param>
    /// <param name="shard">Returns this node's shard; null while the node starts.</param>
    public LongReadRouter(Router router, AllNodes nodes, Func<IShard?> shard)
    {
        (this.router, this.nodes) = (router, nodes);
        nodes.ReplyTo(NodeQuestion.NameReaders, _ => shard()?.Status is { Role: ReplicaRole.Leader } status
            ? Encoding.UTF8.GetBytes($"{string.Join('\n', status.Readers)}\n")
            : default(ReadOnlyMemory<byte>));
    }

    /// <summary>Returns true if a long call should go to a follower first.</summary>
    public bool MayTake(CommandCall call) =>
        call is { MayOnlyRead: true, NeedsLeader: false } && (call.IsReadOnly || !ScriptsOf(call).Any(IsWriter));

    /// <summary>Returns true if a script of the call names a write command in quotes. It may still reach that command.</summary>
    public static bool NamesWrite(CommandCall call) =>
        !call.IsReadOnly && call.Commands.Select(static one => one.Script).OfType<Script>().Distinct().Any(NamesWrite);

    /// <summary>Records a long run at a leader. A script that has written skips the follower for a while, so it runs once less.</summary>
    public void Note(CommandCall call, bool hasChanged)
    {
        if (!call.MayOnlyRead || call.IsReadOnly) return;
        foreach (uint script in ScriptsOf(call))
            writers[script % writers.Length] = hasChanged ? new Writer(script, router.Time.GetTimestamp()) : null;
    }

    /// <summary>Runs a call at the first member that can, of those that the leader names.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="leader">The leader; null for this node.</param>
    /// <param name="slot">The slot of the call.</param>
    /// <param name="namesWrite">True to try the first member last. A script that writes must not wait behind the reads there.</param>
    /// <param name="askAsync">Runs the call at a member, or at this node if the member is null.</param>
    /// <param name="gone">Ends the call.</param>
    /// <returns>The result; null if the leader must run the call.</returns>
    public async Task<ShardResult?> TryAsync(
        IShard own, ClusterPeer? leader, int slot, bool namesWrite, Func<ClusterPeer?, CancellationToken, Task<ShardResult>> askAsync,
        CancellationToken gone)
    {
        NodeReply named = await AskForReadersAsync(leader).ConfigureAwait(false);
        if (named.IsUnreachable) return ShardResult.Refused(NotNamed); // a leader that is only busy must not get the call
        string[] readers = ReadersIn(named) ?? [];
        if (namesWrite && readers is [var first, .. var others]) readers = [.. others, first];
        foreach (string address in readers)
        {
            bool isOwn = address == own.Status.Own?.ApiAddress;
            ClusterPeer? reader = isOwn ? null : router.NodeAt(address);
            if (reader is null && !isOwn) continue;
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(gone);
            Task<ShardResult> asking = askAsync(reader, ending.Token);
            if (!isOwn && !await EndsWhileNamedAsync(asking, own, slot, address).ConfigureAwait(false)) ending.Cancel();
            ShardResult end = await asking.ConfigureAwait(false);
            if (end.Kind == ShardResultKind.MustRunLong) return null;
            if (gone.IsCancellationRequested || !IsOfReaderAlone(end)) return end;
        }

        return null;
    }

    /// <summary>Returns true if another member would not refuse the call for the same reason.</summary>
    private static bool IsOfReaderAlone(in ShardResult end) => end.Answer.Refusal?.Code
        is RefusalCode.NotLeader or RefusalCode.NotServing or RefusalCode.ShuttingDown or RefusalCode.MemberTooOld;

    private static bool NamesWrite(Script script)
    {
        ReadOnlySpan<byte> text = script.Text;
        foreach (Range part in text.SplitAny("'\""u8))
            if (CommandTable.Find(text[part]) is { IsWrite: true }) return true;

        return false;
    }

    /// <summary>Returns a checksum for each script of a call. The functions of a library differ only by their names.</summary>
    private static IEnumerable<uint> ScriptsOf(CommandCall call) => call.Commands.Where(static one => one.Script is not null)
        .Select(static one => Crc32C.Compute(one.Row.Script == ScriptArgument.Function ? one.Args.Span(1) : one.Script!.Hash));

    private bool IsWriter(uint script) => writers[script % writers.Length] is { } writer && writer.Script == script
        && router.Time.GetElapsedTime(writer.WroteAt) < WriterRemembered;

    private Task<NodeReply> AskForReadersAsync(ClusterPeer? leader) =>
        nodes.AskAsync(leader, NodeQuestion.NameReaders, default, AllNodes.Timeout, isForLeader: true);

    /// <summary>Returns the API addresses of a shard's readers; null if the node does not lead, or has not answered.</summary>
    private static string[]? ReadersIn(NodeReply reply) =>
        reply.Body.IsEmpty ? null : Encoding.UTF8.GetString(reply.Body.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Waits for a read. Returns false if the leader has stopped naming its reader, which may be paused or cut off.</summary>
    private async Task<bool> EndsWhileNamedAsync(Task reading, IShard own, int slot, string address)
    {
        Task<NodeReply>? asking = null;
        while (true)
        {
            await reading.WaitAsync(CheckInterval, router.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (reading.IsCompleted) return true;
            if (asking is { IsCompleted: false }) continue;
            if (asking is not null && ReadersIn(await asking.ConfigureAwait(false))?.Contains(address) is false) return false;
            asking = router.Find(own, slot) is { Nowhere: null } leader ? AskForReadersAsync(leader.Peer) : null;
        }
    }

    private sealed record Writer(uint Script, long WroteAt);
}
