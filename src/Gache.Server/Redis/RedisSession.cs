using System.Net;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Access;
using Gache.Server.Http.Many;
using Gache.Server.Http.Requests;

namespace Gache.Server.Redis;

/// <summary>The state of one connection: its login, the form of its replies, and its transaction.</summary>
internal sealed class RedisSession(RedisServer server, long id, EndPoint? remote, EndPoint? local, ConnectionTrust trust) : IDisposable
{
    /// <summary>The user that Redis has without any settings. Programs name it beside the password, so it stands for the owner of the token.</summary>
    private const string DefaultUser = "default";

    private const int WatchedBytes = 64; // what a watched key takes beside its own bytes

    private readonly long began = Environment.TickCount64;
    private readonly BudgetShare watched = new(server.Queued);
    private Grant? login;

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

    /// <summary>True if a follower may answer reads from what it has applied (READONLY).</summary>
    public bool ReadsStale { get; set; }

    /// <summary>True if the connection ends after the present reply.</summary>
    public bool IsEnding { get; set; }

    /// <summary>The commands of the transaction; null if there is none.</summary>
    public CommandQueue? Queue { get; set; }

    /// <summary>The rights that the transaction needs: those of its commands, and the right to read the watched keys.</summary>
    public Rights QueueNeeds => (Queue?.Needs ?? Rights.None) | (Watched.Count > 0 ? Rights.Read : Rights.None);

    /// <summary>True if a command of the transaction was refused, so that none is carried out.</summary>
    public bool IsQueueBroken { get; set; }

    /// <summary>The keys that WATCH named, with their revisions; 0 for a key that did not exist.</summary>
    public Dictionary<ReadOnlyMemory<byte>, ulong> Watched { get; } = new(KeyBytes.Comparer);

    /// <summary>True if keys could not be watched, so that the next transaction does nothing. Some clients do not look at the answer to WATCH.</summary>
    public bool IsWatchLost { get; private set; }

    /// <summary>True if a refused WATCH would be refused again. The client must not be asked to repeat the transaction.</summary>
    public bool IsWatchHopeless { get; private set; }

    /// <summary>Records that a key exists or existed. If it was missing when WATCH named it, the next transaction does nothing.</summary>
    /// <remarks>
    /// A missing key has no revision. So the comparison alone cannot distinguish a key that was deleted again from a key that never existed.
    /// </remarks>
    public void Met(ReadOnlyMemory<byte> key)
    {
        if (Watched.Count > 0 && Watched.TryGetValue(key, out ulong revision) && revision == 0) Watched[key] = ulong.MaxValue; // no key has this revision
    }

    /// <summary>Adds keys to those that are watched. A key that is watched already keeps its revision.</summary>
    /// <returns>The error if there is no memory for them (P10); else null.</returns>
    public string? Watch(IReadOnlyList<RedisStep> reads)
    {
        long bytes = Watched.Keys.Concat(reads.Select(static read => read.Key).Where(key => !Watched.ContainsKey(key))).Sum(static key => (long)key.Length + WatchedBytes);
        if (bytes > CommandQueue.SmallBytes && bytes > watched.Bytes && !watched.TryGrow(bytes - watched.Bytes)) return "TRYAGAIN too many long keys are watched at this node";
        foreach (RedisStep read in reads)
        {
            if (read.HasMetKey) Met(read.Key);
            Watched.TryAdd(read.Key, read.Result.Answer.Existed ? read.Result.Answer.Revision : 0);
        }

        return null;
    }

    /// <summary>Records that keys could not be watched. Clients that look at the answer then take them for keys that are not watched.</summary>
    /// <param name="added">The keys that were not watched before.</param>
    /// <param name="error">The reply to WATCH.</param>
    public void LoseWatch(IEnumerable<ReadOnlyMemory<byte>> added, string error)
    {
        foreach (ReadOnlyMemory<byte> key in added) Watched.Remove(key);
        IsWatchLost = true;
        IsWatchHopeless |= !RedisErrors.IsTemporary(error);
    }

    /// <summary>Forgets the watched keys.</summary>
    public void Unwatch()
    {
        IsWatchLost = IsWatchHopeless = false;
        Watched.Clear();
        watched.Become(0);
    }

    /// <summary>The name of the last command.</summary>
    public string LastCommand { get; set; } = "";

    /// <summary>When the last command came.</summary>
    public long LastAt { get; set; } = Environment.TickCount64;

    /// <summary>The number of logins that failed.</summary>
    public int Failures { get; set; }

    /// <summary>The client's address.</summary>
    public string Address => remote?.ToString() ?? "unknown";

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

        if (trust.HasClusterKey) grant = AccessGate.Administrator;
        else if (keeper.Rules is { } rules) grant = rules.Anyone;
        else return "LOADING this node has started, and the shard that keeps the rights has not answered yet: try again";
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

