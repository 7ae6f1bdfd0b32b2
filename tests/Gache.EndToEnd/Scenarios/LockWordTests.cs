using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Checks <c>./gache lock</c>, which runs a command while it holds a lock. A store that verifies the tokens never takes writes of two
/// holders at the same time.
/// </summary>
[StartsFirst]
public sealed class LockWordTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Commands_under_one_lock_run_one_after_the_other_with_tokens_that_rise()
    {
        await using Shard shard = await Shard.StartAsync();
        string journal = shard.Folder["journal"];
        ChildProcess[] all = [.. Enumerable.Range(0, 5).Select(n => Lock(
            shard, "job/nightly", ["--ttl", "15s"], "sh", "-c", $"echo enter $GACHE_FENCING_TOKEN >> '{journal}'; sleep 0.1; echo leave $GACHE_FENCING_TOKEN >> '{journal}'"))];
        foreach (ChildProcess one in all)
        {
            Assert.Equal(0, await one.ExitAsync(Long));
            await one.DisposeAsync();
        }

        string[] lines = await File.ReadAllLinesAsync(journal, TestContext.Current.CancellationToken);
        Assert.Equal(2 * all.Length, lines.Length);
        ulong last = 0;
        for (int i = 0; i < lines.Length; i += 2)
        {
            ulong token = ulong.Parse(lines[i].Split(' ')[1], CultureInfo.InvariantCulture);
            Assert.Equal(($"enter {token}", $"leave {token}"), (lines[i], lines[i + 1]));
            Assert.True(token > last);
            last = token;
        }

        await IsReleasedAsync(shard, "job%2Fnightly", all);
    }

    [Fact]
    public async Task A_store_that_compares_tokens_refuses_a_paused_holder_whose_command_ends_when_it_wakes()
    {
        await using Shard shard = await Shard.StartAsync();
        string[] says = ["sh", "-c", "while :; do echo $GACHE_FENCING_TOKEN || exit 1; sleep 0.05; done"];
        await using ChildProcess first = Lock(shard, "disk", ["--ttl", "10s"], says);
        var store = new FencedStore();
        await Wait.UntilAsync("the first writes", () => Task.FromResult(store.Take(first) > 0));
        await using ChildProcess second = Lock(shard, "disk", ["--ttl", "10s"], says);
        first.Send(UnixSignal.Stop); // the command continues, but the lock is not renewed and the command cannot be ended
        await Wait.UntilAsync("the second got the lock", () => Task.FromResult(store.Take(second) > 0));
        Assert.Equal(0, store.Refused);
        await Wait.UntilAsync("the store refuses what the first still writes", () => Task.FromResult(store.Take(first) == 0 && store.Refused > 3));
        Assert.False(first.HasExited);

        first.Send(UnixSignal.Continue);
        Assert.Equal(79, await first.ExitAsync(Long));
        Assert.Contains("is lost", first.Errors.ToString(), StringComparison.Ordinal);
        Assert.True(store.Take(second) >= 0);
        second.Send(UnixSignal.Terminate);
        Assert.Equal(128 + 15, await second.ExitAsync(Long));
        await IsReleasedAsync(shard, "disk", second);
    }

    [Fact]
    public async Task A_command_is_ended_before_its_lease_expires_if_the_lock_cannot_be_renewed()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        string marks = shard.Folder["marks"];
        await using ChildProcess holder = Lock(
            shard, "a", ["--ttl", "20s"], "sh", "-c", $"trap 'echo ended >> \"{marks}\"; exit 3' TERM; echo began >> '{marks}'; while :; do sleep 0.05; done");
        await Wait.UntilAsync("it runs", () => Task.FromResult(File.Exists(marks)));
        shard.First.Process.Send(UnixSignal.Stop); // the node neither answers nor refuses
        DateTime stopped = DateTime.UtcNow;
        Assert.Equal(79, await holder.ExitAsync(Long));
        Assert.Equal(["began", "ended"], await File.ReadAllLinesAsync(marks, TestContext.Current.CancellationToken));
        Assert.InRange(File.GetLastWriteTimeUtc(marks) - stopped, TimeSpan.Zero, TimeSpan.FromSeconds(20));
        shard.First.Process.Send(UnixSignal.Continue);
    }

    [Fact]
    public async Task A_lost_lock_ends_the_command_even_if_it_ignores_SIGTERM()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        string marks = shard.Folder["marks"];
        await using ChildProcess holder = Lock(shard, "a", ["--ttl", "3s"], "sh", "-c", $"trap '' TERM; echo began >> '{marks}'; while :; do sleep 0.05; done");
        await Wait.UntilAsync("it runs", () => Task.FromResult(File.Exists(marks)));
        await shard.WriteAsync(shard.First, "a", "an operator's");
        Assert.Equal(79, await holder.ExitAsync(Long));
        Assert.Equal("an operator's", await shard.ReadAsync(shard.First, "a")); // a process releases only its own lock
    }

    [Fact]
    public async Task A_kill_of_the_leader_loses_no_lock()
    {
        await using Shard shard = await Shard.StartAsync();
        string go = shard.Folder["go"];
        await using ChildProcess holder = Lock(shard, "a", ["--ttl", "15s"], "sh", "-c", $"until [ -e '{go}' ]; do sleep 0.05; done; exit 7");
        Node leader = await shard.LeaderAsync();
        await Wait.UntilAsync("it is held", async () => await shard.ReadAsync(leader, "a") is not null);
        string? revision = (await Wait.ForAnswerAsync(() => shard.Client.FollowAsync(HttpMethod.Get, leader.Key("a")))).ETag;
        Assert.NotNull(revision);
        await leader.Process.KillAsync();
        Node next = await shard.LeaderAsync();
        int last = int.MaxValue;
        await Wait.UntilAsync("it was renewed after that", async () =>
        {
            Answer seen = await shard.Client.FollowAsync(HttpMethod.Get, next.Key("a"));
            if (seen.Status != 200) return false; // the leader may change once more
            Assert.Equal(revision, seen.ETag);
            int before = last;
            last = int.Parse(seen.Headers["Gache-Expires-In"], CultureInfo.InvariantCulture);
            return last - 1_000 > before; // a further leader may add some milliseconds
        });
        await File.WriteAllTextAsync(go, "", TestContext.Current.CancellationToken);
        Assert.Equal(7, await holder.ExitAsync(Long));
    }

    [Fact]
    public async Task If_no_command_ran_the_exit_code_says_why()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.WriteAsync(shard.First, "held", "x");
        Assert.Equal(75, await EndAsync(Lock(shard, "held", ["--wait", "300ms"], "true")));
        Assert.Equal(75, await EndAsync(Lock(shard, "held", ["--wait", "0"], "true")));
        Assert.Equal(127, await EndAsync(Lock(shard, "free", [], "no-such-command-at-all")));
        Assert.Equal(126, await EndAsync(Lock(shard, "free", [], "/etc/passwd")));
        Assert.Equal(64, await EndAsync(Lock(shard, "free", ["--ttl", "1ms"], "true")));
        Assert.Equal(1, await EndAsync(Lock(shard, new string('k', 3_000), [], "true")));
        Assert.Equal(5, await EndAsync(Lock(shard, "free", [], "sh", "-c", "exit 5")));
        Assert.Null(await shard.ReadAsync(shard.First, "free"));
        await using ChildProcess waiting = Lock(shard, "held", [], "true");
        waiting.Send(UnixSignal.Interrupt);
        int code = await waiting.ExitAsync(Long);
        Assert.True(code == 128 + 2, $"{code}");
        await shard.First.Process.KillAsync();
        Assert.Equal(69, await EndAsync(Lock(shard, "free", ["--wait", "300ms"], "true")));
    }

    /// <summary>Checks that no lock was left behind. If no node confirms a release, the command says so, and the lock expires later.</summary>
    private static async Task IsReleasedAsync(Shard shard, string key, params ChildProcess[] holders)
    {
        if (holders.Any(holder => holder.Errors.Contains("could not release the lock")))
            await Wait.UntilAsync("the lock expires", async () => await shard.ReadAsync(shard.First, key) is null);
        Assert.Null(await shard.ReadAsync(shard.First, key));
    }

    private static async Task<int> EndAsync(ChildProcess one)
    {
        int code = await one.ExitAsync(Long);
        await one.DisposeAsync();
        return code;
    }

    private static ChildProcess Lock(Shard shard, string name, string[] options, params string[] command) => new(
        $"lock-{name}", ServerBinary.Cli,
        ["lock", name[..Math.Min(name.Length, 4_000)], "--server", string.Join(',', shard.Nodes.Select(node => node.Api)), .. options, "--", .. command], shard.Folder.Path);

    /// <summary>A store that uses the tokens: it refuses a write whose token is lower than the highest that it has seen.</summary>
    private sealed class FencedStore
    {
        private readonly Dictionary<ChildProcess, int> read = [];
        private ulong highest;

        public int Refused { get; private set; }

        /// <summary>Processes what a process has written since the last call. Returns the number of writes that were taken.</summary>
        public int Take(ChildProcess from)
        {
            string[] lines = [.. from.Output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries)];
            int taken = 0;
            foreach (string line in lines.Skip(read.GetValueOrDefault(from)))
            {
                if (!ulong.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out ulong token)) continue;
                if (token < highest)
                {
                    Refused++;
                    continue;
                }

                highest = token;
                taken++;
            }

            read[from] = lines.Length;
            return taken;
        }
    }
}
