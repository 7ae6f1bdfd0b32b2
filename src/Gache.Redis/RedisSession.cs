using System.Net;
using System.Runtime.InteropServices;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.Admin;
using Gache.Redis.Dumps;
using Gache.Redis.Metrics;
using Gache.Redis.Scripts;
using Gache.Redis.Sessions;
using Gache.Redis.Tracking;
using Gache.Redis.Transactions;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.WriteLimits;

namespace Gache.Redis;

/// <summary>One Redis client. Executes its commands in their order (P14), and writes their replies. See Sessions/DESIGN.md.</summary>
internal sealed class RedisSession : IDisposable
{
    private const int BytesInARow = 2 * 1024 * 1024;

    /// <summary>The pops behind one that takes nothing are planned again. And a client that leaves loses the items of all.</summary>
    private const int MostTriesInRun = 16;

    /// <summary>A node that starts needs a moment to learn the settings of its cluster.</summary>
    private const int MaxStartPolls = 20;

    private static readonly TimeSpan StartPoll = TimeSpan.FromMilliseconds(100);
    private static readonly AclCommand[] SlotCommands = AclCommand.Named("cluster|slots", "cluster|shards", "cluster|nodes");

    private readonly RedisHost host;
    private readonly IClientConnection connection;
    private readonly RespWriter reply;
    private readonly RedisLogin login;
    private CommandRun? run; // only while commands on keys run
    private ClientTracking? tracking;
    private WorkerCredit? credit;
    private LateTries? lateTries;
    private IDisposable? publishersHold;
    private Script? foundScript; // for the next command; the cache may have no memory for it

    /// <summary>Creates the session of a client at the address <paramref name="remote"/>.</summary>
    public RedisSession(RedisHost host, IClientConnection connection, RespWriter reply, RedisLogin login, EndPoint? remote, EndPoint? local)
    {
        (this.host, this.connection, this.reply, this.login, Id) = (host, connection, reply, login, host.NextSessionId());
        (Details, Deadline) = (new ClientDetails(this, remote, local), new SessionDeadline(this, host, connection, reply));
        (ReplyMemory, Watch, Written) = (new(host.Answers), new(host.Queued), new(host.Router));
        Turns = new ClientTurns(host.Node.Gates, Deadline, host.StartPolling);
    }

    /// <summary>The parts that all sessions of the node share.</summary>
    public RedisHost Host => host;

    /// <summary>The connection to the client.</summary>
    public IClientConnection Connection => connection;

    /// <summary>Writes the replies.</summary>
    public RespWriter Reply => reply;

    /// <summary>The client's login and rights.</summary>
    public RedisLogin Login => login;

    /// <summary>The number of the session.</summary>
    public long Id { get; }

    /// <inheritdoc cref="ClientDetails"/>
    public ClientDetails Details { get; }

    /// <summary>The replies that the client wants.</summary>
    public ReplyMode ReplyMode { get; set; }

    /// <summary>Set after MONITOR.</summary>
    public ClientMonitor? Monitor { get; set; }

    /// <summary>The content that REPLCONF has chosen for SYNC.</summary>
    public SyncRequest Sync { get; set; }

    /// <summary>Called with the outcome of each command. The simulation checks it against the reply.</summary>
    public Action<CommandOutcomeKind>? Ended { get; init; }

    /// <summary>The commands that have arrived together. They must stay as they are until they have ended.</summary>
    public List<RespArgs> Arrived { get; } = [];

    /// <summary>The index of the first arrived command that has not ended.</summary>
    public int Next { get; set; }

    /// <summary>The arrived commands from this index on wait for a later turn.</summary>
    public int TurnEnd { get; private set; }

    /// <summary>The arrived commands before this index were given to MONITOR. Plain reads may be planned twice.</summary>
    public int Monitored { get; set; }

    /// <summary>The number of further arrived commands that the running one has executed and answered with its own reply.</summary>
    public int Joined { get; set; }

    /// <summary>The number of arrived commands, from the next one on, whose earlier messages were sent already.</summary>
    public int CaughtUpCommands { get; set; }

