using Xunit;

namespace Gache.Lifecycle.Tests;

public sealed class BackgroundThreadTests
{
    [Fact]
    public void Work_is_done_in_order_including_work_that_waits_at_the_end_and_none_after_it()
    {
        var done = new List<int>();
        using var mayGoOn = new ManualResetEventSlim();
        var background = new BackgroundThread();
        background.Run(mayGoOn.Wait);
        for (int i = 0; i < 1_000; i++)
        {
            int number = i;
            background.Run(() => done.Add(number));
        }

        var end = new Thread(background.Dispose);
        end.Start();
        mayGoOn.Set();
        end.Join();
        background.Run(() => done.Add(-1));
        Assert.Equal(Enumerable.Range(0, 1_000), done);
    }

    [Fact]
    public void A_sleeping_thread_wakes_for_each_piece_of_work()
    {
        using var background = new BackgroundThread();
        using var isDone = new AutoResetEvent(false);
        for (int i = 0; i < 1_000; i++)
        {
            background.Run(() => isDone.Set());
            Assert.True(isDone.WaitOne(TimeSpan.FromMinutes(1)));
        }
    }
}
