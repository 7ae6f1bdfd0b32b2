using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Server.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>A node's copy of the rights, and the shard that keeps them (P13).</summary>
public sealed class AccessKeeperTests
{
    /// <summary>The answer lay in this node's receive buffer while the process was paused, and somebody revoked a token meanwhile.</summary>
    [Fact]
    public async Task After_a_pause_of_the_process_an_answer_from_before_it_is_not_trusted()
    {
        AccessDocument before = SecuredNode.With(("ann", AccessUser.Nobody)), after = before.With("ann", null);
        var clock = new TwoClocks();
        TaskCompletionSource<ForwardedAnswer?> fromBefore = new(), next = new();
        int questions = 0;
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), clock, NullLogger.Instance);
        Assert.NotNull(keeper.WhyNotReady); // it would have to refuse every user
        keeper.Start((_, _) => Interlocked.Increment(ref questions) switch
        {
            1 => Task.FromResult<ForwardedAnswer?>(Answer(200, before, 1)),
            2 => fromBefore.Task,
            3 => next.Task,
            _ => Task.FromResult<ForwardedAnswer?>(null),
        }, null);

        clock.Passed = TimeSpan.FromSeconds(2);
        fromBefore.SetResult(Answer(304, null, 1));
        while (Volatile.Read(ref questions) < 3) await Task.Delay(1, TestContext.Current.CancellationToken);
        bool isTrusted = !keeper.IsBehind;
        next.SetResult(Answer(200, after, 2)); // before any assertion, because the keeper ends only when it has its answer
        await keeper.CatchUpAsync();

        Assert.False(isTrusted);
        Assert.False(keeper.IsBehind);
        Assert.Null(keeper.WhyNotReady);
        Assert.Equal(2ul, keeper.Revision);
        Assert.Null(keeper.Rules!.Find(SecuredNode.TokenOf("ann")));
    }

    /// <summary>The shard has lost the removal of ann. This node or another still has it, and has not stored its copy again.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_after_a_recovery_is_newer_than_the_lost_rights_and_keeps_those_that_its_node_has(bool hasLost)
    {
        AccessDocument recovered = SecuredNode.With(("ann", AccessUser.Nobody), ("bob", AccessUser.Nobody));
        AccessDocument lost = recovered.With("ann", null);
        AccessDocument? written = null;
        int reads = 0;
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), TimeProvider.System, NullLogger.Instance);
        keeper.Start((request, _) => Task.FromResult(AnswerTo(request)), null);

        await keeper.ChangeAsync(static document => (document.With("bob", null), null));

        Assert.True(written!.Number > lost.Number);
        Assert.Equal(hasLost ? [] : ["ann"], written.Users.Keys);

        ForwardedAnswer? AnswerTo(ForwardedRequest request)
        {
            if (request.Target != AccessKeeper.Target) return null; // a read that waits
            if (request.Method == "PUT") written = AccessDocument.Read(request.Body.ToArray(), SecuredNode.Key, out _);
            return Answer(200, ++reads == 1 && hasLost ? lost : recovered, 1);
        }
    }

    /// <summary>While a machine is suspended, only the clock with the date goes on.</summary>
    [Theory]
    [InlineData(0.9, 0.9, false)]
    [InlineData(1.1, 1.1, true)]
    [InlineData(0, 1.1, true)]
    public async Task A_copy_is_not_trusted_after_a_pause_of_more_than_a_second(double seconds, double secondsOfDate, bool isBehind)
    {
        var clock = new TwoClocks();
        var next = new TaskCompletionSource<ForwardedAnswer?>();
        int questions = 0;
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), clock, NullLogger.Instance);
        keeper.Start((_, _) => Interlocked.Increment(ref questions) == 1 ? Task.FromResult<ForwardedAnswer?>(Answer(200, SecuredNode.With(("ann", new AccessUser { Read = [[]] })), 1)) : next.Task, null);
        Grant ann = keeper.Rules!.Find(SecuredNode.TokenOf("ann"))!;

        (clock.Passed, clock.PassedOfDate) = (TimeSpan.FromSeconds(seconds), TimeSpan.FromSeconds(secondsOfDate));

        Assert.Equal(isBehind, keeper.IsBehind);
        long before = GC.GetAllocatedBytesForCurrentThread();
        ValueTask<bool> holds = ann.Present.HoldsAsync();
        bool isKnown = holds.IsCompleted;
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(isBehind, !isKnown);
        if (!isBehind) Assert.Equal(0, allocated);
        next.SetResult(null);
        Assert.True(await holds); // if nobody answers, the node uses the copy that it has
    }

    /// <summary>Otherwise each request that waits would be delayed while the shard with the rights is down.</summary>
    [Fact]
    public async Task A_newer_copy_of_another_node_is_awaited_only_while_the_shard_answers()
    {
        var clock = new TwoClocks();
        var next = new TaskCompletionSource<ForwardedAnswer?>();
        int questions = 0;
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), clock, NullLogger.Instance);
        keeper.Start((_, _) => Interlocked.Increment(ref questions) == 1 ? Task.FromResult<ForwardedAnswer?>(Answer(200, SecuredNode.With(("ann", AccessUser.Nobody)), 1)) : next.Task, null);
        Assert.False(keeper.IsCatchingUpTo(1));
        Assert.Equal("ann", keeper.Find(new ForwardedLogin(1, "1", "ann"))?.Name);
        Assert.Null(keeper.Find(new ForwardedLogin(1, "1", "bob")));
        Assert.True(keeper.IsCatchingUpTo(2));

        clock.Passed = TimeSpan.FromSeconds(3);
        next.SetResult(null);
        while (keeper.IsBehind) await Task.Delay(1, TestContext.Current.CancellationToken);

        Assert.False(keeper.IsCatchingUpTo(2));
        Assert.Same(Grant.Open, keeper.Find(new ForwardedLogin(2, "1", "bob")));
    }

    /// <summary>The saved copy may have a token that was revoked while the node was down.</summary>
    [Fact]
    public async Task A_slow_start_does_not_count_as_a_wait_for_the_shard()
    {
        var clock = new TwoClocks();
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), clock, NullLogger.Instance);
        clock.Passed = TimeSpan.FromSeconds(10);
        var saved = new Saved(SecuredNode.With(("ann", AccessUser.Nobody)).Write(SecuredNode.Key));
        keeper.Start(static (_, _) => Task.FromResult<ForwardedAnswer?>(null), saved);
        Assert.Null(keeper.Rules);

        clock.Passed = TimeSpan.FromSeconds(13);
        await keeper.FirstRules;
        Assert.NotNull(keeper.Rules!.Find(SecuredNode.TokenOf("ann")));
    }

    /// <summary>Whoever asks for the change compares this revision with those of the nodes.</summary>
    [Fact]
    public async Task A_change_has_its_own_revision_although_this_node_does_not_have_it_yet()
    {
        AccessDocument present = SecuredNode.With(("ann", AccessUser.Nobody));
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), new TwoClocks(), NullLogger.Instance);
        keeper.Start((request, _) => Task.FromResult<ForwardedAnswer?>(
            request.Method == "PUT" ? Answer(200, null, 5) : request.Headers.Any(static header => header.Key == "If-None-Match") ? Answer(304, null, 1) : Answer(200, present, 1)), null);
        (ulong revision, Declined? why) = await keeper.ChangeAsync(static document => (document.With("ann", null), null));
        Assert.Null(why);
        Assert.Equal((5ul, 1ul), (revision, keeper.Revision));
    }

    [Fact]
    public async Task A_lone_node_confirms_no_change_that_it_cannot_save_and_saves_it_later()
    {
        AccessDocument open = AccessDocument.Empty.With("default", UserRules.OpenDefault);
        var saved = new Saved(open.Write(key: null)) { IsFull = true };
        await using var keeper = new AccessKeeper(null, TimeProvider.System, NullLogger.Instance);
        keeper.Start(new ConfiguredUsers(open, TimeProvider.System).AskAsync, saved);

        (_, Declined? why) = await keeper.ChangeAsync(static document => (document.With("default", UserRules.New), null));

        Assert.True(why is { IsUnknown: true });
        saved.IsFull = false;
        while (!AccessDocument.Closes(saved.Read())) await Task.Delay(10, TestContext.Current.CancellationToken);
    }

    private static ForwardedAnswer Answer(int status, AccessDocument? document, int revision) =>
        new(status, [new(Headers.Revision, $"{revision}")], document?.Write(SecuredNode.Key) ?? []);

    private sealed class Saved(byte[] bytes) : ISavedAccess
    {
        public bool IsFull { get; set; }

        public byte[]? Read() => bytes;

        public bool TryWrite(byte[] document)
        {
            if (IsFull) return false;
            bytes = document;
            return true;
        }
    }

    /// <summary>Clocks that the test moves. Timers follow the real time.</summary>
    private sealed class TwoClocks : TimeProvider
    {
        public TimeSpan Passed { get; set; }

        public TimeSpan PassedOfDate { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Passed.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + PassedOfDate;
    }
}