    /// <summary>The deadline of the running commands.</summary>
    public SessionDeadline Deadline { get; }

    /// <summary>The turns that the session holds or waits for.</summary>
    public ClientTurns Turns { get; }

    /// <summary>The memory of replies, until the client has read them (P10).</summary>
    public BudgetShare ReplyMemory { get; }

    /// <inheritdoc cref="RedisLogin.Application"/>
    public int Application => login.Application;

    /// <inheritdoc cref="RedisLogin.Scope"/>
    public Scope Scope => login.Scope;

    /// <summary>The counters of that application; null for a user.</summary>
    public ApplicationCounters? Usage { get; private set; }

    /// <summary>Counts that application's commands and errors by their names; null for a user.</summary>
    public RedisCounters? OwnCounters { get; private set; }

    /// <summary>The database that SELECT has chosen. It is always one of the login's application, whatever is set (P13).</summary>
    public int Database { get => Databases.Of(Application, field); set => field = Databases.NumberOf(value); }

    /// <summary>True after READONLY.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>True if this client sees the node as <c>--redis-mode standalone</c> shows it (CLIENT STANDALONE).</summary>
    /// <remarks>An application always does. Its clients cannot compute the slots of its keys.</remarks>
    public bool IsStandalone { get => field || Scope.IsApplication; set; }

    /// <summary>True if this client surely is in cluster mode: it sees a cluster, and gets MOVED.</summary>
    /// <remarks>It asks each master and adds the answers up, so this node speaks only for itself and its shard.</remarks>
    public bool IsRedirected => host.Settings.MovesRedisClients && login.Identify(out Grant grant) is null && SeesCluster(grant);

    /// <summary>The run time of the command that is about to end, for the slow log. Plain commands are not measured.</summary>
    public long RunMicroseconds { get; set; }

    /// <summary>True if that command was a long read at a follower.</summary>
    public bool HasRunAtFollower { get; set; }

    /// <summary>True if the last command was refused for now, or if its outcome is unknown.</summary>
    public bool IsStalled { get; private set; }

    /// <summary>True if the session ends after the present reply.</summary>
    /// <remarks>The commands of a client that has gone do not wait out an outage. It may write newer values meanwhile.</remarks>
    public bool IsEnding
    {
        get => field || login.HasFailedTooOften || (IsStalled && (connection.IsGone || Turns.IsAbandoned));
        set;
    }

    /// <summary>True if the session ends as soon as the reply of the running command is written.</summary>
    public bool HasKilledItself { get; set; }

    /// <summary>True while an ACL command changes the users. Its client gets the reply even if it loses its login.</summary>
    public bool IsChangingUsers { get; set; }

    /// <summary>The commands of the transaction; null if there is none.</summary>
    public CommandQueue? Queue { get; set; }

    /// <summary>The keys that WATCH named.</summary>
    public WatchedKeys Watch { get; }

    /// <summary>True if the transaction or its watched keys hold much of their budget. Any thread may read it.</summary>
    /// <remarks>Otherwise one greedy client would disconnect all who watch a few hundred keys, and gain nothing.</remarks>
    public bool HoldsTransactionMemory =>
        (Queue?.ReservedBytes ?? 0) + Watch.ReservedBytes is > 0 and var bytes && bytes >= Math.Min(host.Queued.LimitBytes / 64, 1 << 20);

    /// <summary>The subscriptions; null if the client has never had any.</summary>
    public Subscriber? Subscriber { get; set; }

    /// <summary>Null if the client has never tracked keys, and no other client has redirected to it.</summary>
    public ClientTracking? Tracking => Volatile.Read(ref tracking);

    /// <summary>True while client tracking is on.</summary>
    public bool IsTracking => tracking?.Tracker is not null;

    /// <summary>True if the client may only subscribe and unsubscribe, because version 2 cannot tell replies from messages.</summary>
    public bool OnlyReceives => Subscriber is { Count: > 0 } && !reply.IsVersion3;

    /// <summary>Set while a command waits for items or replicas. Any thread may read it.</summary>
    public BlockedClient? Blocked { get; set; }

