using System.Globalization;
using Gache.Cli.Terminals;

namespace Gache.Cli.Backups;

/// <summary>Shows the progress of a backup or a restore: in place on a terminal, otherwise in a line every ten seconds.</summary>
/// <param name="errors">Gets the progress.</param>
/// <param name="isTerminal">True if a person sees it.</param>
/// <param name="time">The clock.</param>
internal sealed class BackupProgress(TextWriter errors, bool isTerminal, TimeProvider time)
{
    private static readonly TimeSpan EveryOnTerminal = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan EveryInLog = TimeSpan.FromSeconds(10);

    private readonly long began = time.GetTimestamp();
    private long told = time.GetTimestamp();

    /// <summary>How long it has taken.</summary>
    public TimeSpan Elapsed => time.GetElapsedTime(began);

    /// <summary>Creates the progress of this process.</summary>
    public static BackupProgress Of(TextWriter errors) =>
        new(errors, !Console.IsErrorRedirected && errors is not JsonLines, TimeProvider.System);

    /// <summary>Tells the state if that is due.</summary>
    /// <param name="words">Returns the state in words.</param>
    public void Tell(Func<string> words)
    {
        if (time.GetElapsedTime(told) < (isTerminal ? EveryOnTerminal : EveryInLog)) return;
        told = time.GetTimestamp();
        if (isTerminal) errors.Write($"\r\x1b[K{words()}");
        else errors.WriteLine(words());
    }

    /// <summary>Writes a line that stays.</summary>
    public void Say(string line)
    {
        Clear();
        errors.WriteLine(line);
    }

    /// <summary>Removes the line on a terminal, so that the last words stand alone.</summary>
    public void Clear()
    {
        if (isTerminal) errors.Write("\r\x1b[K");
    }

    /// <summary>Returns a number of bytes in words.</summary>
    public static string Size(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:N1} MB");

    /// <summary>Returns a number with its groups of digits.</summary>
    public static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);
}