        if (!trust.IsEncrypted && !IsLocal && !server.AllowsClearText) return "NOPERM this node answers only over TLS. Others could read the token on the way: replace it (./gache access token NAME, then revoke)";
        if (keeper.Rules is not { } rules) return "LOADING this node has started, and the shard that keeps the rights has not answered yet: try again";
        bool isNamed = name is not null && (name != DefaultUser || rules.Document.Users.ContainsKey(DefaultUser));
        if (rules.Find(token) is { } found && (!isNamed || name == found.Name))
        {
            login = found;
            return null;
        }

        if (++Failures >= ConnectionLogin.MostFailures) IsEnding = true;
        return $"WRONGPASS {Refused.Ended.Detail}";
    }

    /// <summary>Resets the connection to its initial state (RESET).</summary>
    public void Reset()
    {
        login = null;
        (Name, ReadsStale, Version) = ("", false, 2);
        EndTransaction();
    }

    /// <summary>Forgets the transaction, and the watched keys.</summary>
    public void EndTransaction()
    {
        Queue?.Dispose();
        (Queue, IsQueueBroken) = (null, false);
        Unwatch();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        EndTransaction();
        watched.Dispose();
    }

    /// <summary>Returns the permit for a command, or the error.</summary>
    public static Permit? Judge(Grant grant, RedisCommand command, in RespArgs args, out string? error)
    {
        error = null;
        Rights needs = command.NeedsWith(args);
        Permit? permit = null;
        KeyWords keys = command.Keys;
        for (int i = keys.First; i < keys.End(args.Count); i += keys.Step)
        {
            ReadOnlySpan<byte> key = args.Span(i);
            error = key.IsEmpty ? RedisErrors.KeyEmpty : key.Length > Store.StoreLimits.MaxKeyBytes ? RedisErrors.KeyTooLong : null;
            if (error is not null) return null;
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
        bool isCluster = server.Settings.IsJoinable && grant.For(Rights.Observe) is not null;
        return (isCluster, isCluster && !server.OnlyForwards && server.Shard?.Status is { Role: not ReplicaRole.Leader });
    }

    /// <summary>Counts an answered command, and logs it if the options say so.</summary>
    /// <param name="command">The command; null for one that gache does not have.</param>
    /// <param name="args">Its words.</param>
    /// <param name="error">The error that was the reply; null if it was none.</param>
    /// <param name="began">When it began, as <see cref="RequestLog.Begin"/> returned it.</param>
    public void Ended(RedisCommand? command, in RespArgs args, string? error, long began)
    {
        if (command is not null) LastCommand = command.Name;
        server.Counters.Count(command, error is not null);
        bool isLogged = server.Requests.IsDue(began);
        if (server.AccessLog is not { } access)
        {
            if (isLogged) server.Requests.CommandEnded(command?.Name ?? "other", KeyOf(command, args), error, began, null);
            return;
        }

        Identify(out Grant grant);
        if (grant.IsAnonymous) access.CountAnonymous();
        if (isLogged) server.Requests.CommandEnded(command?.Name ?? "other", KeyOf(command, args), error, began, AccessLog.NameOf(grant));
        bool isLogin = error is not null && (error.StartsWith("NOAUTH", StringComparison.Ordinal) || error.StartsWith("WRONGPASS", StringComparison.Ordinal));
        if (isLogin || error?.StartsWith("NOPERM", StringComparison.Ordinal) is true)
            access.Refused(grant, Address, command?.Name ?? "other", KeyOf(command, args), isLogin ? StatusCodes.Status401Unauthorized : StatusCodes.Status403Forbidden);
    }

    private static ReadOnlySpan<byte> KeyOf(RedisCommand? command, in RespArgs args) => command is { Keys.First: > 0 } && args.Count > command.Keys.First ? args.Span(command.Keys.First) : default;

    /// <summary>Returns the line that CLIENT INFO and CLIENT LIST show.</summary>
    public string Describe()
    {
        long now = Environment.TickCount64;
        string user = Identify(out Grant grant) is null && grant.Name.Length > 0 ? grant.Name : "default";
        (int used, int free) = Connection?.Arriving ?? default;
        return $"id={id} addr={Address} laddr={local} fd=0 name={Name} age={(now - began) / 1_000} idle={(now - LastAt) / 1_000} flags=N db=0 sub=0 psub=0 ssub=0 multi={Queue?.Calls.Count ?? -1} "
            + $"watch={Watched.Count} qbuf={used} qbuf-free={free} argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem={used + free} events=r cmd={LastCommand} user={user} redir=-1 resp={Version} lib-name={Library} lib-ver={LibraryVersion}";
    }

    private bool IsLocal => local is IPEndPoint { Address: { } address } && IPAddress.IsLoopback(address);
}
