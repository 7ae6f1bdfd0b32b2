using System.Runtime.CompilerServices;
using Gache.Cluster.Routing;
using Gache.Commands.Types.Documents;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Access;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Server.Http.Keys;

/// <summary>Answers <c>/key/{key}</c>. It checks the head of the request, then reads or writes the key.</summary>
internal sealed class KeyEndpoint(
    ApiSettings settings, ByteBudget bodies, RequestRouter router, PackedAnswer packed, ReadItems items, DocumentWrites documents)
{
    private const string Allowed = "GET, HEAD, POST, PUT, PATCH, DELETE";

    private readonly WriteKey writes = new(settings, bodies, router, packed);
    private readonly WriteDocument documentWrites = new(settings, bodies, router, documents);
    private readonly ReadKey reads = new(settings, router, packed);

    /// <summary>Answers a request whose path begins with <c>/key/</c>; <paramref name="rawKey"/> is what follows.</summary>
    public Task AnswerAsync(
        HttpContext context, Grant grant, Scope scope, IShard shard, ReadOnlySpan<char> rawKey, ReadOnlySpan<char> rawQuery)
    {
        string method = context.Request.Method;
        bool isRead = method == HttpMethods.Get || method == HttpMethods.Head;
        if (!isRead && method != HttpMethods.Post && method != HttpMethods.Put && method != HttpMethods.Delete
            && method != HttpMethods.Patch)
        {
            context.Response.Headers.Allow = Allowed;
            return ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, $"a key takes {Allowed}");
        }

        if (Check(context, rawKey, out KeyPath name) is { } badKey) return ProblemAnswer.SendAsync(context, badKey, WordsOf(badKey));
        if (KeyQuery.Parse(rawQuery, method, out KeyQuery query, out string detail) is { } badQuery)
            return ProblemAnswer.SendAsync(context, badQuery, detail);
        Rights rights = isRead ? Rights.Read : query.Counter is not null || query.ReadsValue ? Rights.Read | Rights.Write : Rights.Write;
        if (PermitOf(grant, rights, name) is not { } permit) return Refused.OfKeys(grant, rights).SendAsync(context);
        if (grant.User.Rules is not null || settings.Renamed is not null)
        {
            if (settings.RefusalOf(grant, RouteCommands.OfKey(method, isRead, query)) is { } forbidden) return forbidden.SendAsync(context);
            if (isRead && settings.RefusalOf(grant, RouteCommands.GetAny) is not null) context.Request.Headers[Headers.OnlyStrings] = "1";
            DocumentRight.Note(context, settings, grant);
        }

        if (Databases.MaxNameBytes(query.Database) is var most && name.Length > most)
            return ProblemAnswer.SendAsync(context, ProblemTable.KeyTooLong, $"the key exceeds this database's limit of {most} bytes");
        KeyPath key = name.In(scope.DatabaseOf(query.Database));
        if (isRead) return Read(context, permit, shard, key.ToArray(), query);
        if (!ConditionHeaders.TryParse(context.Request.Headers, out Condition? condition))
            return ProblemAnswer.SendAsync(context, ProblemTable.ConditionMalformed, ConditionHeaders.Words);
        bool storesBody = method != HttpMethods.Delete && !query.IsTouch && query.Counter is null;
        if (storesBody && ContentRangeHeader.RefusalOfPart(context.Request) is { } partial) return partial.SendAsync(context);
        if (query.IsDocument || method == HttpMethods.Patch)
            return documentWrites.AnswerAsync(context, permit, shard, DocumentWriteOf(key, query, condition, isMerge: !query.IsDocument));

        if (query.Wait > TimeSpan.Zero && condition is null) return ProblemAnswer.SendAsync(context, ProblemTable.ParameterMalformed, WaitWords);
        if (!IdempotencyKeyHeader.TryParse(context.Request.Headers, out ReadOnlyMemory<byte> idempotencyKey))
            return ProblemAnswer.SendAsync(context, ProblemTable.IdempotencyKeyMalformed, IdempotencyKeyHeader.Words);

        CommandKind kind = method == HttpMethods.Put ? CommandKind.Put
            : method == HttpMethods.Delete ? CommandKind.Delete
            : query.IsTouch ? CommandKind.Touch
            : query.Counter is null ? CommandKind.Set : CommandKind.Add;
        WriteOptions? options = condition is null && query.Counter is null && query.Ttl == default && idempotencyKey.IsEmpty ? null : new WriteOptions
        {
            Condition = condition,
            Counter = query.Counter,
            TtlMilliseconds = query.Ttl.Milliseconds,
            KeepsTtl = query.Ttl.Keeps,
            IdempotencyKey = idempotencyKey,
        };
        if (condition is not null && PermitOf(grant, Rights.Read, name) is null) context.Request.Headers[Headers.WriteOnly] = "1";
        if (query.ReadsValue) context.Features.Set(new ReadsValue());
        int slot = router.Cluster is null ? Router.NoSlot : SlotOf(key);
        var write = new KeyWrite(permit, kind, slot, options, WaitOf(context, query), query.ReadsValue);
        return WriteDocument.MayKeepType(context, write)
            ? WriteKeepingType(context, grant, shard, write, DocumentWriteOf(key, query, condition, isMerge: false))
            : Write(context, shard, write, key);
    }

    private static DocumentWrite DocumentWriteOf(KeyPath key, in KeyQuery query, Condition? condition, bool isMerge)
    {
        Expiry expiry = query.Ttl.Milliseconds > 0 ? new(ExpiryKind.After, query.Ttl.Milliseconds)
            : query.Ttl.Keeps ? Expiry.Keep : Expiry.Never;
        return new DocumentWrite(key.ToArray(), isMerge) { Condition = condition, Expiry = expiry };
    }

    private Task WriteKeepingType(HttpContext context, Grant grant, IShard shard, KeyWrite write, DocumentWrite document) =>
        documentWrites.KeepTypeAsync(context, write.Permit, shard, document, settings.RefusalOf(grant, RouteCommands.SetDocument), body =>
            body is { } read ? WriteReadBody(context, shard, write, read) : Write(context, shard, write, KeyOf(context)));

    /// <summary>Writes a body that was read already. If this node does not lead, its replica names the leader.</summary>
    private Task WriteReadBody(HttpContext context, IShard shard, KeyWrite write, ReadOnlyMemory<byte> body)
    {
        byte[] key = KeyOf(context).ToArray();
        if (router.Leaders.RouteOf(write.Slot).Kind == RouteKind.Here) return Propose();
        Repeatable repeat = writes.RepeatOf(context, shard, write, key);
        return router.SendToOwnerAsync(context, write.Permit, write.Slot, body, Propose, repeat: repeat);

        Task Propose() => writes.Propose(context, shard, write, key, body.Span);
    }

    private const string WaitWords =
        "the parameter 'wait' needs a condition. Send If-None-Match with a read, or If-Match or If-None-Match with a write. "
        + "If you sent such a header, a cache may have removed it";

    private static WaitTime? WaitOf(HttpContext context, in KeyQuery query) =>
        query.Wait == TimeSpan.Zero ? null : WaitTime.Begin(context, query.Wait, isForwarded: ForwardedHop.CountOf(context) > 0);

    private Task Read(HttpContext context, Permit permit, IShard shard, byte[] key, in KeyQuery query) =>
        query.Page is { } page ? items.AnswerAsync(context, permit, shard, key, page with { Level = query.Level })
        : query is { Wait.Ticks: 0, MinRevision: 0 } ? Read(context, permit, shard, key, query, null)
        : ReadWaiting(context, permit, shard, key, query);

    private Task ReadWaiting(HttpContext context, Permit permit, IShard shard, byte[] key, in KeyQuery query)
    {
        Condition? condition = null;
        if (query.Wait > TimeSpan.Zero)
        {
            if (context.Request.Headers.IfNoneMatch.Count == 0) return ProblemAnswer.SendAsync(context, ProblemTable.ParameterMalformed, WaitWords);
            if (!ConditionHeaders.TryParse(context.Request.Headers, out condition))
                return ProblemAnswer.SendAsync(context, ProblemTable.ConditionMalformed, ConditionHeaders.Words);
        }

        var terms = new WaitingTerms(query.Level, query.MinRevision, condition, WaitOf(context, query));
        return Read(context, permit, shard, key, query, terms);
    }

    private Task Read(HttpContext context, Permit permit, IShard shard, byte[] key, in KeyQuery query, WaitingTerms? terms)
    {
        int slot = router.Cluster is null ? Router.NoSlot : Slot.Of(key);
        return reads.AnswerAsync(context, new KeyRead(permit, shard, key, slot, query.Level, terms) { DocumentPath = query.DocumentPath });
    }

    private Task Write(HttpContext context, IShard shard, KeyWrite write, KeyPath key) =>
        router.Leaders.RouteOf(write.Slot).Kind == RouteKind.Here
            ? WriteHere(context, shard, write, key)
            : WriteElsewhere(context, shard, write, writes.RepeatOf(context, shard, write, key.ToArray()));

    /// <summary>Only the leader takes a write. It is asked before the body is read, because the client may have to send the body there anyway.</summary>
    private Task WriteHere(HttpContext context, IShard shard, KeyWrite write, KeyPath key) => Router.OtherLeaderOf(shard) is { } leader
        ? router.SendToLeaderAsync(context, write.Permit, leader, body: null, repeat: writes.RepeatOf(context, shard, write, key.ToArray()))
        : writes.AnswerAsync(context, shard, write, key);

    private Task WriteElsewhere(HttpContext context, IShard shard, KeyWrite write, Repeatable repeat) =>
        router.SendToOwnerAsync(
            context, write.Permit, write.Slot, null, () => WriteHere(context, shard, write, KeyOf(context)), repeat: repeat);

    /// <summary>Returns the stored key of a write that was checked before.</summary>
    private static KeyPath KeyOf(HttpContext context)
    {
        _ = Check(context, Target.Parse(RawTarget.Of(context)).Path[Dispatcher.KeyPrefix.Length..], out KeyPath name);
        return name.In(RequestScope.Of(context).DatabaseOf(0));
    }

    /// <summary>Checks the key in the path. Only another node can name the key with the rights, which begins with byte 0.</summary>
    private static Problem? Check(HttpContext context, ReadOnlySpan<char> rawKey, out KeyPath key)
    {
        if (KeyPath.Check(rawKey, out key) is not { } problem) return null;
        if (rawKey is not KeyPath.RawAccess || ForwardedHop.CountOf(context) == 0) return problem;
        key = KeyPath.Access;
        return null;
    }

    /// <summary>Returns a permit, or null if the client lacks the rights. If everything is allowed, the key's bytes are not needed.</summary>
    private static Permit? PermitOf(Grant grant, Rights rights, KeyPath key) => grant.IsOpen ? grant.For(rights, default) : Judge(grant, rights, key);

    [SkipLocalsInit]
    private static Permit? Judge(Grant grant, Rights rights, KeyPath key)
    {
        Span<byte> bytes = stackalloc byte[KeyPath.MaxKeyBytes];
        key.CopyTo(bytes[..key.Length]);
        return grant.For(rights, bytes[..key.Length]);
    }

    [SkipLocalsInit]
    private static int SlotOf(KeyPath key)
    {
        Span<byte> bytes = stackalloc byte[StoreLimits.MaxPrefixedKeyBytes];
        key.CopyTo(bytes[..key.Length]);
        return Slot.Of(bytes[..key.Length]);
    }

    private static string WordsOf(Problem problem) => problem == ProblemTable.KeyEmpty
        ? "the key is empty. Put the key in the path: /key/{key}"
        : problem == ProblemTable.KeyTooLong
            ? $"the key exceeds the limit of {KeyPath.MaxKeyBytes} bytes after percent-decoding"
            : "a key must be percent-encoded ASCII. "
                + "It must not contain byte 0, or the path segments '.' and '..', because HTTP clients rewrite such paths";
}
