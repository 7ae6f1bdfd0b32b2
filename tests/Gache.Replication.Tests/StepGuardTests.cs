using Xunit;

namespace Gache.Replication.Tests;

public sealed class StepGuardTests
{
    private int steps;
    private int answered;

    [Fact]
    public void Requests_that_are_made_together_need_one_step()
    {
        StepGuard guard = Create();
        using (new Together(guard.Hold() ? guard : null))
        {
            for (int i = 0; i < 16; i++) guard.Signal();
            Assert.Equal(0, steps);
        }

        Assert.Equal((1, 1), (steps, answered));
        guard.Signal();
        Assert.Equal(2, steps);
    }

    /// <summary>The running step cannot be held up. It looks again for what is queued meanwhile.</summary>
    [Fact]
    public void A_step_that_is_running_is_not_held_up()
    {
        StepGuard guard = null!;
        bool isHeld = true;
        guard = Create(() =>
        {
            if (steps == 1) isHeld = guard.Hold();
        });
        guard.Signal();
        Assert.False(isHeld);
        Assert.Equal((2, 1), (steps, answered));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_answers_of_a_long_round_wait_for_no_further_round(bool isSignaled)
    {
        Queue<Action> elsewhere = [];
        StepGuard guard = null!;
        guard = new StepGuard(Step, () => answered++, elsewhere.Enqueue);
        guard.Signal();
        Assert.Equal((1, 1), (steps, answered));
        Assert.Single(elsewhere)();
        Assert.Equal((3, 2), (steps, answered));

        bool Step()
        {
            if (++steps == 1) guard.EndRounds();
            if (steps < 3 && isSignaled) guard.Signal();
            return steps < 3 && !isSignaled;
        }
    }

    private StepGuard Create(Action? inStep = null) => new(
        () =>
        {
            steps++;
            inStep?.Invoke();
            return false;
        },
        () => answered++,
        static _ => Assert.Fail("one thread is enough"));

    [Fact]
    public void Work_that_is_resumed_again_and_again_passes_to_another_thread()
    {
        Queue<Action> elsewhere = [];
        int steps = 0;
        var guard = new StepGuard(() => ++steps < 0, static () => { }, elsewhere.Enqueue);

        for (int i = 0; i < 16; i++)
        {
            Assert.True(guard.TrySuspend());
            guard.Resume();
        }

        Assert.False(guard.TrySuspend()); // or this thread would go on beside the other one
        Assert.Equal(15, steps);
        Assert.Single(elsewhere)();
        Assert.Equal(16, steps);
    }
}
