using System.Net;
using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Commands;
using Gache.Replication;
using Gache.Replication.Node;

namespace Gache.Server.Resp;

/// <summary>The state of one connection: its login, the form of its replies, and its transaction.</summary>
internal sealed class RedisSession(RedisServer server, long id, EndPoint? remote, EndPoint? local, ConnectionTrust trust) : IDisposable
{
    /// <summary>The user that Redis has without any settings. Programs name it beside the password, so it stands for the owner of the token.</summary>
    private const string DefaultUser = "default";

    private const string RightsUnknown =
        "LOADING this node has started, and the shard that keeps the rights has not answered yet: try again";

    private readonly long began = Environment.TickCount64;
    private Grant? login;
    private bool isStalled; // the last command was refused for now, or its outcome is unknown

    /// <summary>The parts of the node that answer commands.</summary>
    public RedisServer Server => server;

    /// <summary>The connection; null before it is served.</summary>
    public RedisConnection? Connection { get; set; }

    /// <summary>The number of the connection.</summary>
    public long Id => id;

    /// <summary>The name that the client gave the connection.</summary>
    public string Name { get; set; } = "";

    /// <summary>The version of the protocol, as CLIENT INFO shows it.</summary>
    public int Version { get; set; } = 2;

    /// <summary>The name of the client's library.</summary>
    public string Library { get; set; } = "";

    /// <summary>The version of the client's library.</summary>
    public string LibraryVersion { get; set; } = "";

    /// <summary>The database that SELECT has chosen.</summary>
    public int Database { get; set; }

    /// <summary>True after READONLY.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>True if a follower may answer reads from what it has applied.</summary>
    /// <remarks>EXEC compares the leader's versions of watched keys. An older value than those would lose an update.</remarks>
    public bool ReadsStale => IsReadOnly && Watch.Count == 0;

    /// <summary>True if this connection sees the node as <c>--redis-mode standalone</c> shows it (CLIENT STANDALONE).</summary>
    public bool IsStandalone { get; set; }

    /// <summary>True if the connection ends after the present reply.</summary>
    /// <remarks>The commands of a client that has gone do not wait out an outage. It may write newer values meanwhile.</remarks>
    public bool IsEnding
    {
        get => field || (isStalled && Connection!.IsGone);
        set;
    }

    /// <summary>The commands of the transaction; null if there is none.</summary>
    public CommandQueue? Queue { get; set; }

    /// <summary>The rights that the transaction needs: those of its commands, and the right to read the watched keys.</summary>
    public Rights QueueNeeds => (Queue?.Needs ?? Rights.None) | (Watch.Count > 0 ? Rights.Read : Rights.None);

    /// <summary>True if a command of the transaction was refused, so that none is carried out.</summary>
    public bool IsQueueBroken { get; set; }

    /// <summary>The keys that WATCH named.</summary>
    public WatchedKeys Watch { get; } = new(server.Queued);

    /// <summary>The subscriptions; null if the client has never had any.</summary>
    public Subscriber? Subscriber { get; set; }

    /// <summary>True if the client may only subscribe and unsubscribe, because version 2 cannot tell replies from messages.</summary>
    public bool OnlyReceives => Subscriber is { Count: > 0 } && Version == 2;

    /// <summary>Set while a command waits for items. Any thread may read it.</summary>
    public BlockedClient? Blocked { get; set; }

    /// <summary>The name of the last command.</summary>
    public string LastCommand { get; set; } = "";

    /// <summary>When the last command came.</summary>
    public long LastAt { get; set; } = Environment.TickCount64;

    /// <summary>The number of logins that failed.</summary>
    public int Failures { get; set; }

    /// <summary>The client's address.</summary>
    public string Address => remote?.ToString() ?? "unknown";

    /// <summary>The address that the client has connected to.</summary>
    public string LocalAddress => local?.ToString() ?? "unknown";

    /// <summary>The user's name, as CLIENT LIST shows it.</summary>
    public string User
    {
        get
        {
            Identify(out Grant grant); // a login that has ended still has its name
            return grant.Name.Length > 0 ? grant.Name : DefaultUser;
        }
    }

    /// <summary>The kind of the connection, as CLIENT LIST TYPE names it.</summary>
    public string Type => Subscriber is { Count: > 0 } ? "pubsub" : "normal";

    /// <summary>True while the node starts, and cannot tell yet what this client may do.</summary>
    public bool AwaitsRights => server.Access is { Rules: null } && Identify(out _) == RightsUnknown;

    /// <summary>The seconds since the client connected.</summary>
    public long AgeSeconds => (Environment.TickCount64 - began) / 1_000;

    /// <summary>Returns the error if the client lacks a role that a subcommand needs; else null.</summary>
    public string? ErrorOfRole(Rights role) =>
        Identify(out Grant grant) ?? (grant.For(role) is null ? RedisErrors.Of(Refused.OfRole(grant, role)) : null);

