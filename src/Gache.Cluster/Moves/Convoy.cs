using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Cluster.Moves;

/// <summary>Lets the moves of several slots share their entries and calls. Each move runs as if it were alone.</summary>
/// <remarks>
/// A write or call waits until there are as many as moves that have not left. A small slot has one at a time.
/// Then all go together. A single write or call goes without a bundle.
/// </remarks>
/// <param name="replica">The replica of this node.</param>
/// <param name="moves">The number of moves. Each must call <see cref="Leave"/> at its end.</param>
/// <param name="bundleBytes">The most bytes of the commands in one entry or call. A larger command goes alone.</param>
internal sealed class Convoy(Replica replica, int moves, int bundleBytes)
{
    /// <summary>The refusal of a command that does not fit its slot's state.</summary>
    public static readonly Refusal Outdated = new(RefusalCode.Outdated, "the slot's migration state or epoch has changed");

    private readonly Lock gate = new();
    private readonly List<Write> writes = [];
    private readonly List<Question> questions = [];
    private int running = moves;

    /// <summary>The replica of this node.</summary>
    public Replica Replica => replica;

    /// <summary>Reaches the target's leader; null at the target.</summary>
    public ICalls? Calls { get; init; }

    /// <summary>Called before commands are proposed.</summary>
    public Action? BeforeWrites { get; init; }

    /// <summary>Proposes a command in this shard. Returns null if it was applied, else why not.</summary>
    /// <param name="command">The command.</param>
    /// <param name="whyNot">
    /// Checks a condition that apply cannot check. It is asked right before the proposal, because the wait for the other moves may take
    /// seconds. A reason refuses the whole entry.
    /// </param>
    public Task<Refusal?> WriteAsync(byte[] command, Func<string?>? whyNot = null)
    {
        var write = new Write(command, whyNot);
        Change(() => writes.Add(write));
        return write.Done.Task;
    }

    /// <summary>Calls the leader of the target.</summary>
    public Task<MoveAnswer> AskAsync(ClusterPeer peer, MoveCall call, TimeSpan timeout)
    {
        var question = new Question(peer, call, timeout);
        Change(() => questions.Add(question));
        return question.Done.Task;
    }

    /// <summary>Ends a move, so that the others do not wait for it.</summary>
    public void Leave() => Change(() => running--);

    private void Change(Action change)
    {
        Write[] dueWrites;
        Question[] dueQuestions;
        lock (gate)
        {
            change();
            if (writes.Count + questions.Count < running) return;
            (dueWrites, dueQuestions) = ([.. writes], [.. questions]);
            writes.Clear();
            questions.Clear();
        }

        if (dueWrites.Length > 0) BeforeWrites?.Invoke();

        // A full shard refuses some imports, so these must not share an entry with other commands.
        foreach (var alike in dueWrites.GroupBy(static one => (Command.NeedsSpace(one.Command), Command.IsOfHandedSlot(one.Command))))
        {
            foreach (List<Write> bundle in Cut(alike, static one => one.Command.Length))
                _ = ProposeAsync(bundle);
        }

        foreach (IGrouping<ClusterPeer, Question> ofPeer in dueQuestions.GroupBy(static one => one.Peer))
        {
            foreach (List<Question> bundle in Cut(ofPeer, static one => one.Call.Body.Length))
                _ = CallAsync(ofPeer.Key, bundle);
        }
    }

    /// <summary>Cuts items into bundles.</summary>
    private List<List<T>> Cut<T>(IEnumerable<T> items, Func<T, int> bytesOf)
    {
        List<List<T>> bundles = [];
        long bytes = 0;
        foreach (T item in items)
        {
            bytes += bytesOf(item);
            if (bundles.Count == 0 || bytes > bundleBytes)
            {
                bundles.Add([]);
                bytes = bytesOf(item);
            }

            bundles[^1].Add(item);
        }

        return bundles;
    }

    private async Task ProposeAsync(List<Write> bundle)
    {
        try
        {
            byte[] command = bundle is [var only] ? only.Command : BundleCommand.Encode([.. bundle.Select(static one => one.Command)]);
            WriteAnswer answer = bundle.Select(static one => one.WhyNot?.Invoke()).OfType<string>().FirstOrDefault() is { } why
                ? new WriteAnswer(new Refusal(RefusalCode.NotServing, why))
                : await replica.WriteAsync(command).ConfigureAwait(false);
            for (int i = 0; i < bundle.Count; i++)
                bundle[i].Done.SetResult(answer.Refusal ?? (answer.Body?[i] == (byte)ApplyStatus.Outdated ? Outdated : null));
        }
        catch (Exception fault) when (fault is not InvariantBrokenException)
        {
            foreach (Write write in bundle) write.Done.TrySetException(fault);
        }
    }

    private async Task CallAsync(ClusterPeer peer, List<Question> bundle)
    {
        try
        {
            (CallKind kind, ReadOnlyMemory<byte> body) = bundle is [var only] ? only.Call
                : new MoveCall(CallKind.ImportBundle, MoveWire.EncodeBundle([.. bundle.Select(static one => one.Call)]));
            TimeSpan timeout = bundle.Max(static one => one.Timeout);
            CallResult result = await Calls!.CallAsync(peer.ClusterAddress, peer.Node, kind, body, timeout).ConfigureAwait(false);
            MoveAnswer[] answers = [.. bundle.Select((_, i) => MoveWire.AnswerOf(result, i, bundle.Count))];
            for (int i = 0; i < bundle.Count; i++) bundle[i].Done.SetResult(answers[i]);
        }
        catch (Exception fault) when (fault is not InvariantBrokenException)
        {
            foreach (Question question in bundle) question.Done.TrySetException(fault);
        }
    }

    private sealed record Write(byte[] Command, Func<string?>? WhyNot)
    {
        public TaskCompletionSource<Refusal?> Done { get; } = new();
    }

    private sealed record Question(ClusterPeer Peer, MoveCall Call, TimeSpan Timeout)
    {
        public TaskCompletionSource<MoveAnswer> Done { get; } = new();
    }
}