    /// <summary>Cancelled when no try of a blocking command may take an item for this client any more.</summary>
    public CancellationToken TooLateToTry => (lateTries ??= new(host.Router.Time, connection.RequestAborted)).Token;

    /// <summary>The options of the client's commands.</summary>
    public CallOptions Options => new(reply.IsVersion3, host.Settings.MaxValueBytes, host.Settings.MaxReplyBytes)
    {
        ReportsKeys = IsTracking,
        Credit = Credit,
        SplitsMset = IsStandalone || host.Settings.RedisMode == RedisMode.Standalone,
    };

    /// <summary>What the limits know about the connection and its client. Another login begins with a new one.</summary>
    public WorkerCredit Credit { get => credit ??= new(Client, host.Node.Commands.Pops); set => credit = value; }

    private ulong Client => WorkerCredit.ClientOf(Details.Host?.Unmapped().ToString(), login.Owner);

    /// <summary>The options of the client's own commands, unless they block. Those that only read may use a lease.</summary>
    public CallOptions ReadOptions => Options with { MayUseLease = MayUseAnyLease };

    /// <summary>True if reads may use the lease of a follower, or of a leader at another node.</summary>
    /// <remarks>
    /// No write may depend on a lease. After WATCH, a node with a frozen clock could return a value from before the watched version, which
    /// EXEC would not notice. Only a leader's own replica is never behind a version that its node has told.
    /// </remarks>
    public bool MayUseAnyLease => UsesLease && Watch.Count == 0;

    /// <summary>True if the commands have come over HTTP, whose reads never depend on a clock.</summary>
    public bool IsOverHttp { get; set; }

    /// <summary>Runs once it is certain that the client is sent the reply of the present <see cref="RedisCommand.Later"/>.</summary>
    public Func<Task>? BeforeReply { get; set; }

    /// <summary>True if a follower without a leader may answer reads from what it has applied.</summary>
    public bool AcceptsStaleReads => ReadsAtReplicas && !IsTracking;

    /// <summary>The shards that the client has changed, for WAIT.</summary>
    public WrittenShards Written { get; }

    /// <summary>True if the client wants a follower to answer its reads.</summary>
    /// <remarks>EXEC compares the leader's versions of watched keys. An older value than those would lose an update.</remarks>
    private bool ReadsAtReplicas => IsReadOnly && Watch.Count == 0;

    private bool UsesLease => host.Settings.LeasesRedisReads && !IsOverHttp;

    /// <summary>Begins the next commands that can run together, or else the next one alone.</summary>
    /// <remarks>Await <see cref="EndNextAsync"/> right afterwards. Repeat both until all commands have ended.</remarks>
    public ValueTask BeginNextAsync() => tracking is null ? BeginUntrackedAsync() : tracking.RunNextAsync();

    /// <summary>Ends the commands that <see cref="BeginNextAsync"/> has left running, and writes their replies.</summary>
    public ValueTask EndNextAsync() => run is null ? default : run.EndAsync();

    /// <summary>Returns <see cref="Tracking"/>, and creates it if there is none. Any thread may call it.</summary>
    public ClientTracking BeginTracking() => LazyInitializer.EnsureInitialized(ref tracking, () => new ClientTracking(this));

    /// <summary>Does <see cref="BeginNextAsync"/> without sending invalidations.</summary>
    public ValueTask BeginUntrackedAsync()
    {
        RedisCommand? row = RowAt(Next);
        if (connection.DropsReplies && IsOnlyForReply(row))
        {
            Next++;
            return default;
        }

        int head = Next; // the first command on keys
        if (WholeTransaction.EndOf(this, head, row) is not null) row = RowAt(++head);
        bool isAlone = row is { IsOnKeys: false } || Queue is not null;
        if (isAlone && ErrorOfForm(row, ArgsAt(Next)) is null) return NodeAnswer.RunAsync(this, row!, ArgsAt(Next));

        // The turn comes before the plan, so that a waiting client holds nothing but its commands' bytes.
        TurnEnd = isAlone ? Next + 1 : Arrived.Count;
        if (!NextTurn.IsAtOwnShard(this, head, row, hasScript: foundScript is not null)) return BeginTurnAsync(default, hasWaited: false);
        if (row.Blocking is not null && MayNextBlock()) return BeginBlockingAsync(row);
        TurnSize size = NextTurn.Measure(this, head, row, out int end);
        if (!IsStalled) TurnEnd = end; // in an outage, each turn would wait for its own deadline
        return Turns.TryBegin(size) is { IsHeld: true } turn ? BeginTurnAsync(turn, hasWaited: false) : WaitAndRunTurnAsync(size);
    }

