using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Locking;

/// <summary>Checks <c>./gache lock</c> in a terminal. The command owns the terminal, and all keys work as without a lock.</summary>
public sealed class TerminalTests
{
    [Fact]
    public async Task A_command_can_ask_for_input_at_the_terminal_like_sudo_and_ssh()
    {
        await using LockNode node = await LockNode.StartAsync();
        await using var terminal = new PseudoTerminal(node.Folder);
        terminal.Type(Lock(node, "", "printf '%s? ' pass''word; read -r answer </dev/tty; echo \"said-$answer\""));
        await terminal.ShowsAsync("password? ");
        terminal.Type("secret\n");
        await terminal.ShowsAsync("said-secret");
    }

    [Fact]
    public async Task Control_C_frees_the_lock_only_when_background_processes_that_ignore_signals_are_gone()
    {
        await using LockNode node = await LockNode.StartAsync();
        await using var terminal = new PseudoTerminal(node.Folder);
        terminal.Type(Lock(node, "--ttl 60s", "(trap \"\" TERM; while [ -e data ]; do sleep 0.05; done) & echo $! >child; echo run''ning; wait"));
        await terminal.ShowsAsync("running");
        int child = int.Parse(await File.ReadAllTextAsync(node["child"], TestContext.Current.CancellationToken), null);
        Assert.True(IsAlive(child));
        terminal.Type(PseudoTerminal.ControlC);
        await Wait.UntilAsync("the lock is free", async () => await node.LeftAsync("a") is null);
        Assert.False(IsAlive(child));
        terminal.Type("echo code-$?\n");
        await terminal.ShowsAsync("code-130");
    }

    /// <summary>The command waits in a loop. If a program replaced the shell, Control-C at that very moment could be lost.</summary>
    [Fact]
    public async Task Control_C_also_ends_the_script_that_runs_the_command()
    {
        await using LockNode node = await LockNode.StartAsync();
        await using var terminal = new PseudoTerminal(node.Folder);
        await File.WriteAllTextAsync(node["script"], $"{Lock(node, "", "echo run''ning; while [ -e data ]; do sleep 0.05; done")}echo went-on\n", TestContext.Current.CancellationToken);
        terminal.Type("bash script\n");
        await terminal.ShowsAsync("running");
        terminal.Type(PseudoTerminal.ControlC);
        await Wait.UntilAsync("the lock is free", async () => await node.LeftAsync("a") is null);
        terminal.Type("echo the-shell''-is-back\n");
        await terminal.ShowsAsync("the-shell-is-back");
        Assert.DoesNotContain("went-on", terminal.Screen, StringComparison.Ordinal);
    }

    [Fact]
    public Task Control_Z_stops_the_command_and_fg_continues_it_under_the_same_lock() => AfterStopAsync(
        async (node, terminal) =>
        {
            terminal.Type(Lock(node, "--ttl 30s", "echo run''ning; while [ -e data ] && ! [ -e go ]; do sleep 0.05; done; echo fin''ished"));
            await terminal.ShowsAsync("running");
            terminal.Type(PseudoTerminal.ControlZ);
            await terminal.ShowsAsync("Stopped");
        },
        async (node, terminal) =>
        {
            terminal.Type("fg\n");
            await Wait.UntilAsync("it is renewed as before", async () => await node.LeftAsync("a") < TimeSpan.FromSeconds(31));
            await File.WriteAllTextAsync(node["go"], "", TestContext.Current.CancellationToken);
            await terminal.ShowsAsync("finished");
            terminal.Type("echo code-$?\n");
            await terminal.ShowsAsync("code-0");
            Assert.Null(await node.LeftAsync("a"));
        });

    /// <summary>The first renewal after the stop makes the lock's remaining time short again, even if its answer is lost.</summary>
    [Fact]
    public async Task After_fg_a_lock_without_renewals_is_lost_as_soon_as_before()
    {
        await using LockNode node = await LockNode.StartAsync();
        await using var terminal = new PseudoTerminal(node.Folder);
        terminal.Type(Lock(node, "--ttl 9s", "echo run''ning; while [ -e data ]; do sleep 0.05; done"));
        await terminal.ShowsAsync("running");
        terminal.Type(PseudoTerminal.ControlZ);
        await terminal.ShowsAsync("Stopped");
        node.Pause();
        terminal.Type("fg\n");
        await terminal.ShowsAsync("is lost, so the command was killed: it could not be renewed in time");
    }

    [Fact]
    public Task A_background_command_that_reads_the_terminal_waits_for_fg() => AfterStopAsync(
        async (node, terminal) =>
        {
            terminal.Type(Lock(node, "", "read -r answer; echo \"said-$answer\"").TrimEnd('\n') + " &\n");
            await Wait.UntilAsync("the shell sees that it is stopped", () =>
            {
                terminal.Type("jobs\n");
                return terminal.Screen.Contains("Stopped", StringComparison.Ordinal);
            });
        },
        async (node, terminal) =>
        {
            terminal.Type("fg\n");
            await Wait.UntilAsync("it is renewed as before", async () => await node.LeftAsync("a") < TimeSpan.FromMinutes(1));
            terminal.Type("hello\n");
            await terminal.ShowsAsync("said-hello");
        });

    [Fact]
    public async Task A_lock_that_is_lost_ends_the_command_and_its_background_processes()
    {
        await using LockNode node = await LockNode.StartAsync();
        await using var terminal = new PseudoTerminal(node.Folder);
        terminal.Type(Lock(node, "--ttl 9s", "(trap \"\" TERM; while [ -e data ]; do sleep 0.05; done) & echo $! >child; echo run''ning; wait"));
        await terminal.ShowsAsync("running");
        int child = int.Parse(await File.ReadAllTextAsync(node["child"], TestContext.Current.CancellationToken), null);
        await node.TakeAwayAsync("a");
        await terminal.ShowsAsync("is lost, so the command was killed");
        Assert.False(IsAlive(child));
        terminal.Type("echo code-$?\n");
        await terminal.ShowsAsync("code-79");
    }

    /// <summary>Checks that a stopped command's lock lasts long without renewals, and then continues.</summary>
    /// <remarks>When the command stops, the program waits only a moment for the node to extend the lock.</remarks>
    private static Task AfterStopAsync(Func<LockNode, PseudoTerminal, Task> stop, Func<LockNode, PseudoTerminal, Task> proceed) =>
        StallMeter.RoundWithDiskAsync(TimeSpan.FromSeconds(1), async () =>
    {
        await using LockNode node = await LockNode.StartAsync();
        await using var terminal = new PseudoTerminal(node.Folder);
        await stop(node, terminal);
        TimeSpan? left = await node.LeftAsync("a");
        Assert.NotNull(left);
        TimeLimitException.ThrowIf(left <= TimeSpan.FromMinutes(1), "the lock was not extended before the program stopped");
        await proceed(node, terminal);
    });

    private static bool IsAlive(int process)
    {
        try
        {
            return ProcessSignals.StateOf(process) != 'Z';
        }
        catch (IOException)
        {
            return false; // it has ended, perhaps just now
        }
    }

    private static string Lock(LockNode node, string options, string script) =>
        $"{ServerBinary.Cli} lock a --server {node.At} {options} -- sh -c '{script.Replace("'", "'\\''", StringComparison.Ordinal)}'\n";
}
