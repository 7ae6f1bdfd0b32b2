using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Client;
using Gache.Primitives;

namespace Gache.Cli.Values;

/// <summary>What the commands on keys share: their client, their errors, and the checks of their arguments.</summary>
internal static class ValueCommand
{
    private const int BrokenPipe = 32;

    /// <summary>Adds the options for the cluster to a command, and gives it its action. Returns the command.</summary>
    public static Command Runs(this Command command, Terminal terminal, Func<ParseResult, GacheClient, Task<int>> act)
    {
        var cluster = new ClusterOptions();
        Option<string?> application = ApplicationOption.Create();
        cluster.AddTo(command, application).SetAction(async (parse, _) =>
        {
            ClusterTarget? target = null;
            if ((WhyNotMeant(parse) ?? cluster.Read(parse, out target)) is { } fault) return terminal.Refuse(ToolExitCode.Usage, fault);
            using GacheClient client = target!.Connect(new RetryNotice(terminal, TimeProvider.System).Note, parse.GetValue(application));
            try
            {
                return await act(parse, client).ConfigureAwait(false);
            }
            catch (GacheException failure)
            {
                return Refuse(terminal, failure);
            }
            catch (Exception failure) when (failure is IOException or HttpRequestException)
            {
                // A reader such as head has all that it wants.
                return failure.HResult == BrokenPipe ? ToolExitCode.Done : terminal.Refuse(ToolExitCode.Failed, failure.Message);
            }
        });
        return command;
    }

    /// <summary>Creates the argument for a key.</summary>
    public static Argument<string> KeyArgument() => new("KEY") { Description = "The key: 1 to 2,048 bytes" };

    /// <summary>Creates the argument for a prefix, which is empty if it is left out.</summary>
    public static Argument<string> PrefixArgument() =>
        new("PREFIX") { Description = "The key prefix [all keys]", DefaultValueFactory = _ => "" };

    /// <summary>Returns the hint for a prefix that was typed as a pattern, such as <c>app/*</c>; null for any other.</summary>
    /// <param name="typed">The prefix.</param>
    /// <param name="option">The option that takes the prefix, with a blank after it; empty if it stands where it was typed.</param>
    public static string? HintAtStar(string typed, string option = "") => typed.Contains('*', StringComparison.Ordinal)
        ? $"a prefix is plain text, and * is not a wildcard: write {option}'{Printable.Line(typed.TrimStart('~').Split('*')[0])}'"
        : null;

    /// <summary>Gives <see cref="HintAtStar"/> on stderr. It is no error, because a key may have a star.</summary>
    public static void NoteStar(Terminal terminal, string typed, string outcome, string option = "")
    {
        if (HintAtStar(typed, option) is { } hint) terminal.Errors.WriteLine($"gache: {outcome}; {hint}");
    }

    /// <summary>Reports a failed call, and returns the exit code. <paramref name="context"/> stands before the reason.</summary>
    public static int Refuse(Terminal terminal, GacheException failure, string context = "")
    {
        int code = failure.Code switch
        {
            "precondition-failed" => ToolExitCode.NoMatch,
            GacheException.Unreachable or GacheException.CertificateRefused => ToolExitCode.Unreachable,
            _ => ToolExitCode.Failed,
        };
        string advice = failure.Code switch
        {
            GacheException.Unreachable =>
                "; name a node with --at HOST:PORT or in GACHE_AT (in a playground, the first node is 127.0.0.1:8001)",
            "login-required" or "clear-text" => $"; {LoginOption.Advice}",
            _ => "",
        };
        string doubt = failure.Outcome == GacheOutcome.Unknown ? "; the write may still have happened" : "";
        return terminal.Refuse(code, context + failure.Message.TrimEnd('.') + doubt + advice);
    }

    /// <summary>Returns why an argument would be stored as something that the user hardly meant, or null.</summary>
    private static string? WhyNotMeant(ParseResult parse)
    {
        // The runtime replaces bytes of an argument that are not UTF-8.
        if (parse.Tokens.Any(token => token.Value.Contains('\uFFFD', StringComparison.Ordinal)))
            return "an argument is not UTF-8: set your terminal to UTF-8, or give a value on stdin";

        // The parser takes a misspelt option for an argument. A negative number is no option.
        Token[] typed = [.. parse.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens)];
        Token? option = parse.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(token => token.Value is ['-', not (>= '0' and <= '9'), ..] && typed.Contains(token));
        return option is null ? null : $"{TypedLine.Unknown(parse, option.Value)}. If it is a key or a value, put -- before the arguments";
    }
}
