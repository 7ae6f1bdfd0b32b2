using Gache.Primitives;
using Xunit;
using static Gache.Client.Tests.ScriptedNodes;

namespace Gache.Client.Tests;

/// <summary>Checks that a holder learns of a loss before anybody else can have the lock. The lock lives 30 seconds.</summary>
public sealed class LockTests : IDisposable
{
    private const string Renewal = "POST /key/job?touch=30000ms";

    private readonly ScriptedNodes nodes = new() { IsPaused = _ => false };
    private readonly GacheClient gache;

    public LockTests() => gache = nodes.CreateClient();

    [Fact]
    public async Task The_lease_counts_from_the_sending_of_the_last_confirmed_renewal()
    {
        IGacheLock held = await TakeAsync();
        CancellationToken lost = held.Lost;
        nodes.Intercept = request =>
        {
            nodes.Intercept = later => later.Line == Renewal; // all further renewals stay without an answer
            return request.Answer(200, revision: 7);
        };
        Pass(10);
        Assert.Equal(TimeSpan.FromSeconds(30), held.TimeLeft);
        Pass(24.9);
        Assert.False(lost.IsCancellationRequested);
        Pass(0.1);
        Assert.True(lost.IsCancellationRequested);
        Assert.Equal((TimeSpan.FromSeconds(5), "it could not be renewed in time"), (held.TimeLeft, held.LostReason));
    }

    [Fact]
    public async Task A_slow_answer_does_not_lengthen_the_lease()
    {
        IGacheLock held = await TakeAsync();
        Task<bool> renewal = held.RenewAsync(TimeSpan.FromHours(1));
        ScriptedRequest request = await nodes.NextAsync();
        Pass(1);
        request.Answer(200, revision: 7);
        Assert.True(await renewal);
        Assert.Equal(TimeSpan.FromSeconds(3_599), held.TimeLeft);

        // The next regular renewal may arrive although its answer does not.
        nodes.Intercept = later => later.LoseAnswer();
        Pass(9);
        Assert.Equal(TimeSpan.FromSeconds(30), held.TimeLeft);
        nodes.Intercept = later => later.Answer(200, revision: 7);
        Assert.False(await held.RenewAsync(TimeSpan.FromHours(1)));

        // It may also arrive after later ones.
        Assert.True(await held.RenewAsync(TimeSpan.FromSeconds(30)));
        Assert.False(await held.RenewAsync(TimeSpan.FromHours(1)));
    }

