using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>Parses a command line as it was typed. If that is invalid, parses it as it was probably meant.</summary>
internal static class TypedLine
{
    // Otherwise "@x" would read arguments from the file x.
    private static readonly ParserConfiguration AsTyped = new() { ResponseFileTokenReplacer = null };

    /// <summary>Parses a line. <see cref="OptionSpelling.Correct"/> lists the spellings that are accepted.</summary>
    public static ParseResult Read(Command command, string[] args)
    {
        ParseResult parse = command.Parse(args, AsTyped);
        if (parse.Errors.Count == 0) return parse;
        KnownOption[] known = [.. OptionsOf(parse).SelectMany(option => option.Aliases.Prepend(option.Name).Select(name => new KnownOption(name, option.ValueType != typeof(bool))))];
        ParseResult understood = command.Parse(OptionSpelling.Correct(args, known), AsTyped);
        return understood.Errors.Count == 0 ? understood : parse;
    }

    /// <summary>Returns the mistake in an invalid line, and the option that was probably meant.</summary>
    public static string Wrong(ParseResult parse, string command)
    {
        string? unknown = parse.UnmatchedTokens.FirstOrDefault(token => token.StartsWith('-'));
        if (unknown is null) return $"{parse.Errors[0].Message.TrimEnd('.')}; see {command} --help";
        string? near = OptionSpelling.Nearest(unknown, OptionsOf(parse).Where(option => !option.Hidden).Select(option => option.Name));
        return $"{unknown.Split('=', ' ')[0]} is not an option here{(near is null ? "" : $", but {near} is")}; see {command} --help";
    }

    private static IEnumerable<Option> OptionsOf(ParseResult parse)
    {
        for (SymbolResult? result = parse.CommandResult; result is not null; result = result.Parent)
        {
            if (result is not CommandResult { Command: var command }) continue;
            foreach (Option option in command.Options) yield return option;
        }
    }
}
