using System.Globalization;
using Gache.Cluster.Calls;
using Gache.Node.Access;
using Gache.Node.Life;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Http;
using Gache.Simulation.Nodes;
using Gache.Simulation.Workload;
using Gache.Store;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Simulation.Tests.Access;

/// <summary>The keeper of the rights in one process of a world, with a small router in place of the HTTP server.</summary>
internal sealed class RightsNode : ICallHandler
{
    private const int MostHops = 4;
    private const int Found = 200;
    private const int Unchanged = 304;
    private const int Missing = 404;
    private const int ConditionFailed = 412;
    private const int Unavailable = 503;
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MostSearch = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    private readonly World world;
    private readonly SimulatedNode run;
    private readonly TimeProvider time;
    private readonly ICalls calls;

    /// <summary>Creates the keeper of a process. It does not ask before <see cref="Start"/>.</summary>
    public RightsNode(World world, SimulatedNode run, TimeProvider time, ICalls calls, AccessOptions options)
    {
        (this.world, this.run, this.time, this.calls) = (world, run, time, calls);
        Keeper = new AccessKeeper(options, time, world.Trace?.LoggerFor(run.Process.Name) ?? NullLogger.Instance);
    }

    /// <summary>The process's copy of the rights.</summary>
    public AccessKeeper Keeper { get; }

    /// <summary>The process.</summary>
    public SimulatedNode Run => run;

    /// <summary>The time from which the process could reach the shard with the rights.</summary>
    public TimeSpan ReachableSince { get; set; } = TimeSpan.MaxValue;

    /// <summary>The time from which the process ran without a pause.</summary>
    public TimeSpan RunningSince { get; set; } = TimeSpan.MaxValue;

    /// <summary>The number of the last document that the process was seen with.</summary>
    public ulong Number { get; set; }

