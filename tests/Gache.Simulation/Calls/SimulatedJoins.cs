using Gache.Lifecycle;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Simulation.Clock;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Calls;

/// <summary>Carries a node's joins and its questions about folders over the simulated network, in place of HTTP.</summary>
internal sealed class SimulatedJoins(World world, SimulatedNode own) : IJoinClient
{
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public Task<JoinAnswer?> AskAsync(string apiAddress, JoinRequest request, CancellationToken cancel) =>
        SendAsync<JoinAnswer>(own, apiAddress, JoinTimeout, (there, answer) => Join(there, request, isPassedOn: false, answer), cancel);

    /// <inheritdoc/>
    public Task<FolderReport?> ReportAsync(string apiAddress, CancellationToken cancel) =>
        SendAsync<FolderReport>(own, apiAddress, ReportTimeout, static (there, answer) => answer(there.Shard!.Report()), cancel);

    /// <inheritdoc/>
    public Task<FolderReport?> AskConsentAsync(string apiAddress, FoundingConsent wanted, CancellationToken cancel) =>
        SendAsync<FolderReport>(own, apiAddress, ReportTimeout, (there, answer) => answer(there.Shard!.Agree(wanted)), cancel);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ResolveAsync(string apiAddress, NameFallback fallback, CancellationToken cancel) =>
        await own.ResolveAsync(apiAddress, fallback, NameResolver.LongestWait).ConfigureAwait(false) is null ? [] : [apiAddress];

    private static void Then<T>(SimulatedNode node, Task<T> task, Action<T> next) => _ = task.ContinueWith(
        done => node.Run(() => next(done.Result)), CancellationToken.None, TaskContinuationOptions.None, node.Scheduler);

    /// <summary>Handles a join. A follower passes it on to its leader once, as the server does.</summary>
    private void Join(SimulatedNode node, JoinRequest request, bool isPassedOn, Action<JoinAnswer?> answer) =>
        Then(node, node.Shard!.JoinAsync(request), said =>
        {
            if (isPassedOn || said.Refusal is not { Code: RefusalCode.NotLeader, LeaderApi: { } leader })
            {
                answer(said);
                return;
            }

            Task<JoinAnswer?> passedOn = SendAsync<JoinAnswer>(
                node, leader, JoinTimeout, (there, back) => Join(there, request, isPassedOn: true, back), CancellationToken.None);
            Then(node, passedOn, answer);
        });

    /// <summary>Sends a request. The task completes inside the sender's process, with null if no answer came in time.</summary>
    private Task<T?> SendAsync<T>(
        SimulatedNode from, string address, TimeSpan timeout, Action<SimulatedNode, Action<T?>> handle, CancellationToken cancel)
        where T : class
    {
        if (cancel.IsCancellationRequested) return Task.FromCanceled<T?>(cancel);
        var result = new TaskCompletionSource<T?>();
        SimulatedEvent deadline = from.Process.After(timeout, () => result.TrySetResult(null));
        _ = ConnectAsync();
        return result.Task;

        async Task ConnectAsync()
        {
            string? reached = await from.ResolveAsync(address, NameFallback.WhileNameExists, timeout).ConfigureAwait(false);
            if (world.Machines.Find(machine => machine.ApiAddress == reached) is not { } to) return; // it is dead for good, or unknown
            Carry(from.Machine, to, () =>
            {
                if (to is { IsUp: true, Run: { Shard: not null } there }) there.Run(() => handle(there, answer => Answer(to, answer)));
                else Answer(to, null); // the connection is refused
            });
        }

        void Answer(Machine to, T? answer) => Carry(to, from.Machine, () => from.Run(() =>
        {
            EventScheduler.Cancel(deadline);
            result.TrySetResult(answer);
        }));
    }

    private void Carry(Machine from, Machine to, Action arrive)
    {
        SimulatedNetwork network = world.Network;
        if (from != to && (!network.Lines.IsOpen(from.RaftAddress, to.RaftAddress) || network.Random.Chance(network.Conditions.Loss)))
            return;
        world.Scheduler.After(network.Conditions.DrawLatency(network.Random), arrive);
    }
}
