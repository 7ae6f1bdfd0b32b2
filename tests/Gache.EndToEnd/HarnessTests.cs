using System.Diagnostics;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd;

/// <summary>Tests the harness itself, if possible with small processes instead of nodes.</summary>
[ShortForm]
public sealed class HarnessTests
{
    [Fact]
    public async Task A_process_is_stopped_continued_and_ended_by_signals()
    {
        await using var child = new ChildProcess("sleeper", "/bin/sleep", ["1000"], "/");

        for (int round = 0; round < 100; round++) // by chance, a process may stop before anybody can look
        {
            child.Send(UnixSignal.Stop);
            Assert.Equal('T', ProcessSignals.StateOf(child.Id));
            child.Send(UnixSignal.Continue);
        }

        await Wait.UntilAsync("it goes on", () => Task.FromResult(ProcessSignals.StateOf(child.Id) == 'S'));
        child.Send(UnixSignal.Terminate);

        Assert.Equal(128 + (int)UnixSignal.Terminate, await child.ExitAsync());
        Assert.Throws<InvalidOperationException>(() => child.Send(UnixSignal.Kill));
    }

    [Fact]
    public async Task The_output_of_a_process_is_complete_when_it_has_ended()
    {
        await using var child = new ChildProcess("talker", "/bin/sh", ["-c", "echo out; echo err >&2; exit 7"], "/");

        Assert.Equal(7, await child.ExitAsync());
        Assert.Equal(["out"], child.Output.Lines);
        Assert.Equal(["err"], child.Errors.Lines);
    }

    [Fact]
    public async Task A_process_does_not_outlive_its_owner()
    {
        int id;
        await using (var child = new ChildProcess("sleeper", "/bin/sh", ["-c", "sleep 1000; true"], "/")) id = child.Id;

        Assert.False(Directory.Exists($"/proc/{id}"));
    }

    [Fact]
    public async Task A_wait_ends_at_its_deadline_and_says_what_it_waited_for()
    {
        var clock = Stopwatch.StartNew();
        TimeoutException e = await Assert.ThrowsAsync<TimeoutException>(() =>
            Wait.UntilAsync("pigs fly", () => Task.FromResult(false), TimeSpan.FromMilliseconds(200)));

        Assert.Contains("pigs fly", e.Message, StringComparison.Ordinal);
        Assert.InRange(clock.Elapsed, TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(20));
    }

    [Fact]
    public async Task No_answer_is_an_unknown_outcome()
    {
        using var client = new Client();
        Answer answer = await client.SendAsync(HttpMethod.Post, $"http://127.0.0.1:{Ports.Free()}/key/a", [1]);

        Assert.Equal((0, RequestOutcome.Unknown), (answer.Status, answer.Outcome));
    }

    [Fact]
    public void Test_processes_that_run_at_the_same_time_get_different_ports()
    {
        using Ports one = new(), other = new(); // as two processes take them
        int[] own = [.. Enumerable.Range(0, 2_000).Select(_ => one.Next()).Distinct()], others = [.. Enumerable.Range(0, 2_000).Select(_ => other.Next()).Distinct()];

        Assert.True(own.Length > 500 && others.Length > 500, $"{own.Length} and {others.Length} ports");
        Assert.Empty(own.Intersect(others));
    }

    /// <summary>Nobody listens on the ports of a node that is down, and a long test outlasts many short ones.</summary>
    [Fact]
    public async Task A_port_of_a_running_test_is_not_given_again()
    {
        int kept = Ports.Free();
        Task<int[]> others;
        using (ExecutionContext.SuppressFlow()) // these calls belong to no test, so they keep no port
            others = Task.Run(() => Enumerable.Range(0, 1_000).Select(_ => Ports.Free()).ToArray());

        Assert.DoesNotContain(kept, await others);
    }

    [Fact]
    public void The_programs_are_those_that_a_user_gets() =>
        Assert.All([ServerBinary.Path, ServerBinary.Cli, ServerBinary.Bench], program => Assert.True(File.Exists(program), program));

    /// <summary><c>.ci/run</c> runs this test early, to have the programs when the other tests begin.</summary>
    [ThoroughFact]
    public async Task The_programs_of_all_forms_are_built_and_start()
    {
        Task<string> present = Task.Run(static () => ServerBinary.Cli, TestContext.Current.CancellationToken);
        string released = await ReleasedProgram.Named(ReleasedProgram.Latest).StartAsync(static () => Task.FromResult(ServerBinary.Path));

        foreach (string program in (string[])[await present, released, Path.Combine(PrecompiledProgram.Update(), "gache")])
        {
            await using var process = new ChildProcess("version", program, ["--version"], Path.GetTempPath());
            Assert.True(await process.ExitAsync() == 0, process.Log.ToString());
        }
    }
}
