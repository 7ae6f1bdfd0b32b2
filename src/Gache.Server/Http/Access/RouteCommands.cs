using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Top;
using Gache.Store.Transactions;

namespace Gache.Server.Http.Access;

/// <summary>The Redis commands that HTTP requests count as. A user with ACL rules needs all commands of its request (P13).</summary>
/// <remarks><c>rename-command</c> turns a request off for all users, because a request cannot give a command's new name.</remarks>
internal static class RouteCommands
{
    /// <summary>A read that answers only with a string, and a comparison.</summary>
    public static readonly AclCommand[] Get = AclCommand.Named("get");

    /// <summary>A read that may also answer with a packed hash or list.</summary>
    public static readonly AclCommand[] GetAny = AclCommand.Named("get", "hgetall", "lrange");

    /// <summary>See <see cref="DocumentRight"/>.</summary>
    public static readonly AclCommand[] GetDocument = AclCommand.Named("json.get");

    /// <summary>A write of a whole document. Only SET replaces any type, and the TTL.</summary>
    public static readonly AclCommand[] SetDocument = AclCommand.Named("json.set", "set");

    /// <summary>A transaction, beside its operations.</summary>
    public static readonly AclCommand[] Transaction = AclCommand.Named("multi", "exec");

    /// <summary>A backup.</summary>
    public static readonly AclCommand[] Backup = AclCommand.Named("sync");

    /// <summary>The metrics.</summary>
    public static readonly AclCommand[] Metrics = AclCommand.Named("info");

    private static readonly AclCommand[] Items = [.. GetAny, .. AclCommand.Named("smembers", "zrange", "xrange")];
    private static readonly AclCommand[] Set = AclCommand.Named("set");
    private static readonly AclCommand[] Merge = AclCommand.Named("json.merge");
    private static readonly AclCommand[] Delete = AclCommand.Named("del");
    private static readonly AclCommand[] Add = AclCommand.Named("incrby");
    private static readonly AclCommand[] Expire = AclCommand.Named("expire");
    private static readonly AclCommand[] Persist = AclCommand.Named("persist");
    private static readonly AclCommand[] AddAndExpire = [.. Add, .. Expire];
    private static readonly AclCommand[] Scan = AclCommand.Named("scan");
    private static readonly AclCommand[] Select = AclCommand.Named("select");

    /// <summary>Returns the refusal of a request that counts as these commands; null if the client may run them all.</summary>
    public static Declined? RefusalOf(this ApiSettings settings, Grant grant, ReadOnlySpan<AclCommand> commands)
    {
        foreach (AclCommand command in commands)
            if (settings.Renamed?.Hides(command.Name) is true) return TurnedOff(command.Name);

        return Refused.OfCommands(grant, commands);
    }

    /// <summary>Returns the refusal of a path that offers what a renamed command does; else null.</summary>
    /// <remarks>ACL rules need no such table: they protect the names of keys by patterns, and the other paths by roles.</remarks>
    public static Declined? RefusalOfPath(this ApiSettings settings, ReadOnlySpan<char> path) => settings.Renamed is null ? null
        : settings.RefusalOfRenamed(path switch
        {
            "/keys" => ["keys"],
            "/backup" => ["sync", "psync"],
            "/metrics" => ["info"],
            TopPage.Path => ["monitor", "client"],
            "/access/me" => [],
            "/access" or ApplicationEndpoint.Path => ["acl"],
            _ when path.StartsWith("/access/", StringComparison.Ordinal) => ["acl"],
            _ when path.StartsWith(ApplicationEndpoint.Path + "/", StringComparison.Ordinal) => ["acl"],
            _ => (string[])[],
        });

    /// <summary>Returns the refusal of a watch on a prefix, which shows the names and values of other clients' writes; else null.</summary>
    public static Declined? RefusalOfPrefixWatch(this ApiSettings settings) => settings.RefusalOfRenamed(["keys", "scan"]);

    /// <summary>Returns the commands of an operation on one key.</summary>
    public static AclCommand[] Of(TxnOperationKind kind, ulong ttlMilliseconds) => kind switch
    {
        TxnOperationKind.Get => GetAny,
        TxnOperationKind.Set => Set,
        TxnOperationKind.Delete => Delete,
        TxnOperationKind.Add => ttlMilliseconds > 0 ? AddAndExpire : Add,
        _ => ttlMilliseconds > 0 ? Expire : Persist,
    };

    /// <summary>Returns the commands of a request at <c>/key</c>.</summary>
    public static AclCommand[] OfKey(string method, bool isRead, in KeyQuery query)
    {
        if (isRead) return In(query.Database, query.DocumentPath is not null ? GetDocument : query.Page is null ? Get : Items);
        if (method == HttpMethods.Patch) return Merge;
        if (query.IsDocument) return SetDocument;
        TxnOperationKind kind = method == HttpMethods.Delete ? TxnOperationKind.Delete
            : query.IsTouch ? TxnOperationKind.Touch
            : query.Counter is null ? TxnOperationKind.Set : TxnOperationKind.Add;
        return WithValues(query.ReadsValue, Of(kind, query.Ttl.Milliseconds));
    }

    /// <summary>Returns the commands of a request at <c>/keys</c>.</summary>
    public static AclCommand[] OfKeys(bool isDelete, bool withValues, int database) =>
        In(database, isDelete ? [.. Scan, .. Delete] : WithValues(withValues, Scan));

    /// <summary>Returns the commands of a watch.</summary>
    public static AclCommand[] OfWatch(bool isPrefix, bool withValues, bool isInitial, int database)
    {
        AclCommand[] listing = !isInitial ? [] : isPrefix ? Scan : Get;
        return In(database, WithValues(withValues, [.. AclCommand.Named(isPrefix ? "psubscribe" : "subscribe"), .. listing]));
    }

    private static Declined? RefusalOfRenamed(this ApiSettings settings, string[] names) =>
        settings.Renamed is { } renamed && Array.Find(names, renamed.Hides) is { } name ? TurnedOff(name) : null;

    private static Declined TurnedOff(string name) => new(
        ProblemTable.Forbidden,
        $"this request is turned off, because it does what {name.ToUpperInvariant()} does, and rename-command has changed that command");

    private static AclCommand[] WithValues(bool withValues, AclCommand[] commands) => withValues ? [.. commands, .. GetAny] : commands;

    private static AclCommand[] In(int database, AclCommand[] commands) => database == 0 ? commands : [.. Select, .. commands];
}
