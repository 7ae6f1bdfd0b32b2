using System.CommandLine;
using Gache.Archive;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Store.Backups;

namespace Gache.Cli.Backups.Restores;

/// <summary>Asks before a restore does what the operator may not expect. A script without a terminal is not asked.</summary>
/// <param name="terminal">Gets the question, and gives the answer.</param>
/// <param name="isConfirmed">True if <c>--yes</c> was given.</param>
internal sealed class RestoreQuestions(Terminal terminal, bool isConfirmed)
{
    /// <summary>Creates the option that answers the questions.</summary>
    public static Option<bool> CreateOption() => new("--yes", "-y")
    {
        Description = "Does not ask before a restore changes the number of shards, or leaves out expired keys",
    };

    /// <summary>Returns if the number stays, if nobody can be asked, or if the answer is yes.</summary>
    /// <param name="former">The number of shards in the backup.</param>
    /// <param name="restored">The number of shards in the new cluster.</param>
    /// <param name="howToKeep">Tells the operator how to keep the number of shards.</param>
    /// <param name="progress">The line of progress, which is cleared before the question.</param>
    /// <param name="stop">Stops the wait for the answer.</param>
    /// <exception cref="BackupFailedException">The answer is no.</exception>
    public Task AskAboutShardsAsync(int former, int restored, string howToKeep, BackupProgress progress, CancellationToken stop) =>
        former == restored ? Task.CompletedTask : AskAsync(
            $"The backup has {SlotPlan.Shards(former)}, but the new cluster would have {SlotPlan.Shards(restored)}.\n"
            + $"To keep {SlotPlan.Shards(former)}, answer no, and {howToKeep}.\n", progress, stop);

    /// <summary>Prints the backup's age. Asks if keys have expired since, because the clock may be wrong.</summary>
    /// <exception cref="BackupFailedException">The answer is no.</exception>
    public Task AskAboutAgeAsync(OverdueKeys overdue, BackupProgress progress, CancellationToken stop)
    {
        foreach (string line in overdue.Describe()) progress.Say(line);
        return overdue.Expired == 0 ? Task.CompletedTask : AskAsync("", progress, stop);
    }

    private async Task AskAsync(string lines, BackupProgress progress, CancellationToken stop)
    {
        if (isConfirmed || !terminal.CanAsk) return;
        progress.Clear();
        await terminal.Output.WriteAsync($"{lines}continue? [y/N] ", CancellationToken.None).ConfigureAwait(false);

        // A read of the terminal cannot be cancelled, and Ctrl+C must end the wait.
        string? answer = await Task.Run(terminal.Input.ReadLine, stop).WaitAsync(stop).ConfigureAwait(false);
        if (answer?.Trim().ToLowerInvariant() is not ("y" or "yes"))
            throw new BackupFailedException(ToolExitCode.Failed, "nothing was restored");
    }
}
