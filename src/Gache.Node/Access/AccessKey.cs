using System.Globalization;
using System.Net;
using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Node.Access;

/// <summary>Takes the requests of the <see cref="AccessKeeper"/> to the leader of the key with the rights.</summary>
/// <remarks>Requests and answers have the form of forwarded HTTP.</remarks>
/// <param name="router">Finds and calls the leader.</param>
/// <param name="shard">Returns this node's shard, or null while the node starts.</param>
internal sealed class AccessKey(Router router, Func<IShard?> shard)
{
    private static readonly byte[] Key = ReservedKeys.Access.ToArray();
    private static readonly int KeySlot = Slot.Of(Key);
    private static readonly Permit Own = Grant.Open.For(Rights.None)!;

    /// <summary>The feature level of this node's shard, or that of the key's shard if it is higher; 0 while the node starts.</summary>
    public uint FeatureLevel => Math.Max(
        shard()?.Status.FeatureLevel ?? 0,
        router.Cluster is { } cluster && cluster.Map.OwnerOf(KeySlot).Shard is { IsNone: false } owner ? cluster.LevelOf(owner) : 0);

    /// <summary>Finds the leader of the key: null for this node. Returns false if none is known at the moment.</summary>
    public bool TryFindLeader(out ClusterPeer? leader)
    {
        SlotLeader? found = shard() is { } own ? router.Find(own, KeySlot) : null;
        leader = found?.Peer;
        return found is { Nowhere: null };
    }

    /// <summary>Reads or writes the key. The caller does not continue on a thread of the replica, so it may write to the disk.</summary>
    /// <param name="request">A GET, which may wait for another revision, or a PUT with a condition.</param>
    /// <param name="late">Cancelled when the answer would come too late.</param>
    /// <returns>Null if there is no answer. A write may have been carried out then.</returns>
    public async Task<ForwardedAnswer?> AskAsync(ForwardedRequest request, CancellationToken late)
    {
        var first = new TaskCompletionSource<Task<ForwardedAnswer?>?>();
        Task<ForwardedAnswer?>? ended;
        using (late.UnsafeRegister(_ => first.TrySetResult(null), null))
        {
            _ = RouteAsync(request, late).ContinueWith(
                first.TrySetResult, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            ended = await first.Task.ConfigureAwait(false);
        }

        await router.Yield();
        return ended is null ? null : await ended.ConfigureAwait(false);
    }

    private async Task<ForwardedAnswer?> RouteAsync(ForwardedRequest request, CancellationToken late)
    {
        if (shard() is not { } own) return AnswerOf(new Declined(ProblemTable.NotServing, "the node is starting"));
        if (late.IsCancellationRequested) return null;
        (ForwardedAnswer? answer, RequestFailure? failure) =
            await router.Loop.AskLeaderAsync(own, Own, KeySlot, AskAt, followsLeader: true, late).ConfigureAwait(false);
        return failure is null ? answer : late.IsCancellationRequested ? null : AnswerOf(failure.Declined);

        Task<Inspected<ForwardedAnswer>> AskAt(ClusterPeer? peer) => peer is not null ? ForwardAsync(peer, request, late)
            : request.Method == "GET" ? ReadAsync(own, request, late)
            : WriteAsync(own, request);
    }

    private async Task<Inspected<ForwardedAnswer>> ForwardAsync(ClusterPeer peer, ForwardedRequest request, CancellationToken late)
    {
        bool isRead = request.Method == "GET";
        CallKind kind = NumberIn(request, ForwardedRequest.WaitLeftHeader) > 0 ? CallKind.ForwardWait : CallKind.Forward;
        CallResult result = await router.CallAsync(peer, KeySlot, kind, request.Encode(), isRead, late).ConfigureAwait(false);
        return result.Outcome == CallOutcome.Answered
            ? new(ForwardedAnswer.Parse(result.Body), null)
            : new(null, Router.RefusalOf(peer, result, isRead));
    }

    private static async Task<Inspected<ForwardedAnswer>> ReadAsync(IShard own, ForwardedRequest request, CancellationToken late)
    {
        ulong known = NumberIn(request, "If-None-Match");
        var terms = new ReadTerms
        {
            Level = ReadLevel.Linearizable,
            Condition = known == 0 ? null : new Condition { NoneOf = new[] { known } },
            Wait = TimeSpan.FromMilliseconds(NumberIn(request, ForwardedRequest.WaitLeftHeader)),
        };
        using ReadAnswer read = known == 0
            ? await own.ReadAsync(Own, Key, terms.Level).ConfigureAwait(false)
            : await own.ReadAsync(Own, Key, terms, late).ConfigureAwait(false);
        if (read.Refusal is { } refusal) return new(null, refusal);
        if (!read.IsFound) return AnswerOf(HttpStatusCode.NotFound, read.Revision);
        return read.Revision == known
            ? AnswerOf(HttpStatusCode.NotModified, known)
            : AnswerOf(HttpStatusCode.OK, read.Revision, read.Value.ToArray());
    }

    private static async Task<Inspected<ForwardedAnswer>> WriteAsync(IShard own, ForwardedRequest request)
    {
        ulong known = NumberIn(request, "If-Match");
        Condition condition = known == 0 ? new Condition { MustNotExist = true } : new Condition { AnyOf = new[] { known } };
        var command = new CommandDraft(CommandKind.Put, Key.Length, request.Body.Length, new WriteOptions { Condition = condition });
        Key.CopyTo(command.Key);
        request.Body.CopyTo(command.Value);
        command.Seal();
        WriteAnswer answer = await own.WriteAsync(Own, command.Bytes).ConfigureAwait(false);
        if (answer.Refusal is { } refusal) return new(null, refusal);
        return AnswerOf(answer.Status == ApplyStatus.Done ? HttpStatusCode.OK : HttpStatusCode.PreconditionFailed, answer.Revision);
    }

    /// <summary>Returns the revision or the time in a header; 0 if there is none.</summary>
    public static ulong NumberIn(ForwardedRequest request, string header)
    {
        string? text = request.Headers.FirstOrDefault(one => one.Key == header).Value?.Trim('"');
        return ulong.TryParse(text, CultureInfo.InvariantCulture, out ulong number) ? number : 0;
    }

    private static Inspected<ForwardedAnswer> AnswerOf(HttpStatusCode status, ulong revision, byte[]? value = null) =>
        new(new((int)status, [new(ForwardedAnswer.RevisionHeader, revision.ToString(CultureInfo.InvariantCulture))], value), null);

    private static ForwardedAnswer AnswerOf(Declined why) => new(why.Problem.Status, [], JsonText.ObjectLine(options: default, 256, json =>
    {
        json.WriteString("code", why.Problem.Code);
        json.WriteString("detail", why.Detail);
    }).WrittenMemory);
}
