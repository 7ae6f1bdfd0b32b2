using System.Text;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Admin;

/// <summary>A connection after MONITOR. It reads the feeds of the nodes in rounds, and sends their lines in the order of time.</summary>
internal sealed class ClientMonitor
{
    /// <summary>A node whose last page was larger than this may have more, so the next round begins at once.</summary>
    private const int SmallPageBytes = 8 * 1024;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    /// <summary>How long a round waits for a node. A later round takes a later answer.</summary>
    private static readonly TimeSpan LongestRound = TimeSpan.FromMilliseconds(100);

    /// <summary>How often the feeds are renewed while the client takes long for a round.</summary>
    private static readonly TimeSpan Renewal = MonitorFeed.Lease / 4;

    private readonly RedisSession session;
    private readonly TimeProvider time;
    private readonly Scope scope;
    private readonly bool isOfAllNodes;
    private Dictionary<NodeId, Source> sources = []; // this node has no id here
    private byte[] roundStamp = [];
    private long roundAt;
    private long renewedAt; // all feeds run for a lease from this timestamp on

    private ClientMonitor(RedisSession session)
    {
        (this.session, time, isOfAllNodes) = (session, session.Host.Router.Time, session.TimeForOtherNodes() > TimeSpan.Zero);
        (scope, renewedAt) = (session.Login.Scope, time.GetTimestamp());
    }

    /// <summary>The row of the table.</summary>
    public static RedisCommand Row => new("MONITOR", CommandGroup.Connection, "", 1, "streams the commands of all clients in real time")
    {
        Applications = ForApplications,
        Traits = CommandTraits.Admin, Needs = Rights.Observe, NeedsInManual = "`--observe`, `--read ''`", Later = BeginAsync,
    };

    /// <summary>Completes when there may be lines to send.</summary>
    public Task Round { get; private set; } = Task.CompletedTask;

    private bool AreFeedsOn => time.GetElapsedTime(Volatile.Read(ref renewedAt)) < MonitorFeed.Lease - AllNodes.Timeout;

    /// <summary>Lets other nodes read a node's feed.</summary>
    public static void Serve(RedisHost host)
    {
        host.AllNodes.ReplyTo(NodeQuestion.ReadMonitor, position => host.Monitor.Read(Scope.Ordinary, position.Span, host.Router.Time));
        host.AllNodes.ReplyTo(NodeQuestion.ReadApplicationMonitor, body =>
            ScopeWire.Read(body) is { } scope ? host.Monitor.Read(scope, body.Span[ScopeWire.Bytes..], host.Router.Time) : default);
    }

    /// <summary>Sends the lines of the completed round, and begins the next. Disconnects a client that is slow or lacks a right.</summary>
    public async Task SendAsync()
    {
        bool hasAllLines = AreFeedsOn && sources.Values.All(static one => one.TryTakePage());
        long bytes = sources.Values.Sum(static one => (long)one.Lines.Length);
        if (!hasAllLines || session.ReserveReply(bytes) is not null)
        {
            session.Connection.CutOff(hasAllLines ? SlowReason.MemoryNeeded : SlowReason.MonitorBuffer);
            return;
        }

        if (!await TrySendLinesAsync().ConfigureAwait(false))
        {
            session.Connection.Abort();
            return;
        }

        session.ReplyMemory.Become(0);
        Round = ReadAsync(bytes > SmallPageBytes ? TimeSpan.Zero : Pause, LongestRound);
    }

    private static async Task BeginAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (ErrorOfRights(session) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        if (session.Monitor is null)
        {
            session.LogOperation("MONITOR", "");
            var monitor = new ClientMonitor(session);
            await monitor.ReadAsync(TimeSpan.Zero, AllNodes.Timeout).ConfigureAwait(false); // turns the feeds on before the OK
            await monitor.sources[default].Reading!.ConfigureAwait(false); // only other nodes may be silent
            session.Monitor = monitor;
            _ = monitor.KeepFeedsAsync();
        }

        reply.Ok();
    }

    private static string? ErrorOfRights(RedisSession session) =>
        session.Login.Identify(out Grant grant) ?? session.Login.ErrorOfRoleUnlessApplication(Rights.Observe)
        ?? (grant.FindForbidden([AclCommand.Find("monitor")!]) is { } lost ? AclDenial.OfCommand(lost.Name).ToError(grant.Name) : null)
        ?? (grant.ForAll(Rights.Read, []) is null
            ? "NOPERM MONITOR shows all keys, so it needs the permission --read '' or the ACL rule %R~*"
            : null);

    /// <summary>Keeps the feeds on while the client is behind, until one of them has overwritten lines that it has not got (P10).</summary>
    private async Task KeepFeedsAsync()
    {
        while (true)
        {
            await Task.Delay(Renewal, time).ConfigureAwait(false);
            if (session.Monitor != this || !session.Host.Sessions.ContainsKey(session.Id) || session.IsEnding) return;
            if (time.GetElapsedTime(Volatile.Read(ref renewedAt)) < Renewal) continue;
            if (!TryRenew()) break;
            NodeReply[] pages = await Task.WhenAll(sources.Values.Select(AskAsync)).ConfigureAwait(false);
            if (Array.Exists(pages, static page => page.Fault is null && page.Body.Length < MonitorPosition.Bytes)) break;
        }

        // A client that waits in a command first gets its reply. Its next round finds the loss.
        if (session.Connection.WaitsForClient) session.Connection.CutOff(SlowReason.MonitorBuffer);
    }