    /// <summary>Starts to keep a copy, which is also on the machine's disk.</summary>
    public void Start() => Keeper.Start(AskAsync, new SavedAccess(new DataFolder(run.Machine.Disk, Machine.DataFolder), NullLogger.Instance));

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (kind == CallKind.Forward && ForwardedRequest.Parse(body) is { } request) _ = HandleAsync(request, answer);
    }

    /// <summary>Reads a key after its next change, as a request with <c>?wait=</c> does.</summary>
    /// <returns>False if this process cannot read the key.</returns>
    public async Task<bool> AwaitChangeAsync(string key, TimeSpan wait)
    {
        var read = new ClientOperation { Client = 0, Invoked = 0, Kind = OperationKind.Read, Key = key };
        using ReadAnswer present = await run.Machine.ReadAsync(read, CancellationToken.None).ConfigureAwait(false);
        if (present.Refusal is not null) return false;
        if (present.Revision == 0) return true; // there is no key yet, so this was the read
        var next = new ClientOperation { Client = 0, Invoked = 0, Kind = OperationKind.Read, Key = key, Known = present.Revision, Wait = wait };
        using ReadAnswer changed = await run.Machine.ReadAsync(next, CancellationToken.None).ConfigureAwait(false);
        return changed.Refusal is null;
    }

    private async Task HandleAsync(ForwardedRequest request, Action<ReadOnlyMemory<byte>> answer)
    {
        if (await RouteAsync(request, CancellationToken.None).ConfigureAwait(false) is not { } done) return;
        var writer = new ByteWriter(done.Body.Length + 256);
        writer.WriteUInt16((ushort)done.Status);
        ForwardedRequest.WriteHeaders(writer, [.. done.Headers]);
        writer.WriteBlob(done.Body.Span);
        answer(writer.WrittenMemory);
    }

    /// <summary>Carries out a request of this process, as <see cref="AccessKey.AskAsync"/> does.</summary>
    private async Task<ForwardedAnswer?> AskAsync(ForwardedRequest request, CancellationToken late)
    {
        var answer = new TaskCompletionSource<ForwardedAnswer?>(); // continues in the event that completes it, and not on another thread
        using CancellationTokenRegistration end = late.Register(() => answer.TrySetResult(null));
        _ = TellAsync();
        return await answer.Task.ConfigureAwait(false);

        async Task TellAsync()
        {
            ForwardedAnswer? done = await RouteAsync(request, late).ConfigureAwait(false);
            world.Trace?.Add(run.Process.Name, $"{request.Method} of the rights: {done?.Status.ToString(CultureInfo.InvariantCulture) ?? "no answer"}{(late.IsCancellationRequested ? ", too late" : "")}");
            if (done is not null) answer.TrySetResult(done);
        }
    }

    private async Task<ForwardedAnswer?> RouteAsync(ForwardedRequest request, CancellationToken late)
    {
        for (TimeSpan searched = TimeSpan.Zero; searched < MostSearch && !late.IsCancellationRequested; searched += LookAgain)
        {
            (ForwardedAnswer? answer, Refusal? refusal) = request.Method == "GET"
                ? await ReadAsync(request, late).ConfigureAwait(false)
                : await WriteAsync(request).ConfigureAwait(false);
            if (answer is not null) return answer;
            world.Trace?.Add(run.Process.Name, $"cannot {request.Method} the rights here: {refusal!.Detail}");
            if (refusal!.Code is RefusalCode.Timeout or RefusalCode.LeadershipLost) return null;
            if (refusal.LeaderApi is { } leader && leader != run.Machine.ApiAddress)
                return request.Hops < MostHops ? await PassOnAsync(request, leader).ConfigureAwait(false) : new ForwardedAnswer(Unavailable, [], default);
            await Task.Delay(LookAgain, time, CancellationToken.None).ConfigureAwait(false);
        }

        return new ForwardedAnswer(Unavailable, [], default);
    }

    private async Task<ForwardedAnswer?> PassOnAsync(ForwardedRequest request, string leader)
    {
        if (world.Machines.Find(machine => machine.ApiAddress == leader) is not { } there) return new ForwardedAnswer(Unavailable, [], default);
        var result = new TaskCompletionSource<CallResult>();
        calls.Call(there.ClusterAddress, default, CallKind.Forward, (request with { Hops = request.Hops + 1 }).Encode(), CallTimeout, result.SetResult);
        CallResult called = await result.Task.ConfigureAwait(false);
        return called.Outcome switch
        {
            CallOutcome.Answered => ForwardedAnswer.Parse(called.Body),
            CallOutcome.Unknown => null,
            _ => new ForwardedAnswer(Unavailable, [], default),
        };
    }

    private async Task<(ForwardedAnswer? Answer, Refusal? Refusal)> ReadAsync(ForwardedRequest request, CancellationToken late)
    {
        ulong known = RevisionIn(request, "If-None-Match");
        var read = new ClientOperation
        {
            Client = 0,
            Invoked = 0,
            Kind = OperationKind.Read,
            Key = RightsWorld.Key,
            Known = known,
            Wait = TimeSpan.FromMilliseconds(RevisionIn(request, Headers.WaitLeft)),
        };
        using ReadAnswer answer = await run.Machine.ReadAsync(read, late).ConfigureAwait(false);
        if (answer.Refusal is not null) return (null, answer.Refusal);
        if (!answer.IsFound) return (new ForwardedAnswer(Missing, [], default), null);
        bool isKnown = answer.Revision == known;
        return (new ForwardedAnswer(isKnown ? Unchanged : Found, RevisionOf(answer.Revision), isKnown ? default : answer.Value.ToArray()), null);
    }

    private async Task<(ForwardedAnswer? Answer, Refusal? Refusal)> WriteAsync(ForwardedRequest request)
    {
        ulong known = RevisionIn(request, "If-Match");
        byte[] key = ReservedKeys.Access.ToArray();
        var draft = new CommandDraft(CommandKind.Put, key.Length, request.Body.Length, new WriteOptions
        {
            Condition = known == 0 ? new Condition { MustNotExist = true } : new Condition { AnyOf = new[] { known } },
        });
        key.CopyTo(draft.Key);
        request.Body.CopyTo(draft.Value);
        draft.Seal();
        WriteAnswer answer = await run.Machine.WriteAsync(key, draft.Bytes).ConfigureAwait(false);
        return answer.Refusal is not null
            ? (null, answer.Refusal)
            : (new ForwardedAnswer(answer.Status == ApplyStatus.Done ? Found : ConditionFailed, RevisionOf(answer.Revision), default), null);
    }

    private static KeyValuePair<string, string>[] RevisionOf(ulong revision) => [new(Headers.Revision, revision.ToString(CultureInfo.InvariantCulture))];

    private static ulong RevisionIn(ForwardedRequest request, string header) =>
        ulong.TryParse(request.Headers.FirstOrDefault(one => one.Key == header).Value?.Trim('"'), CultureInfo.InvariantCulture, out ulong revision) ? revision : 0;
}
