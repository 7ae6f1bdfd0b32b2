using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>Parses a command line as it was typed. If that is invalid, parses it as it was probably meant.</summary>
internal static class TypedLine
{
    /// <summary>Parses a line. <see cref="OptionSpelling.Correct"/> lists the spellings that are accepted.</summary>
    /// <param name="command">The command.</param>
    /// <param name="args">The line.</param>
    /// <param name="joinsShortOptions">True to read <c>-c64</c> as <c>-c 64</c>. A value <c>-hello</c> would then ask for help.</param>
    public static ParseResult Read(Command command, string[] args, bool joinsShortOptions = false)
    {
        // With a replacer, "@x" would read arguments from the file x.
        var asTyped = new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = joinsShortOptions };
        ParseResult parse = command.Parse(args, asTyped);
        if (parse.Errors.Count == 0) return parse;
        KnownOption[] known = [.. OptionsOf(parse).SelectMany(option => option.Aliases.Prepend(option.Name).Select(name => new KnownOption(name, option.ValueType != typeof(bool))))];
        ParseResult understood = command.Parse(OptionSpelling.Correct(args, known), asTyped);
        return understood.Errors.Count == 0 ? understood : parse;
    }

    /// <summary>Returns the mistake in an invalid line, and the option that was probably meant.</summary>
    public static string Wrong(ParseResult parse, string command)
    {
        // A command that takes several arguments takes a misspelt option as one of them.
        IEnumerable<string> taken = parse.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens)
            .Select(token => token.Value)
            .Where(token => token is ['-', not (>= '0' and <= '9'), ..] && parse.UnmatchedTokens.Count > 0);
        string? unknown = parse.UnmatchedTokens.Concat(taken).FirstOrDefault(token => token.StartsWith('-'));
        if (unknown is null) return $"{parse.Errors[0].Message.TrimEnd('.')}; see {command} --help";
        return $"{Unknown(parse, unknown)}; see {command} --help";
    }

    /// <summary>Says that a text is no option of the command, and which option was probably meant.</summary>
    public static string Unknown(ParseResult parse, string typed)
    {
        string name = typed.Split('=', ' ')[0];
        if (OptionsOf(parse).Any(option => option.Name == "--at") && InsteadOf(name) is { } form)
            return $"{name} is not an option here: {form}";
        string? near = OptionSpelling.Nearest(typed, OptionsOf(parse).Where(option => !option.Hidden).Select(option => option.Name));
        return $"{name} is not an option here{(near is null ? "" : $", but {near} is")}";
    }

    /// <summary>Returns what replaces an option of redis-cli or etcdctl; null for any other.</summary>
    private static string? InsteadOf(string option) => option switch
    {
        "-p" or "--port" or "--host" or "-u" or "--url" or "--endpoints" or ['-', 'p', >= '0' and <= '9', ..]
            => "name the node with --at HOST:PORT",
        "-a" or "--pass" or "--password" => "set the password in GACHE_PASSWORD",
        _ => null,
    };

    private static IEnumerable<Option> OptionsOf(ParseResult parse)
    {
        for (SymbolResult? result = parse.CommandResult; result is not null; result = result.Parent)
        {
            if (result is not CommandResult { Command: var command }) continue;
            foreach (Option option in command.Options) yield return option;
        }
    }
}
