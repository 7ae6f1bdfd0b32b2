using System.Diagnostics;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Locking;

/// <summary>Checks processes that a command leaves running when it ends. The lock waits for them, but not for daemons.</summary>
public sealed class LeftRunningTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task The_lock_is_held_until_background_processes_have_ended()
    {
        await using LockNode node = await LockNode.StartAsync();
        using Process holder = Start(node, "while [ -e data ] && ! [ -e go ]; do sleep 0.05; done & exit 3");
        string? said = await holder.StandardError.ReadLineAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Deadline, TestContext.Current.CancellationToken);
        Assert.Contains("it left processes running: sh (", said, StringComparison.Ordinal);
        Assert.NotNull(await node.LeftAsync("a"));
        await File.WriteAllTextAsync(node["go"], "", TestContext.Current.CancellationToken);
        await holder.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);
        Assert.Equal(3, holder.ExitCode);
        Assert.Null(await node.LeftAsync("a"));
    }

    [Fact]
    public async Task A_daemon_that_begins_a_session_of_its_own_is_neither_waited_for_nor_ended()
    {
        await using LockNode node = await LockNode.StartAsync();
        using Process holder = Start(node, "setsid sh -c \"echo began >daemon; while [ -e data ] && ! [ -e go ]; do sleep 0.05; done; echo ended >daemon\" >/dev/null 2>&1 & until [ -e daemon ]; do sleep 0.05; done");
        await holder.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);
        Assert.Equal(0, holder.ExitCode);
        Assert.Null(await node.LeftAsync("a"));
        await File.WriteAllTextAsync(node["go"], "", TestContext.Current.CancellationToken);
        await Wait.UntilAsync("the daemon ran until it was told to end", () => File.ReadAllText(node["daemon"]) == "ended\n");
    }

    [Fact]
    public async Task A_lost_lock_also_ends_commands_under_an_inner_lock()
    {
        await using LockNode node = await LockNode.StartAsync();
        using Process holder = Start(
            node, $"{ServerBinary.Cli} lock b --server {node.At} -- "
            + "sh -c \"trap '' TERM; echo \\$\\$ >inner; while [ -e data ]; do sleep 0.05; done\"");
        await Wait.UntilAsync("the inner command runs", () => File.Exists(node["inner"]) && File.ReadAllText(node["inner"]).EndsWith('\n'));
        string inner = $"/proc/{File.ReadAllText(node["inner"]).Trim()}";
        Assert.True(Directory.Exists(inner));
        await node.TakeAwayAsync("a");
        await holder.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);
        Assert.Equal(79, holder.ExitCode);
        await Wait.UntilAsync("the inner command has ended", () => !Directory.Exists(inner));
    }

    /// <summary>The runtime ignores SIGPIPE. With SIGCHLD ignored or blocked, it would not notice the end of the command.</summary>
    [Theory]
    [InlineData("--default-signal")]
    [InlineData("--ignore-signal=CHLD")]
    [InlineData("--block-signal=CHLD")]
    public async Task A_broken_pipe_ends_the_command_whatever_the_caller_did_with_signals(string inherited)
    {
        await using LockNode node = await LockNode.StartAsync();
        string[] line = [inherited, "setsid", ServerBinary.Cli, "lock", "a", "--server", node.At, "--", "sh", "-c", "kill -PIPE $$"];
        using Process holder = Process.Start(ChildProcess.StartInfo("env", line, node.Folder))!;
        await holder.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);
        Assert.Equal(128 + 13, holder.ExitCode);
    }

    /// <summary>Starts <c>lock</c>, detached from the terminal in which the tests run.</summary>
    private static Process Start(LockNode node, string script)
    {
        string[] line = [ServerBinary.Cli, "lock", "a", "--server", node.At, "--", "sh", "-c", script];
        ProcessStartInfo start = ChildProcess.StartInfo("setsid", line, node.Folder);
        start.RedirectStandardError = true;
        return Process.Start(start)!;
    }
}