    /// <summary>Returns the promise that this client's reads need at the moment.</summary>
    public ReadLevel LevelOfReads(IShard own) =>
        own.Status.Role == ReplicaRole.Leader ? (UsesLease ? ReadLevel.Leased : ReadLevel.Linearizable)
        : AcceptsStaleReads && (host.Settings.HasStaleReplicaReads || own.Status.IsLeaderless) ? ReadLevel.Stale
        : ReadLevel.Linearizable;

    /// <summary>Ends the next command, whose reply is written. Every command ends here, whichever route it took.</summary>
    public void End(RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long microseconds)
    {
        Next++;
        if (CaughtUpCommands > 0) CaughtUpCommands--;
        IsStalled = outcome.Kind is CommandOutcomeKind.Refused or CommandOutcomeKind.Unknown;
        if (outcome.Error?.Kind == ErrorKind.NoReplyMemory) host.FreeReplyMemory(); // so that the client's next try succeeds
        if (outcome.Error is not null && login.HasLostUser) IsEnding = true;
        Usage?.CountCall(RunMicroseconds, hasFailed: outcome.Error is not null, isRefused: outcome.Error is { Code: "OOM" or "NOPERM" });
        host.Ended(this, command, args, outcome, microseconds);
        Ended?.Invoke(outcome.Kind);
        (RunMicroseconds, HasRunAtFollower) = (0, false);
    }

    /// <summary>Gives a command to MONITOR. Logins lose their arguments, and commands for operators are left out.</summary>
    public void ShowToMonitors(RedisCommand command, in RespArgs args, int database)
    {
        if (!host.Monitor.IsOn || command.Has(CommandTraits.Admin)) return;
        if (command.AdminSubcommands.Length > 0 && command.AdminSubcommands.Contains(command.NameWith(args).Split('|')[^1])) return;
        bool hasVersion = command.Takes(1) && (args.Is(1, "2"u8) || args.Is(1, "3"u8)); // as HELLO
        host.Monitor.Add(database, Details.Address, args, firstSecret: command.LoginOf is null ? int.MaxValue : hasVersion ? 2 : 1);
    }

    /// <summary>Gives the finished run back to the host.</summary>
    public void EndRun()
    {
        run!.Pool.Return(run);
        run = null;
    }

    /// <summary>Returns the row of an arrived command; null if there is none with its name.</summary>
    public RedisCommand? RowAt(int index)
    {
        RedisCommand? row = host.Rows.Find(ArgsAt(index).Span(0));
        return row?.IfRedirected is { } local && IsRedirected ? local : row;
    }

    /// <summary>Returns an arrived command without a copy.</summary>
    public ref readonly RespArgs ArgsAt(int index) => ref CollectionsMarshal.AsSpan(Arrived)[index];

    /// <summary>Returns the error for a command that is unknown, has the wrong arity, or is not possible now; else null.</summary>
    public RespError? ErrorOfForm(RedisCommand? command, in RespArgs args) => command is null ? MissingCommands.ErrorOf(args)
        : command.NeedsJson && !host.HasJson ? ErrorWithoutJson(command, args)
        : !command.Takes(args.Count) ? command.ErrorOfCount(args)
        : OnlyReceives ? command.ErrorWhileReceiving
        : null;

    /// <summary>Returns true if the next command may wait for items or replicas.</summary>
    public bool MayNextBlock() => Queue is null && RowAt(Next) is { } row && row.Takes(Arrived[Next].Count)
        && (row.Blocks is not null || row.Blocking?.TimeoutOf(Arrived[Next]) is not null);