    /// <summary>An application has a question of its own. Version 0.8.0 would answer the other with the ordinary users' lines.</summary>
    private Task<NodeReply> AskAsync(Source source) => scope.IsApplication
        ? session.Host.AllNodes.AskAsync(
            source.Peer, NodeQuestion.ReadApplicationMonitor, ScopeWire.Encode(scope, source.Position), AllNodes.Timeout)
        : session.Host.AllNodes.AskAsync(source.Peer, NodeQuestion.ReadMonitor, source.Position, AllNodes.Timeout);

    /// <summary>Notes that all feeds are asked now. Returns false if they may have ended before, so that lines are missing.</summary>
    private bool TryRenew()
    {
        if (!AreFeedsOn) return false;
        Volatile.Write(ref renewedAt, time.GetTimestamp());
        return true;
    }

    private async Task ReadAsync(TimeSpan pause, TimeSpan timeout)
    {
        await Task.Delay(pause, time).ConfigureAwait(false);
        TryRenew();
        (roundAt, roundStamp) = (time.GetTimestamp(), Encoding.ASCII.GetBytes(MonitorFeed.StampOf(time.GetUtcNow())));
        IEnumerable<ClusterPeer?> others = isOfAllNodes ? session.Host.AllNodes.Others() : [];
        Dictionary<NodeId, Source> present = [];
        List<Task> begun = [];
        foreach (ClusterPeer? peer in others.Prepend(null))
        {
            NodeId id = peer?.Node ?? default;
            Source source = present[id] = sources.GetValueOrDefault(id) ?? new Source();
            source.Peer = peer;
            if (source.Reading is not null || (source.HasFailed && time.GetElapsedTime(source.AskedAt) < AllNodes.Timeout)) continue;
            (source.AskedAt, source.Reading) = (roundAt, AskAsync(source));
            if (!source.HasFailed) begun.Add(source.Reading);
        }

        sources = present;
        await Task.WhenAll(begun).WaitAsync(timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns false if the client has lost a right (P13).</summary>
    private async Task<bool> TrySendLinesAsync()
    {
        while (!session.IsEnding)
        {
            if (session.Host.Access is { IsBehind: true } behind) await behind.CatchUpAsync().ConfigureAwait(false);
            if (ErrorOfRights(session) is not null) return false;
            while (session.Reply.Unflushed < session.Host.FlushAt && FindEarliest() is { } next) session.Reply.Raw(next.TakeLine());
            if (session.Reply.Unflushed == 0) break;
            await session.Connection.FlushAsync().ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>A line from after the round's start waits for one round, because another node may still have an earlier one.</summary>
    private Source? FindEarliest()
    {
        Source? earliest = null;
        foreach (Source one in sources.Values)
        {
            if (one.Lines.IsEmpty || (one.Lines.Length <= one.NewBytes && one.Lines.Span.SequenceCompareTo(roundStamp) > 0)) continue;
            if (earliest is null || one.Lines.Span.SequenceCompareTo(earliest.Lines.Span) < 0) earliest = one;
        }

        return earliest;
    }

    /// <summary>The feed of one node.</summary>
    private sealed class Source
    {
        /// <summary>The node; null for this one.</summary>
        public ClusterPeer? Peer { get; set; }

        public Task<NodeReply>? Reading { get; set; }

        public long AskedAt { get; set; }

        public bool HasFailed { get; private set; }

        public byte[] Position { get; private set; } = [];

        /// <summary>The lines that are not sent yet.</summary>
        public ReadOnlyMemory<byte> Lines { get; private set; }

        /// <summary>The bytes at their end that came in this round.</summary>
        public int NewBytes { get; private set; }

        /// <summary>Takes the node's reply if it has come. Returns false if the node has overwritten unread lines.</summary>
        public bool TryTakePage()
        {
            NewBytes = 0;
            if (Reading is not { IsCompleted: true, Result: var page }) return true;
            (Reading, HasFailed) = (null, page.Fault is not null);
            if (page.Body.Length < MonitorPosition.Bytes) return HasFailed;
            ReadOnlySpan<byte> lines = page.Body.Span[MonitorPosition.Bytes..];
            (Position, NewBytes) = (page.Body[..MonitorPosition.Bytes].ToArray(), lines.Length);
            Lines = (byte[])[.. Lines.Span, .. lines];
            return lines is [] or [.., (byte)'\n'];
        }

        public ReadOnlySpan<byte> TakeLine()
        {
            ReadOnlySpan<byte> line = Lines.Span[..(Lines.Span.IndexOf((byte)'\n') + 1)];
            Lines = Lines[line.Length..];
            return line;
        }
    }
}
