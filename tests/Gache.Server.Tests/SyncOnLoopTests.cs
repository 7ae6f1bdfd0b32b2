using System.Globalization;
using System.Text;
using Gache.Lifecycle;
using Gache.Lifecycle.Tests;
using Gache.Log.Files;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Server.Hosting;
using Gache.Server.Hosting.Sockets;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>A socket loop syncs the log itself. It still answers only after the sync (P1, P3), and a bad disk does not stop it.</summary>
public sealed class SyncOnLoopTests : IAsyncLifetime, IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-loop-");
    private readonly SocketLoop loop = new();
    private readonly TaskCompletionSource diskGoesOn = new();
    private readonly ShardNode node;
    private Action? nextSyncOnLoop;
    private TimeSpan syncTime;
    private int allSyncs;
    private int syncsOnLoop;
    private int written;

    public SyncOnLoopTests() => node = new ShardNode(new ShardNodeOptions
    {
        Folder = folder.FullName,
        RaftAddress = null,
        ApiAddress = "127.0.0.1:1",
        Replica = new ReplicaOptions { RequestTimeout = TimeSpan.FromMinutes(5) },
        Files = new WatchedDisk(RealFileSystem.Instance) { Sync = _ => Sync() },
        Transport = (_, _) => new NoPeers(),
        JoinClient = null!,
        Loggers = NullLoggerFactory.Instance,
    });

    public async ValueTask InitializeAsync()
    {
        node.Start();
        await Polling.UntilAsync(() => node.Status.Role == ReplicaRole.Leader);
    }

    public async ValueTask DisposeAsync()
    {
        diskGoesOn.TrySetResult();
        await node.DisposeAsync();
        Dispose();
        folder.Delete(recursive: true);
    }

    public void Dispose() => loop.Dispose();

    [Fact]
    public async Task A_sync_that_hangs_holds_back_its_answer_but_no_read_and_later_syncs_leave_the_loop()
    {
        Task<WriteAnswer> held = await WriteUntilLoopSyncsAsync(Hang);
        string before = (written - 1).ToString(CultureInfo.InvariantCulture);
        Task<WriteAnswer> behind = WriteAsync();
        Assert.Equal(before, await ReadAsync());
        Assert.False(held.IsCompleted || behind.IsCompleted);

        await Polling.UntilAsync(() => node.LogCounters!.OldestUnsyncedAge > TimeSpan.FromMilliseconds(50));
        int syncs = syncsOnLoop;
        diskGoesOn.TrySetResult();
        Assert.Equal((null, null), ((await held).Refusal, (await behind).Refusal));
        Assert.Null((await WriteAsync()).Refusal);
        Assert.Equal((written.ToString(CultureInfo.InvariantCulture), syncs), (await ReadAsync(), syncsOnLoop));

        Assert.Null((await await WriteUntilLoopSyncsAsync(() => { })).Refusal); // the disk is quick again
    }

    [Fact]
    public async Task A_sync_that_fails_is_not_acknowledged_and_ends_the_node()
    {
        var fault = new FileFailedException(FileOperation.Sync, "log", ErrorNumbers.InputOutput, "the disk is gone");
        Task<WriteAnswer> lost = await WriteUntilLoopSyncsAsync(() => throw fault);
        Assert.NotNull((await lost).Refusal);
        Assert.Equal(NodeEndReason.DiskFailed, (await node.Ended).Reason);
    }

    [Fact]
    public async Task A_node_that_stops_during_a_sync_that_hangs_leaves_the_loop_running()
    {
        await WriteUntilLoopSyncsAsync(() =>
        {
            node.Replica!.LogFailed(new IOException("another file has failed"));
            Hang();
        });
        Assert.Same(loop, await RunAsync(loop, () => ValueTask.FromResult(CallerThread.Current)));
    }

    [Fact]
    public async Task A_loop_that_does_not_come_to_its_batch_holds_no_write_back()
    {
        for (int i = 0; i < 20; i++) await await WriteUntilLoopSyncsAsync(() => { }); // so one other write does not end its lead
        var busy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Defer((Action)busy.SetResult + Hang);
        await busy.Task;
        Task<WriteAnswer> write = AwaitAsync(node.Replica!.WriteAsync(Command.EncodePut("other"u8, "1"u8)));
        Assert.Null((await write.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken)).Refusal);
    }

    [Fact]
    public async Task A_loop_that_also_reads_leaves_the_syncs_to_the_thread_of_the_log()
    {
        for (int i = 0; i < 600; i++)
        {
            await WriteAsync();
            if (i % 2 == 0) await ReadAsync();
        }

        Assert.Equal(0, syncsOnLoop);
    }

    [Fact]
    public async Task Two_loops_that_write_in_turn_leave_the_syncs_to_the_thread_of_the_log()
    {
        using var other = new SocketLoop();
        for (int i = 0; i < 600; i++) await WriteAsync(i / 100 % 2 == 0 ? loop : other);
        Assert.Equal(0, syncsOnLoop);
    }

    [Fact]
    public async Task On_a_slow_disk_a_client_that_does_not_return_holds_no_write_back()
    {
        const int Clients = 16;
        syncTime = TimeSpan.FromMilliseconds(5);
        for (int i = 0; i < 20; i++) await WriteAsync(); // the log learns that its disk is slow

        // Each batch has fewer clients than the last, so the log waits for some of them in vain.
        for (int left = Clients; left > 0; left /= 2)
        {
            int before = Volatile.Read(ref allSyncs);
            WriteAnswer[] answers = await Task.WhenAll(Enumerable.Range(0, left).Select(_ => WriteAsync()))
                .WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
            Assert.All(answers, answer => Assert.Null(answer.Refusal));
            Assert.True(Volatile.Read(ref allSyncs) > before);
        }
    }

    [Fact(Explicit = true)] // needs a quiet machine: its clients must wake within two milliseconds
    public async Task On_a_slow_disk_clients_that_write_in_a_loop_share_each_sync()
    {
        const int Clients = 8, Writes = 8;
        syncTime = TimeSpan.FromMilliseconds(5);
        using var shared = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        Task<bool>[] clients = [.. Enumerable.Range(0, Clients).Select(_ => Task.Factory.StartNew(
            WriteUntilShared, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
        Assert.Contains(true, await Task.WhenAll(clients));

        bool WriteUntilShared()
        {
            for (int inARow = 0; inARow < Writes;)
            {
                if (shared.IsCancellationRequested) return false;
                int before = Volatile.Read(ref allSyncs);
                Thread.Sleep(2); // longer than a quick disk waits, which would let the other clients' sync come first
                Assert.Null(Write().Refusal);
                inARow = Volatile.Read(ref allSyncs) == before + 1 ? inARow + 1 : 0;
            }

            shared.Cancel();
            return true;
        }
    }

    private static Task<T> RunAsync<T>(SocketLoop on, Func<ValueTask<T>> request)
    {
        var begun = new TaskCompletionSource<Task<T>>(TaskCreationOptions.RunContinuationsAsynchronously);
        on.Defer(() => begun.SetResult(AwaitAsync(request())));
        return begun.Task.Unwrap();
    }

    private static async Task<T> AwaitAsync<T>(ValueTask<T> request)
    {
        T answer = await request;
        await Task.Yield(); // the test may block, and the thread that answers must not
        return answer;
    }

    private WriteAnswer Write() => node.Replica!.WriteAsync(Command.EncodePut("k"u8, "1"u8)).AsTask().Result;

    private void Hang() => diskGoesOn.Task.Wait();

    private void Sync()
    {
        if (syncTime > TimeSpan.Zero) Thread.Sleep(syncTime);
        Interlocked.Increment(ref allSyncs);
        if (CallerThread.Current is null) return;
        Interlocked.Increment(ref syncsOnLoop);
        Interlocked.Exchange(ref nextSyncOnLoop, null)?.Invoke();
    }

    /// <summary>Writes until the loop syncs, and does something in that sync. Returns the write of that sync.</summary>
    private async Task<Task<WriteAnswer>> WriteUntilLoopSyncsAsync(Action inSync)
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref nextSyncOnLoop, begun.SetResult + inSync);
        for (int i = 0; i < 20_000; i++)
        {
            Task<WriteAnswer> write = WriteAsync();
            await Task.WhenAny(write, begun.Task);
            if (begun.Task.IsCompleted) return write;
        }

        throw new InvalidOperationException("the loop never syncs");
    }

    private Task<WriteAnswer> WriteAsync(SocketLoop? on = null)
    {
        byte[] command = Command.EncodePut("k"u8, Encoding.ASCII.GetBytes((++written).ToString(CultureInfo.InvariantCulture)));
        return RunAsync(on ?? loop, () => node.Replica!.WriteAsync(command));
    }

    private async Task<string> ReadAsync()
    {
        using ReadAnswer read = await RunAsync(loop, () => node.Replica!.ReadAsync("k"u8.ToArray(), ReadLevel.Linearizable));
        return Encoding.ASCII.GetString(read.Value.Span);
    }
}