    [Fact]
    public async Task A_lock_is_lost_as_soon_as_the_machine_wakes_up_too_late()
    {
        var clock = new SleepingClock(nodes.Clock);
        using GacheClient sleeper = nodes.CreateClient(adjust: options => options.TimeProvider = clock);
        nodes.Intercept = request => request.Answer(201, revision: 7);
        CancellationToken lost = (await sleeper.LockAsync("job", cancel: Cancel)).Lost;
        clock.Slept = TimeSpan.FromMinutes(1);
        Pass(0.25);
        Assert.True(lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_replaced_lock_is_lost_at_the_next_renewal_and_its_release_names_the_token()
    {
        IGacheLock held = await TakeAsync();
        ScriptedRequest? last = null;
        nodes.Intercept = request => (last = request).Refuse(412, "precondition-failed", revision: 8);
        Pass(10);
        Assert.Equal((true, TimeSpan.Zero), (held.Lost.IsCancellationRequested, held.TimeLeft));
        Assert.True(await held.ReleaseAsync());
        Assert.Equal(("DELETE /key/job", "\"7\""), (last!.Line, last["If-Match"]));
    }

    [Fact]
    public async Task After_a_long_wait_the_lock_is_renewed_first_and_taken_anew_if_it_has_expired()
    {
        Task<IGacheLock> call = gache.LockAsync("job", cancel: Cancel);
        ScriptedRequest first = await nodes.NextAsync();
        Pass(40);
        first.Answer(201, revision: 7);
        ScriptedRequest renewal = await nodes.NextAsync();
        renewal.Refuse(404, "key-not-found");
        ScriptedRequest second = await nodes.NextAsync();
        second.Answer(201, revision: 9);
        Assert.Equal((Renewal, 9UL), (renewal.Line, (await call).Token));
        Assert.NotEqual(first.Id, second.Id);
    }

    [Fact]
    public async Task A_caller_that_gives_up_releases_a_lock_that_it_got_meanwhile()
    {
        using var impatient = new CancellationTokenSource();
        Task<IGacheLock> call = gache.LockAsync("job", cancel: impatient.Token);
        ScriptedRequest first = await nodes.NextAsync();
        await impatient.CancelAsync();
        ScriptedRequest repeat = await nodes.NextAsync();
        repeat.Answer(201, revision: 7);
        ScriptedRequest release = await nodes.NextAsync();
        release.Answer(204);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        Assert.Equal((first.Id, "PUT /key/job?ttl=30000ms"), (repeat.Id, repeat.Line));
        Assert.Equal(("DELETE /key/job", "\"7\""), (release.Line, release["If-Match"]));
    }

    [Fact]
    public async Task A_try_without_a_wait_survives_a_failover_and_returns_null_for_a_held_lock()
    {
        Task<IGacheLock?> call = gache.TryLockAsync("job", TimeSpan.Zero, cancel: Cancel);
        ScriptedRequest first = await nodes.NextAsync();
        first.LoseAnswer();
        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.Refuse(412, "precondition-failed");
        Assert.Null(await call);
        Assert.Equal(first.Id, second.Id);
    }

    [Fact]
    public async Task A_wait_at_a_paused_node_goes_on_at_another_one()
    {
        Task<IGacheLock> call = gache.LockAsync("job", new() { Ttl = TimeSpan.FromHours(1) }, Cancel);
        ScriptedRequest first = await nodes.NextAsync();
        var probed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        nodes.IsPaused = host => host == first.Host && (probed.TrySetResult() || true);
        Pass(3);
        await probed.Task.WaitAsync(TimeSpan.FromMinutes(2), Cancel);
        Pass(7);

        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.Answer(201, revision: 7);
        Assert.Equal((7UL, first.Id), ((await call).Token, second.Id));
        Assert.NotEqual(first.Host, second.Host);
    }

    [Fact]
    public async Task A_refused_certificate_leads_to_the_next_address()
    {
        Task<IGacheLock> call = gache.LockAsync("job", cancel: Cancel);
        (await nodes.NextAsync()).FailHandshake(ConnectFaults.CreateRefusal("its certificate was refused"));
        (await nodes.AfterPauseAsync()).Answer(201, revision: 7);
        Assert.Equal(7UL, (await call).Token);
    }

    [Fact]
    public Task A_name_that_no_URL_can_carry_is_refused() =>
        Assert.ThrowsAsync<ArgumentException>(() => gache.LockAsync("a/../b", cancel: Cancel));

    public void Dispose()
    {
        gache.Dispose();
        nodes.Dispose();
    }

    private async Task<IGacheLock> TakeAsync()
    {
        Task<IGacheLock> call = gache.LockAsync("job", cancel: Cancel);
        (await nodes.NextAsync()).Answer(201, revision: 7);
        return await call;
    }

    /// <summary>Lets time pass. Timers and the answers of <see cref="ScriptedNodes.Intercept"/> run within this call.</summary>
    private void Pass(double seconds)
    {
        for (int step = 0; step < Math.Round(seconds * 20); step++) nodes.Clock.Advance(TimeSpan.FromMilliseconds(50));
    }

    /// <summary>A clock that jumps while its timers stand still.</summary>
    private sealed class SleepingClock(TimeProvider awake) : TimeProvider
    {
        public TimeSpan Slept { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => (awake.GetElapsedTime(0) + Slept).Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            awake.CreateTimer(callback, state, dueTime, period);
    }
}
