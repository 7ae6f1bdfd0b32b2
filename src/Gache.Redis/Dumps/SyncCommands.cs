using Gache.Commands;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Replication.Node;
using Gache.Store;
using Microsoft.Extensions.Logging;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Dumps;

/// <summary>The content that a client expects of <c>SYNC</c>.</summary>
internal enum SyncRequest
{
    /// <summary>A file with all keys and functions.</summary>
    WholeDump,

    /// <summary>A file with the functions.</summary>
    Functions,

    /// <summary>All later changes, too. A replica would drop its own keys for the file, and fetch it again and again.</summary>
    Replication,
}

/// <summary>The commands with which <c>redis-cli --rdb</c> fetches a dump.</summary>
internal static partial class SyncCommands
{
    /// <summary>The most dumps that a node makes or sends at once (P10).</summary>
    public const int MostAtOnce = 2;

    private static readonly RespError NoReplicas = new(ErrorKind.Unsupported, $"ERR {MissingCommands.NoReplicas}");

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        new("REPLCONF", CommandGroup.Connection, "(option value)…", -3, "selects what `SYNC` sends")
        {
            Applications = ForApplications,
            Traits = CommandTraits.Admin, Answer = Configure,
        },
        new("SYNC", CommandGroup.Connection, "", 1, "sends [a dump](backups.md#a-dump-with-redis-cli), and closes the connection")
        {
            Applications = ForApplications,
            Traits = CommandTraits.Admin, Needs = Rights.Observe, NeedsInManual = "`--observe`, `--read ''`", Later = AnswerAsync,
        },
    ];

    private static void Configure(RedisSession session, in RespArgs args, RespWriter reply)
    {
        RespError? error = args.Count % 2 == 0 ? CommandErrors.Syntax : null;
        for (int i = 1; i < args.Count && error is null; i += 2)
        {
            if (args.Is(i, "CAPA"u8) || (args.Is(i, "RDB-ONLY"u8) && args.Is(i + 1, "1"u8))) continue;
            if (args.Is(i, "RDB-FILTER-ONLY"u8) && args.Is(i + 1, "FUNCTIONS"u8)) session.Sync = SyncRequest.Functions;
            else if (args.Is(i, "LISTENING-PORT"u8) || args.Is(i, "RDB-FILTER-ONLY"u8) || args.Is(i, "RDB-ONLY"u8))
                (session.Sync, error) = (SyncRequest.Replication, NoReplicas);
            else error = $"ERR Unrecognized REPLCONF option: {args.Text(i)}";
        }

        reply.OkOr(error);
    }

    private static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (!await session.Deadline.DisarmAsync().ConfigureAwait(false)) return; // a dump may take any time
        session.Login.Identify(out Grant grant);
        Rights role = grant.Scope.IsApplication ? Rights.None : Rights.Observe; // an application gets only its own keys
        RespError? error = grant.ForCommand(role) is not { } permit || grant.ForAll(Rights.Read, []) is null
                ? "NOPERM a dump needs the permissions --observe and --read '', or the rule %R~*"
            : session.Sync == SyncRequest.Replication ? NoReplicas
            : session.Host.Shard is not { } own ? RedisErrors.Starting
            : grant.Scope.IsApplication ? await SendOfApplicationAsync(session, grant, permit, own).ConfigureAwait(false)
            : await SendAsync(session, grant, permit, own).ConfigureAwait(false);
        if (error is not null) reply.Error(error);
    }

    /// <summary>Returns the error if an administrator's dump would lack the keys of an application; else null.</summary>
    private static async Task<RespError?> CheckApplicationsAsync(RedisSession session, Grant grant, Permit permit, IShard own)
    {
        RedisHost host = session.Host;
        if (session.Sync != SyncRequest.WholeDump || grant.Scope.IsApplication) return null;
        if (host.Access?.Rules?.Document.Applications is not { Count: > 0 } all) return null;
        if (!grant.ExpectsApplications)
        {
            LogLacksApplications(host.Node.Log);
            return null;
        }

        foreach (Application application in all.Where(static one => !one.IsRemoved))
        {
            for (int number = 0; number < Databases.Count; number++)
            {
                await host.Router.Yield(); // a lone member answers at once, and other clients need this thread
                (long keys, RequestFailure? stop) = await KeyCount
                    .OfAllShardsAsync(permit, host.Work, host.Router, own, Databases.Of(application.Id, number)).ConfigureAwait(false);
                if (stop is not null) return RedisErrors.Of(stop.Declined);
                if (keys > 0)
                    return $"ERR a dump would lack the keys of applications, such as {application.Name}. Use gache backup for everything, "
                        + "gache export FILE.rdb --app NAME for one application, or gache export FILE.rdb --no-apps for only the "
                        + "ordinary keys. A user with only --observe and --read '' also gets a dump of the ordinary keys";
            }
        }

        return null;
    }

    /// <summary>Leaves the node's other dump to the neighbours and to the operator (P19).</summary>
    private static async Task<RespError?> SendOfApplicationAsync(RedisSession session, Grant grant, Permit permit, IShard own)
    {
        if (!session.Host.DumpingApplications.TryAdd(grant.Scope, true))
            return new(ErrorKind.Overloaded, "TRYAGAIN this node is already sending a dump of this application: ask another node");

        try
        {
            return await SendAsync(session, grant, permit, own).ConfigureAwait(false);
        }
        finally
        {
            session.Host.DumpingApplications.TryRemove(grant.Scope, out _);
        }
    }

    private static async Task<RespError?> SendAsync(RedisSession session, Grant grant, Permit permit, IShard own)
    {
        if (!await session.Host.TakeDumpPlace(() => session.Host.Dumps.Wait(0)).ConfigureAwait(false))
            return new(ErrorKind.Overloaded, $"TRYAGAIN this node is already sending {MostAtOnce} dumps: ask another node");

        try
        {
            session.LogOperation("SYNC", "");
            if (await CheckApplicationsAsync(session, grant, permit, own).ConfigureAwait(false) is { } refusal) return refusal;
            session.Details.IsDumping = true;
            session.HasKilledItself = true; // the reader changes the session's database and its view of the cluster
            using var file = new DumpFile(session, own);
            var reader = new DumpReader(session, grant.Scope, permit, own, file);
            if (await reader.ReadAsync().ConfigureAwait(false) is { } error) return error;
            await file.SendAsync(permit).ConfigureAwait(false);
            return null;
        }
        catch (FileFailedException failure)
        {
            return $"ERR the node cannot write the dump to its disk: {failure.Message}";
        }
        finally
        {
            session.Details.IsDumping = false;
            session.Host.Dumps.Release();
        }
    }

    [LoggerMessage(EventId = 431, Level = LogLevel.Warning,
        Message = "a dump for SYNC (redis-cli --rdb) omits the keys of applications. Use gache backup, or gache export --app NAME")]
    private static partial void LogLacksApplications(ILogger log);
}