    /// <summary>Returns true if this client sees the node as a part of a Redis Cluster.</summary>
    public bool SeesCluster(Grant grant) => host.Settings.ShowsRedisCluster && !IsStandalone
        && (grant.User.Rules is { } rules ? ShowsSlots(rules.Commands) : grant.For(Rights.Observe) is not null);

    /// <summary>Writes the line that a node with the cluster's key logs for everything that needs <c>--operate</c>.</summary>
    public void LogOperation(string command, string subcommand, Grant? caller = null)
    {
        login.Identify(out Grant grant);
        host.AccessLog?.Write(caller ?? grant, Details.Address, command, subcommand, (int)HttpStatusCode.OK, isRefused: false);
    }

    /// <summary>Returns how the node appears to a client. Without the right to see the cluster, it is one server with all keys.</summary>
    public (bool IsCluster, bool IsReplica) SeenAs(Grant grant)
    {
        bool isCluster = SeesCluster(grant);
        if (host.MovingHosts.Contains(Details.Host)) return (isCluster, true);
        if (host.Outage.SendsAway(this))
        {
            Details.WasToldOfOutage = true;
            return (isCluster, true);
        }

        return (isCluster, isCluster && !host.OnlyForwards && host.Shard?.Status is { Role: not ReplicaRole.Leader });
    }

