using System.Diagnostics;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Cli.Tests.Operate;
using Xunit;

namespace Gache.Cli.Tests;

/// <summary>The output of a command and its exit code.</summary>
internal sealed record Said(int ExitCode, string Output, string Errors);

/// <summary>Runs commands of the tool in this process.</summary>
internal static class Words
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Runs a command without a terminal, as a script does.</summary>
    public static Task<Said> TypeAsync(params string[] args) => TypeAsync(null, args);

    /// <summary>
    /// Runs a command again until it has shown all these texts. On a busy machine, a shard may have no leader for a moment, and the command leaves out what
    /// members do not answer within two seconds.
    /// </summary>
    /// <returns>The last output, which lacks a text if that took too long.</returns>
    public static async Task<Said> TypeUntilAsync(string[] texts, params string[] args)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            Said said = await TypeAsync(args);
            if (Array.TrueForAll(texts, text => said.Output.Contains(text, StringComparison.Ordinal)) || Stopwatch.GetElapsedTime(began) > Patience) return said;
            await Task.Delay(20, TestContext.Current.CancellationToken); // the texts end the wait
        }
    }

    /// <summary>
    /// Runs a command with a person at a terminal who types <paramref name="answer"/>. Null means that there is no terminal.
    /// </summary>
    public static async Task<Said> TypeAsync(string? answer, string[] args, bool isScreen = false)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var terminal = new Terminal(new StringReader(answer ?? ""), output, errors, isScreen, CanAsk: answer is not null, HasColour: false);
        int code = await GacheCommand.RunAsync(args, terminal, new HurriedClock());
        return new Said(code, output.ToString(), errors.ToString());
    }
}