    /// <summary>Writes the line that a node with the cluster's key logs for everything that needs <c>--operate</c>.</summary>
    public void LogOperation(string command, string subcommand)
    {
        Identify(out Grant grant);
        server.AccessLog?.Write(grant, Address, command, subcommand, StatusCodes.Status200OK, isRefused: false);
    }

    /// <summary>Finds the present rights of the client.</summary>
    /// <returns>The error if they are not known.</returns>
    public string? Identify(out Grant grant)
    {
        grant = Grant.Open;
        if (server.Access is not { } keeper) return null;
        if (!trust.IsEncrypted && !IsLocal && !server.AllowsClearText) return "NOPERM this node answers only over TLS: connect with TLS (redis-cli --tls --cacert cluster.ca)";
        if (login is not null)
        {
            grant = login;
            return grant.HasEnded ? $"NOAUTH {Refused.Ended.Detail}" : null;
        }

        if (trust.HasClusterKey) grant = Grant.Administrator;
        else if (keeper.Rules is { } rules) grant = rules.Anyone;
        else return RightsUnknown;
        return null;
    }

    /// <summary>Logs in with a token.</summary>
    /// <param name="name">The user's name; null if the client gave none.</param>
    /// <param name="token">The token.</param>
    /// <returns>The error, or null.</returns>
    public string? LogIn(string? name, string token)
    {
        if (server.Access is not { } keeper)
        {
            return name is null
                ? "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
                : name == DefaultUser ? null : "WRONGPASS invalid username-password pair or user is disabled.";
        }

        if (!trust.IsEncrypted && !IsLocal && !server.AllowsClearText) return "NOPERM this node answers only over TLS. Others could read the token on the way: replace it (gache access token NAME, then revoke)";
        if (keeper.Rules is not { } rules) return RightsUnknown;
        bool isNamed = name is not null && (name != DefaultUser || rules.Document.Users.ContainsKey(DefaultUser));
        if (rules.Find(token) is { } found && (!isNamed || name == found.Name))
        {
            login = found;
            return null;
        }

        if (++Failures >= ConnectionTrust.MaxFailedLogins) IsEnding = true;
        return $"WRONGPASS {Refused.Ended.Detail}";
    }

    /// <summary>Resets the connection to its initial state (RESET).</summary>
    public void Reset()
    {
        login = null;
        (Name, IsReadOnly, IsStandalone, Version, Database) = ("", false, false, 2, 0);
        EndTransaction();
        EndSubscriptions();
    }

    /// <summary>Forgets the transaction, and the watched keys.</summary>
    public void EndTransaction()
    {
        Queue?.Dispose();
        (Queue, IsQueueBroken) = (null, false);
        Watch.Clear();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        EndTransaction();
        EndSubscriptions();
        Watch.Dispose();
    }

    /// <summary>Returns a command that has just arrived, with the database in which it will run.</summary>
    public Invocation InvocationOf(RedisCommand command, in RespArgs args) => new(command, args) { Database = Queue?.Database ?? Database };

    /// <summary>Returns the permit for a command, or the error.</summary>
    public static Permit? Judge(Grant grant, in Invocation invocation, out string? error)
    {
        (RedisCommand command, RespArgs args) = ((RedisCommand)invocation.Row, invocation.Args);
        bool isTooLong = args.Count > RedisConnection.MaxWords && command.Keys != KeyPositions.One;
        error = isTooLong ? $"ERR a command has at most {RedisConnection.MaxWords} words, unless it is on one key" : null;
        if (isTooLong) return null;
        Rights needs = command.NeedsWith(args);
        Permit? permit = null;
        KeyPositions keys = command.Keys;
        foreach (int i in keys.In(args))
        {
            ReadOnlySpan<byte> key = args.Span(i);
            error = CommandErrors.OfKey(command, invocation.Database, key.Length);
            if (error is not null) return null;
            if (command.AccessByPlace is not null) needs = (Rights)command.AccessToKey(args, i);
            if (grant.For(needs, key) is { } given)
            {
                permit ??= given;
                continue;
            }

            error = grant.IsAnonymous ? RedisErrors.NoLogin : RedisErrors.Of(Refused.OfKeys(grant, needs));
            return null;
        }

        if (permit is not null || command.IsForAll) return permit;
        bool isKnown = IsKnown(grant);
        if (isKnown && (permit = grant.For(needs & ~(Rights.Read | Rights.Write))) is not null) return permit;
        error = !isKnown || grant.IsAnonymous ? RedisErrors.NoLogin : RedisErrors.Of(Refused.OfRole(grant, needs));
        return null;
    }

    /// <summary>Returns true if the client has logged in, or has rights without a login.</summary>
    public static bool IsKnown(Grant grant) => grant.IsOpen || !grant.IsAnonymous || grant.HasKeys || grant.User.Roles != Rights.None;