    /// <summary>Waits until a node that starts knows the settings of its cluster. Returns false if the command's time is over.</summary>
    public async Task<bool> AwaitSettingsAsync()
    {
        for (int polls = 0; !host.Node.KnowsSettings; polls++)
        {
            if (polls == MaxStartPolls || !Deadline.MayStart()) return false;
            await Task.Delay(StartPoll, host.Router.Time).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Returns how long the running command may wait for other nodes; zero if it is only about this node.</summary>
    /// <remarks>A client that sees a cluster asks each node itself.</remarks>
    public TimeSpan TimeForOtherNodes()
    {
        login.Identify(out Grant grant);
        if (host.Sentinel is not null || SeesCluster(grant)) return TimeSpan.Zero;
        return TimeSpan.FromTicks(Math.Min(AllNodes.Timeout.Ticks, Deadline.LeftToStart.Ticks));
    }

    /// <summary>Finds the keys that commands on a whole database cover.</summary>
    /// <param name="grant">The client's rights.</param>
    /// <param name="isOfAllShards">False if they are those of this node's shard, because clients of a cluster ask each shard.</param>
    /// <param name="error">Why there are none.</param>
    /// <returns>This node's part of a shard; null if there are none.</returns>
    public IShard? FindKeys(Grant grant, out bool isOfAllShards, out RespError error)
    {
        (isOfAllShards, error) = (host.Router.Cluster is not null && !SeesCluster(grant), RedisErrors.Starting);
        return isOfAllShards ? host.Shard : host.FindShard(out error);
    }

    /// <summary>Returns a command that has just arrived, with the database in which it will run.</summary>
    public Invocation InvocationOf(RedisCommand command, in RespArgs args) => new(command, args) { Database = Queue?.Database ?? Database };

    /// <summary>Returns true if an arrived command may change keys, or may have done so.</summary>
    public bool MayChange(int index) => RowAt(index) is { MayChange: true } && run?.HasFailed(index) is not true;

    /// <summary>Returns the outcome of a running command that has missed its deadline.</summary>
    public CommandOutcome LateOutcomeOf(int index)
    {
        const string Late = "the node did not answer in time";
        return run?.IsQueued(index) is true ? CommandOutcome.Queued
            : run?.RefusalOf(index) is { } refusal ? CommandOutcome.OfError(refusal)
            : RowAt(index) is not { MayChange: true } command
                ? CommandOutcome.OfError(new(ErrorKind.Overloaded, $"TRYAGAIN {Late}; nothing was changed"))
            : new(CommandOutcomeKind.Unknown, RedisErrors.OfUnknown(command, Arrived[index], RedisErrors.UnknownBecause(Late)));
    }

    /// <summary>Returns the error that sends the client to the node of a command's first key; null if this node takes it.</summary>
    /// <remarks>A client cannot compute the slots of the databases 1 to 15, so their commands are always forwarded.</remarks>
    public string? MovedTo(in Invocation command) =>
        host.Settings.MovesRedisClients && !IsStandalone && command.Database == 0 ? MovedTo(command.Row, command.Args) : null;

    /// <summary>Returns the error that sends the client to the leader of a slot; null if that is this node, or is not known.</summary>
    public string? MovedTo(int slot) =>
        host.Shard is { } own && host.Router.Find(own, slot).Peer is { } peer ? $"MOVED {slot} {peer.ApiAddress}" : null;

    /// <summary>Executes a call of the running command, within that command's deadline.</summary>
    public async Task<CommandOperation> CallAsync(Permit permit, CommandCall call)
    {
        CommandOperation operation = new CommandOperation { Deadline = Deadline }.Begin(permit, call);
        if (host.Shard is not { } own) operation.End(ShardResult.Error(RedisErrors.Starting));
        else await RunAsync(own, operation).ConfigureAwait(false);
        if (!operation.IsDone) operation.FailAsLate();
        Written.Add(operation);
        (RunMicroseconds, HasRunAtFollower) = (RunMicroseconds + call.RunMicroseconds, call.HasRunAtFollower);
        return operation;
    }

    /// <summary>Lets <see cref="ReplyMemory"/> grow to this size. Returns false if the budget is full.</summary>
    public bool TryReserve(long bytes)
    {
        if (bytes <= ReplyMemory.Bytes || ReplyMemory.TryGrow(bytes - ReplyMemory.Bytes)) return true;
        host.FreeReplyMemory();
        return false;
    }

    /// <summary>Reserves memory for a reply that is in memory as a whole. Returns the error if the budget is full; else null.</summary>
    /// <remarks>A <see cref="RedisCommand.Later"/> that answers with this error runs again when there is memory.</remarks>
    public RespError? ReserveReply(long bytes) => bytes <= host.FlushAt || TryReserve(bytes) ? null : RedisErrors.TooManyReplies;

    /// <summary>Waits until the memory of a reply is reserved. Returns false if the deadline has passed first.</summary>
    public async ValueTask<bool> ReserveReplyAsync(long bytes) =>
        ReserveReply(bytes) is null || await RetryForMemoryAsync(() => new(TryReserve(bytes))).ConfigureAwait(false);

    /// <inheritdoc cref="ClientTurns.RetryAsync"/>
    public Task<bool> RetryForMemoryAsync(Func<ValueTask<bool>> tryOnce) => Turns.RetryAsync(Turns.Gates.Own, tryOnce);

    /// <summary>Sends a reply, or a part of one, in pieces. So the connection holds no second copy of it.</summary>
    public async ValueTask SendAsync(ReadOnlyMemory<byte> written)
    {
        for (ReadOnlyMemory<byte> rest = written; !rest.IsEmpty && !IsEnding && !connection.DropsReplies;)
        {
            int count = Math.Min(rest.Length, host.FlushAt);
            reply.Raw(rest.Span[..count]);
            rest = rest[count..];
            if (reply.Unflushed >= host.FlushAt) await connection.FlushAsync().ConfigureAwait(false);

            // A quick reader must not hold the socket's thread. The end of the command reads the reply once more.
            if (written.Length > BytesInARow && rest.Length % BytesInARow < count) await host.Router.Yield();
        }
    }

    /// <summary>Holds the node's publishers up for a moment, while this client ends subscriptions. It may begin others next.</summary>
    public void HoldPublishers()
    {
        ReleasePublishers();
        publishersHold = host.Channels.Pending.Begin(getsEvents: false);
    }

    /// <summary>Ends <see cref="HoldPublishers"/>. Call it when the client has sent no further command.</summary>
    public void ReleasePublishers()
    {
        publishersHold?.Dispose();
        publishersHold = null;
    }

    /// <summary>Forgets the transaction, and the watched keys.</summary>
    public void EndTransaction()
    {
        Queue?.Dispose();
        Queue = null;
        Watch.Clear();
    }

    /// <summary>Call this after each login and logout. A client that changes its application keeps nothing of the last one (P13).</summary>
    /// <remarks>
    /// A pool hands one connection to several applications. Only the state of the pool's library stays: its name and version,
    /// the protocol version, the reply mode, and whether it can follow redirects.
    /// </remarks>
    public void FollowLogin()
    {
        if (credit is not null && credit.Client != Client) credit = null;
        ApplicationCounters? next = Scope.IsApplication ? host.Node.Usage.CountersOf(Application) : null;
        if (next == Usage) return;
        Usage?.CountConnection(-1);
        (Usage = next)?.CountConnection(1);
        OwnCounters = next is null ? null : host.ApplicationStatistics.CountersOf(login.Scope);
        (Turns.Application, Monitor, Sync) = (Application, null, default);
        (Database, IsReadOnly, Details.Name) = (0, false, "");
        Written.Clear();
        tracking?.TurnOff();
        EndTransaction();
        EndSubscriptions();
    }

    /// <summary>Resets the session to its initial state (RESET).</summary>
    public void Reset()
    {
        login.LogOut();
        FollowLogin();
        tracking?.TurnOff();
        (IsReadOnly, IsStandalone, reply.IsVersion3, Database) = (false, false, false, 0);
        EndTransaction();
        EndSubscriptions();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Deadline.Disarm();
        IsEnding = true;
        Interlocked.MemoryBarrier(); // another thread may be redirecting to this session
        Tracking?.TurnOff();
        Tracking?.Inbox.Close();
        run?.Dispose(); // the connection has ended in the middle
        EndTransaction();
        EndSubscriptions();
        ReleasePublishers();
        Usage?.CountConnection(-1);
        Usage = null;
        login.EndLoan();
        lateTries?.Dispose();
        Watch.Dispose();
        ReplyMemory.Dispose();
    }

    private string? MovedTo(CommandRow row, in RespArgs args)
    {
        if (row.Keys.In(args) is not { Count: > 0 } keys) return null;
        int slot = Store.Slots.Slot.Of(args.Span(keys.First));
        bool isForReplica = ReadsAtReplicas && Queue is null && row is RedisCommand { IsOnKeys: true, IsWrite: false };
        return isForReplica && !host.Router.IsOfOtherShard(slot) ? null : MovedTo(slot);
    }

    /// <summary>A node that starts may yet find the setting in its log, so its client should retry.</summary>
    /// <remarks>A probe without arguments must not hear that. Dapr takes any other error than "unknown command" as proof of JSON.</remarks>
    private RespError ErrorWithoutJson(RedisCommand command, in RespArgs args) =>
        !host.Node.KnowsSettings && command.Takes(args.Count) ? RedisErrors.Starting : MissingCommands.ErrorOf(args, isTurnedOff: true);

    private static bool ShowsSlots(CommandRules rules)
    {
        foreach (AclCommand command in SlotCommands)
            if (rules.Allows(command)) return true;

        return false;
    }

    /// <summary>Returns true for a read that changes nothing for the commands after it.</summary>
    private bool IsOnlyForReply(RedisCommand? command) =>
        Queue is null && Watch.Count == 0 && command is { IsOnKeys: true, IsWrite: false, Blocking: null, Script: ScriptArgument.None };

    /// <summary>Begins a blocking command. Without a free turn it takes the general route, where it does not fail for lateness.</summary>
    private ValueTask BeginBlockingAsync(RedisCommand row)
    {
        if (!BlockedClient.IsBlockingPop(row, ArgsAt(Next)) || !BlockedClient.MayTakeShortcut(this))
            return BeginTurnAsync(default, hasWaited: false);

        if (reply.Unflushed > 0) return connection.FlushAsync(); // nothing would send them during the try, which the next call begins
        TurnSize size = NextTurn.Measure(this, Next, row, out int end);
        TurnEnd = Math.Min(end, Next + MostTriesInRun);
        return BeginTurnAsync(Turns.TryBegin(size), hasWaited: false);
    }

    private ValueTask BeginTurnAsync(Turn turn, bool hasWaited)
    {
        run = host.RentRun(TurnEnd - Next);
        bool isPlanned = run.TryPlan(this, turn, foundScript, hasWaited);
        foundScript = null;
        if (isPlanned) return run.BeginAsync();
        EndRun();
        RedisCommand command = RowAt(Next)!; // a run refuses unknown commands
        return command.IsOnKeys && Queue is null ? FindScriptAsync(command) : NodeAnswer.RunAsync(this, command, Arrived[Next]);
    }

    private async ValueTask WaitAndRunTurnAsync(TurnSize size)
    {
        if (reply.Unflushed > 0) await connection.FlushAsync().ConfigureAwait(false); // the client sees progress
        if (foundScript is null) Deadline.Start();
        using Turn turn = await Turns.WaitAsync(size).ConfigureAwait(false);
        if (!turn.IsHeld) TurnEnd = Arrived.Count;
        if (host.Access is { IsBehind: true } behind) await behind.CatchUpAsync().ConfigureAwait(false);
        if (IsEnding) return;
        await BeginTurnAsync(turn, hasWaited: true).ConfigureAwait(false);
        await EndNextAsync().ConfigureAwait(false); // the turn must last until then
    }

    private async ValueTask RunAsync(IShard own, CommandOperation operation)
    {
        if (!Deadline.MayStart()) return;
        using CancellationTokenSource calls = Deadline.LimitCalls();
        await host.Runner.RunAsync(own, [operation], new(Deadline.MayStart) { Until = calls.Token }).ConfigureAwait(false);

        // This thread has other requests. A large reply is copied twice more, and the reply to a node's own call may be a script.
        if (!operation.Call!.IsTransaction || operation.CopiedBytes > host.FlushAt) await host.Router.Yield();
    }

    private async ValueTask FindScriptAsync(RedisCommand command)
    {
        Deadline.Start();
        foundScript = await ScriptLookup.FindAsync(this, InvocationOf(command, Arrived[Next])).ConfigureAwait(false);
    }

    private void EndSubscriptions()
    {
        if (Subscriber is not { Count: > 0 }) return;
        host.Channels.Unsubscribe(Subscriber);
        _ = host.Channels.ReportAsync();
    }
}

/// <summary>How a command has ended.</summary>
/// <param name="Kind">The kind of the outcome.</param>
/// <param name="Error">The error that was the reply; null if it was none.</param>
/// <param name="Reply">The reply, if a shard has encoded it.</param>
internal readonly record struct CommandOutcome(CommandOutcomeKind Kind, RespError? Error = null, ReadOnlyMemory<byte> Reply = default)
{
    /// <summary>The outcome of each command of a <see cref="WholeTransaction"/> before its EXEC.</summary>
    public static CommandOutcome Queued => new(CommandOutcomeKind.Done) { IsQueued = true };

    /// <summary>True for <see cref="Queued"/>.</summary>
    public bool IsQueued { get; private init; }

    /// <summary>Returns the outcome of a command that got an error.</summary>
    public static CommandOutcome OfError(RespError error, bool isUnknown = false) => new(
        isUnknown ? CommandOutcomeKind.Unknown : error.IsTemporary ? CommandOutcomeKind.Refused : CommandOutcomeKind.Failed,
        error);

    /// <summary>Returns the outcome of a plain read.</summary>
    public static CommandOutcome OfRead(bool isFound) => new(isFound ? CommandOutcomeKind.Found : CommandOutcomeKind.NotFound);
}

/// <summary>The ways in which a command ends.</summary>
internal enum CommandOutcomeKind
{
    /// <summary>It was executed.</summary>
    Done,

    /// <summary>A plain read has found its key.</summary>
    Found,

    /// <summary>A plain read has not found its key.</summary>
    NotFound,

    /// <summary>It got an error that a retry would get, too.</summary>
    Failed,

    /// <summary>It had no effect, and may succeed later (P11).</summary>
    Refused,

    /// <summary>It may have had an effect, or may still have one.</summary>
    Unknown,
}
