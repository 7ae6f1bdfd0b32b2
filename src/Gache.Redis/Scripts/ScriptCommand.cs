using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using static Gache.Redis.Acl.ApplicationUse;
using static Gache.Redis.Scripts.ScriptLookup;

namespace Gache.Redis.Scripts;

/// <summary>Answers SCRIPT.</summary>
internal static class ScriptCommand
{
    /// <summary>The row of the table.</summary>
    public static RedisCommand Row { get; } = new(
        "SCRIPT", CommandGroup.Scripts, "LOAD script \\| EXISTS sha1… \\| FLUSH \\| KILL", -2,
        "loads a script on all nodes, checks whether scripts exist, or kills a running script; FLUSH and KILL need `--admin`")
    {
        Applications = Only("LOAD", "EXISTS"),
        Later = AnswerAsync,
    };

    private static Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "LOAD"u8) && args.Count == 3) return LoadAsync(session, args[2], reply);
        if (args.Is(1, "EXISTS"u8) && args.Count > 2) return FindAllAsync(session, args, reply);
        if (args.Is(1, "FLUSH"u8) && (args.Count == 2 || (args.Count == 3 && (args.Is(2, "SYNC"u8) || args.Is(2, "ASYNC"u8)))))
            return FlushAsync(session, reply);

        if (args.Is(1, "KILL"u8) && args.Count == 2) return KillAsync(session, reply);
        reply.Error(args.Is(1, "FLUSH"u8) ? "ERR SCRIPT FLUSH only support SYNC|ASYNC option" : Row.UnknownSubcommand(args));
        return Task.CompletedTask;
    }

    /// <summary>Asks leaders and followers. A client that sees a cluster means only the shard of this node, as in Redis.</summary>
    public static async Task KillAsync(RedisSession session, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        RedisHost host = session.Host;
        bool isOfAllShards = !session.SeesCluster(grant) || host.OnlyForwards;
        IEnumerable<ClusterPeer> members = host.Router.OtherMembers().Select(static one => one.Peer)
            .Where(peer => isOfAllShards || (host.Shard is { } own && Router.IsOfOwnShard(peer, own.Status)));
        if (grant.ForCommand(Rights.Admin) is null) reply.Error(RedisErrors.Of(Refused.OfRole(grant, Rights.Admin)));
        else if (await KillHandler.KillAsync(host.LongScript, host.Router, members).ConfigureAwait(false)) reply.Ok();
        else reply.Error("NOTBUSY No scripts in execution right now.");
    }

    private static async Task LoadAsync(RedisSession session, ReadOnlyMemory<byte> text, RespWriter reply)
    {
        Script script = await CompileAsync(session, text).ConfigureAwait(false);
        if (script.Error is { } error)
        {
            reply.Error(error);
            return;
        }

        // If it cannot be stored, other nodes answer NOSCRIPT. Clients know that from a Redis that has restarted.
        session.Login.Identify(out Grant grant);
        Invocation keeping = StoredScripts.Keeping(script, session.Application);
        if (grant.KeyRights.Write.Count > 0) await RunAsync(session, keeping).ConfigureAwait(false);
        reply.Bulk(script.Hash);
    }

    private static async Task FindAllAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        byte[][] hashes = [.. Enumerable.Range(2, args.Count - 2).Select(i => Lower(args.Span(i)))];
        bool[] areHere = [.. hashes.Select(hash => session.Host.Scripts.Find(hash) is not null)];
        CommandOperation? asked =
            areHere.Contains(false) ? await RunAsync(session, StoredScripts.Asking(hashes)).ConfigureAwait(false) : null;
        ReadOnlySpan<byte> stored = asked is { Error: null } ? asked.Result.Value.Span : default;
        if (!stored.IsEmpty) Replies.TakeHead(ref stored);
        reply.Array(hashes.Length);
        foreach (bool isHere in areHere) reply.Number((!stored.IsEmpty && Replies.TakeHead(ref stored) == 1) || isHere ? 1 : 0);
    }

    private static async Task FlushAsync(RedisSession session, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        bool isAdmin = grant.ForCommand(Rights.Admin) is not null;
        CommandOperation? step = isAdmin ? await RunAsync(session, StoredScripts.Clearing()).ConfigureAwait(false) : null;
        if (step is not { Error: null })
        {
            reply.Error(step?.Error ?? RedisErrors.Of(Refused.OfRole(grant, Rights.Admin)), step is { IsUnknown: true });
            return;
        }

        session.Host.Scripts.Clear();
        reply.Ok();
    }
}