    /// <summary>
    /// Returns whether the node appears to a client as part of a cluster, and as a replica. For a client without the right to see the cluster it
    /// appears as a single server that has all keys.
    /// </summary>
    public (bool IsCluster, bool IsReplica) SeenAs(Grant grant)
    {
        bool isCluster = server.Settings.ShowsRedisCluster && !IsStandalone && grant.For(Rights.Observe) is not null;
        return (isCluster, isCluster && !server.OnlyForwards && server.Shard?.Status is { Role: not ReplicaRole.Leader });
    }

    /// <summary>Finds the keys that commands on a whole database cover.</summary>
    /// <param name="grant">The client's rights.</param>
    /// <param name="isOfAllShards">False if they are those of this node's shard, because clients of a cluster ask each shard.</param>
    /// <param name="error">Why there are none.</param>
    /// <returns>This node's part of a shard; null if there are none.</returns>
    public IShard? FindKeys(Grant grant, out bool isOfAllShards, out string error)
    {
        (isOfAllShards, error) = (server.Router.Cluster is not null && !SeenAs(grant).IsCluster, RedisErrors.Starting);
        return isOfAllShards ? server.Shard : server.FindShard(out error);
    }

    /// <summary>Counts an answered command, and logs it if the options say so.</summary>
    /// <param name="command">The command; null for one that gache does not have.</param>
    /// <param name="args">Its words.</param>
    /// <param name="error">The error that was the reply; null if it was none.</param>
    /// <param name="took">Its time, as <see cref="CommandLog.Since"/> returned it.</param>
    public void Ended(RedisCommand? command, in RespArgs args, string? error, long took)
    {
        if (command is not null) LastCommand = command.Name;
        isStalled = error is not null
            && (CommandErrors.IsTemporary(error) || error.Contains(RedisErrors.Unknown, StringComparison.Ordinal));
        if (error == RedisErrors.TooManyValues) server.Clients.MakeRoom(server.Answers); // so that the client's next try succeeds
        server.Counters.Count(command, error, took);
        if (error is not null) server.Refusals.Count(error, command?.Name);
        bool isLogged = server.Requests.IsDue(took);
        if (isLogged && command is not null && server.Requests.IsSlow(took)) server.SlowLog.Add(this, command, args, took);
        if (server.AccessLog is not { } access)
        {
            if (isLogged) server.Requests.CommandEnded(command?.Name ?? "other", KeyOf(command, args), error, took, null);
            return;
        }

        Identify(out Grant grant);
        if (grant.IsAnonymous) access.CountAnonymous();
        if (isLogged) server.Requests.CommandEnded(command?.Name ?? "other", KeyOf(command, args), error, took, AccessLog.NameOf(grant));
        bool isLogin = error is not null && (error.StartsWith("NOAUTH", StringComparison.Ordinal) || error.StartsWith("WRONGPASS", StringComparison.Ordinal));
        if (isLogin || error?.StartsWith("NOPERM", StringComparison.Ordinal) is true)
            access.Refused(grant, Address, command?.Name ?? "other", KeyOf(command, args), isLogin ? StatusCodes.Status401Unauthorized : StatusCodes.Status403Forbidden);
    }

    private static ReadOnlySpan<byte> KeyOf(RedisCommand? command, in RespArgs args) =>
        command is not null && command.Takes(args.Count) && command.Keys.In(args) is { Count: > 0 } keys
            ? args.Span(keys.First)
            : [];

    /// <summary>Returns the line that CLIENT INFO and CLIENT LIST show.</summary>
    public string Describe()
    {
        long now = Environment.TickCount64;
        (int used, int free) = Connection?.Arriving ?? default;
        return $"id={id} addr={Address} laddr={LocalAddress} fd=0 name={Name} age={AgeSeconds} idle={(now - LastAt) / 1_000} "
            + $"flags={(Blocked is not null ? 'b' : Subscriber is { Count: > 0 } ? 'P' : 'N')} "
            + $"db={Database} sub={Subscriber?.CountOf(TopicKind.Channel) ?? 0} "
            + $"psub={Subscriber?.CountOf(TopicKind.Pattern) ?? 0} ssub={Subscriber?.CountOf(TopicKind.Shard) ?? 0} "
            + $"multi={Queue?.Calls.Count ?? -1} "
            + $"watch={Watch.Count} qbuf={used} qbuf-free={free} argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 "
            + $"tot-mem={used + free} events=r cmd={LastCommand} user={User} redir=-1 "
            + $"resp={Version} lib-name={Library} lib-ver={LibraryVersion}";
    }

    private void EndSubscriptions()
    {
        if (Subscriber is { Count: > 0 }) _ = server.Channels.UnsubscribeAsync(Subscriber);
    }

    private bool IsLocal => local is IPEndPoint { Address: { } address } && IPAddress.IsLoopback(address);
}
