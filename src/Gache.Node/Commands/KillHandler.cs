using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Commands.Scripts;
using Gache.Node.Requests;
using Gache.Store;

namespace Gache.Node.Commands;

/// <summary>Both ends of <see cref="CallKind.KillScript"/>. The call has no body. Its answer is the byte 1 if it killed a script.</summary>
/// <param name="script">The long script of this node.</param>
internal sealed class KillHandler(ScriptKill script) : ICallHandler
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Kills the long scripts of any scope that run at this node and at other nodes. Returns true if there was one.</summary>
    public static async Task<bool> KillAsync(ScriptKill own, Router router, IEnumerable<ClusterPeer> peers)
    {
        bool hasKilled = own.TryKill(Scope.All);
        CallResult[] results = await Task.WhenAll(peers.Select(peer =>
            router.CallAsync(peer, Router.NoSlot, CallKind.KillScript, default, isRead: false, default, Timeout))).ConfigureAwait(false);
        return hasKilled || Array.Exists(results, static result => result.Outcome == CallOutcome.Answered && result.Body.Span is [1]);
    }

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned) =>
        answer(new[] { script.TryKill(Scope.All) ? (byte)1 : (byte)0 });
}
