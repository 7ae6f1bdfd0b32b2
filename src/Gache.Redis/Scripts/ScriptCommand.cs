using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Store;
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
        Applications = ForApplications,
        Later = AnswerAsync,
    };

    /// <summary>Lets other nodes kill an application's script, and flush the compiled scripts.</summary>
    public static void Serve(RedisHost host)
    {
        host.AllNodes.ReplyTo(NodeQuestion.KillApplicationScript, body =>
            new[] { ScopeWire.Read(body) is { } scope && host.LongScript.TryKill(scope) ? (byte)1 : (byte)0 });
        host.AllNodes.ReplyTo(NodeQuestion.ForgetScripts, body =>
        {
            if (ScopeWire.Read(body) is { } scope) host.Scripts.Clear(scope);
            return default;
        });
    }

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

    /// <summary>Answers KILL. An application stops only its own script, and an administrator that of any scope.</summary>
    public static async Task KillAsync(RedisSession session, RespWriter reply)
    {
        if (session.Login.ErrorOfRoleOrOwner(Rights.Admin) is { } refused) reply.Error(refused);
        else if (await TryKillAsync(session).ConfigureAwait(false)) reply.Ok();
        else reply.Error("NOTBUSY No scripts in execution right now.");
    }

    /// <summary>Asks leaders and followers. A client that sees a cluster means only the shard of this node, as in Redis.</summary>
    private static async Task<bool> TryKillAsync(RedisSession session)
    {
        session.Login.Identify(out Grant grant);
        RedisHost host = session.Host;
        if (grant.Scope.IsApplication)
        {
            NodeReply[] replies =
                await host.AllNodes.AskAsync(NodeQuestion.KillApplicationScript, ScopeWire.Encode(grant.Scope)).ConfigureAwait(false);
            return Array.Exists(replies, static one => one.Body.Span is [1]);
        }

        bool isOfAllShards = !session.SeesCluster(grant) || host.OnlyForwards;
        IEnumerable<ClusterPeer> members = host.Router.OtherMembers().Select(static one => one.Peer)
            .Where(peer => isOfAllShards || (host.Shard is { } own && Router.IsOfOwnShard(peer, own.Status)));
        return await KillHandler.KillAsync(host.LongScript, host.Router, members).ConfigureAwait(false);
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
        Invocation keeping = StoredScripts.Keeping(session.Login.Scope, script);
        if (grant.KeyRights.Write.Count > 0) await RunAsync(session, keeping).ConfigureAwait(false);
        reply.Bulk(script.Hash);
    }

    private static async Task FindAllAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        byte[][] hashes = [.. Enumerable.Range(2, args.Count - 2).Select(i => Lower(args.Span(i)))];
        Scope scope = session.Login.Scope;
        bool[] areHere = [.. hashes.Select(hash => session.Host.Scripts.Find(scope, hash) is not null)];
        CommandOperation? asked =
            areHere.Contains(false) ? await RunAsync(session, StoredScripts.Asking(scope, hashes)).ConfigureAwait(false) : null;
        ReadOnlySpan<byte> stored = asked is { Error: null } ? asked.Result.Value.Span : default;
        if (!stored.IsEmpty) Replies.TakeHead(ref stored);
        reply.Array(hashes.Length);
        foreach (bool isHere in areHere) reply.Number((!stored.IsEmpty && Replies.TakeHead(ref stored) == 1) || isHere ? 1 : 0);
    }

    private static async Task FlushAsync(RedisSession session, RespWriter reply)
    {
        Scope scope = session.Login.Scope;
        RespError? refused = session.Login.ErrorOfRoleOrOwner(Rights.Admin)
            ?? WithOwnCode.ErrorOfLevel(session, Row with { Name = "SCRIPT FLUSH" });
        CommandOperation? step = refused is null ? await RunAsync(session, StoredScripts.Clearing(scope)).ConfigureAwait(false) : null;
        if ((refused ?? step!.Error) is { } error)
        {
            reply.Error(error, step is { IsUnknown: true });
            return;
        }

        await session.Host.AllNodes
            .AskAsync(NodeQuestion.ForgetScripts, ScopeWire.Encode(scope), session.TimeForOtherNodes()).ConfigureAwait(false);
        reply.Ok();
    }
}
