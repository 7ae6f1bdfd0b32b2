using System.Collections;
using System.CommandLine;
using System.CommandLine.Help;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Server.Hosting;

namespace Gache.Server.Options;

/// <summary>The result of the command line: options to run with, or a text to print before the program exits.</summary>
/// <param name="Options">The options, or null.</param>
/// <param name="Text">The text to print if there are no options.</param>
/// <param name="ExitCode">0 if the text is an answer (to stdout), 64 if it is a usage error (to stderr).</param>
internal sealed record CommandLineResult(ServerOptions? Options, string Text, int ExitCode)
{
    /// <summary>True if the user asked for the help. The caller writes it, because it also lists the commands.</summary>
    public bool WantsHelp { get; init; }
}

/// <summary>Reads the command line and the environment by the table of options.</summary>
internal static class CommandLine
{
    /// <summary>Gives <c>gache redis-server</c> its default for <c>protected-mode</c>. Other nodes pass over it.</summary>
    public const string ProtectedModeVariable = "GACHE_PROTECTED_MODE";

    /// <summary>Reads the arguments. Options that they leave out are read from the environment.</summary>
    public static CommandLineResult Read(string[] args, IDictionary environment, string version)
    {
        var command = new Command("gache");
        var help = new HelpOption("--help", "-h", "-?");
        var versionOption = new Option<bool>("--version") { Description = "Prints the version" };
        command.Options.Add(help);
        command.Options.Add(versionOption);
        Dictionary<OptionRow, Option<string?>> options = [];
        foreach (OptionRow row in OptionTable.Rows) command.Options.Add(options[row] = OptionOf(row));

        // "@x" would otherwise read arguments from the file x.
        var asTyped = new ParserConfiguration { ResponseFileTokenReplacer = null };
        ParseResult parse = command.Parse(WithListValues(args), asTyped);
        Dictionary<OptionRow, string> switchValues = [];
        if (parse.Errors.Count > 0)
        {
            ParseResult understood = command.Parse(TakeSwitchValues(WithListValues(Corrected(args, command)), switchValues), asTyped);
            if (understood.Errors.Count == 0 || switchValues.Count > 0) parse = understood;
        }

        if (IsSaid(parse, help)) return new CommandLineResult(null, "", ServerExitCode.Stopped) { WantsHelp = true };
        if (IsSaid(parse, versionOption)) return new CommandLineResult(null, $"gache {version}\n", ServerExitCode.Stopped);
        if (parse.Errors.Count > 0) return Refuse($"{Wrong(parse, args)}; see gache --help");

        var draft = new OptionsDraft();
        if (Fill(draft, environment, Said) is { } invalid) return Refuse(invalid);
        return OptionsCheck.Complete(draft, out ServerOptions complete) is { } wrong
            ? Refuse(wrong)
            : new CommandLineResult(complete, "", ServerExitCode.Stopped);

        string? Said(OptionRow row) => !IsSaid(parse, options[row]) ? null
            : row is { Placeholder: null, TakesList: false } ? switchValues.GetValueOrDefault(row, "true")
            : parse.GetValue(options[row]);
    }

    /// <summary>Stores each option in a draft: as it was typed, or else as its variable has it. Returns the error, or null.</summary>
    public static string? Fill(OptionsDraft draft, IDictionary environment, Func<OptionRow, string?> typed)
    {
        if (CheckVariables(draft, environment) is { } unknown) return unknown;
        draft.HasToolPassword = environment[Passwords.Variable] is string password && TypedText.Clean(password).Length > 0;
        foreach (OptionRow row in OptionTable.Rows)
        {
            string variable = row.Variable;
            if (row.Variables is [_, var synonym] && environment[synonym] is string { Length: > 0 })
            {
                if (environment[variable] is string { Length: > 0 }) return $"both {variable} and {synonym} are set: remove one of them";
                variable = synonym;
            }

            string? said = typed(row), value = said ?? environment[variable] as string;
            if (value is not null && !row.IsVerbatim) value = TypedText.Clean(value);

            // An empty variable counts as unset. But a secret that failed to load must not open the node to everybody.
            if (value is null || (said is null && value.Length == 0 && !row.IsSecret)) continue;
            draft.Given.Add(row.Flag);
            if (row.Set(draft, value) is { } words)
            {
                string shown = row.IsSecret ? "" : $" '{Printable(value)}'";
                return $"{(said is null ? variable : row.Flag)}{shown} is not valid: {words}";
            }
        }

        return null;
    }

    private static string[] Corrected(string[] args, Command command) => OptionSpelling.Correct(
        args, [.. command.Options.SelectMany(option => option.Aliases.Prepend(option.Name).Select(name => new KnownOption(name, option.Arity.MaximumNumberOfValues > 0 && option is Option<string?>)))]);

    /// <summary>Gives the value <c>true</c> to each switch that may have a list, and has none.</summary>
    private static string[] WithListValues(string[] args) =>
    [
        .. args.Select((arg, i) =>
            OptionTable.Rows.Any(row => row.TakesList && row.Flag == arg) && (i + 1 == args.Length || args[i + 1].StartsWith('-'))
                ? $"{arg}=true"
                : arg),
    ];

    /// <summary>Returns the arguments without the values of switches, as in <c>--redis-flush=false</c>, and collects them.</summary>
    /// <remarks>The parser cannot do that: a switch with an optional value would take a misspelt option after it for its value.</remarks>
    private static List<string> TakeSwitchValues(string[] args, Dictionary<OptionRow, string> values)
    {
        List<string> rest = [];
        for (int i = 0; i < args.Length; i++)
        {
            string[] parts = args[i].Split('=', 2);
            OptionRow? row = OptionTable.Rows.FirstOrDefault(row => row is { Placeholder: null, TakesList: false } && row.Flag == parts[0]);
            rest.Add(row?.Flag ?? args[i]);
            if (row is null) continue;
            if (parts is [_, { Length: > 0 } value]) values[row] = value;
            else if (i + 1 < args.Length && OptionValues.IsOff(TypedText.Clean(args[i + 1]))) values[row] = args[++i];
        }

        return rest;
    }

    private static string Wrong(ParseResult parse, string[] args)
    {
        if (parse.UnmatchedTokens is not [var unknown, ..]) return parse.Errors[0].Message.TrimEnd('.');
        if (!unknown.StartsWith("--", StringComparison.Ordinal) && args.Any(IsSecretOption))
            return "unexpected argument. It is not shown, because it might be part of the password. Put the password in quotes";
        return unknown.StartsWith('-')
            ? $"{unknown.Split('=', ' ', ':')[0]} is not an option of gache{Meant(OwnNameOf(unknown), row => row.Flag)}"
            : $"unexpected argument '{unknown}': separate the items of a list with commas. "
                + "To turn a switch off, add =false, as in --redis-flush=false";
    }

    /// <summary>Returns gache's name for an option of Redis or of other servers. Returns any other text unchanged.</summary>
    private static string OwnNameOf(string typed) => typed.Split('=', ' ')[0].TrimStart('-').ToLowerInvariant() switch
    {
        "bind" or "host" => "listen",
        "dir" or "data-dir" => "raft-dir",
        "replicaof" or "slaveof" => "raft-join",
        _ => typed,
    };

    private static bool IsSecretOption(string arg) =>
        OptionSpelling.Nearest(arg, OptionTable.Rows.Where(row => row.IsSecret).Select(row => row.Name)) is not null;

    private static string Meant(string typed, Func<OptionRow, string> form)
    {
        string? near = OptionSpelling.Nearest(typed, OptionTable.Rows.Where(row => row.IsShown).Select(row => row.Name));
        return near is null ? "" : $", but {form(OptionTable.Rows.First(row => row.Name == near))} is";
    }

    private static string Printable(string value) => string.Concat(value.Select(character => char.IsControl(character) ? '\uFFFD' : character));

    private static bool IsSaid(ParseResult parse, Option option) => parse.GetResult(option) is { Implicit: false };

    private static Option<string?> OptionOf(OptionRow row) => new(row.Flag, [.. new[] { row.Alias, row.Synonym }.OfType<string>()])
    {
        Arity = row.MayRepeat || row.TakesList ? ArgumentArity.OneOrMore
            : row.Placeholder is null ? ArgumentArity.Zero
            : ArgumentArity.ExactlyOne,
        CustomParser = row.MayRepeat || row.TakesList ? said => string.Join(',', said.Tokens.Select(token => token.Value)) : null,
    };

    /// <summary>Returns the error for a variable that looks like a misspelt option, or null. Other unknown ones get a warning.</summary>
    private static string? CheckVariables(OptionsDraft draft, IDictionary environment)
    {
        foreach (string name in environment.Keys.Cast<string>().Order(StringComparer.Ordinal))
        {
            if (!name.StartsWith(OptionTable.VariablePrefix, StringComparison.Ordinal))
            {
                if (IsOption(name.ToUpperInvariant()))
                    draft.Warnings = [.. draft.Warnings, $"the environment variable {name} has no effect: write its name in upper case"];
                continue;
            }

            if (name is LockToken or Login.Variable or Passwords.Variable or Addresses.Variable or ProtectedModeVariable) continue;
            if (name is Passwords.UserVariable) continue;
            if (IsOption(name))
            {
                if (environment[name] is not string value || !value.StartsWith("tcp://", StringComparison.Ordinal)) continue;
                return $"{name} comes from a Kubernetes service named gache, and is not an option. "
                    + "Set enableServiceLinks: false in the pod spec";
            }

            // Other programs use these names. Ignoring them would leave a node open, or put its data into the wrong place.
            string option = name[OptionTable.VariablePrefix.Length..] switch
            {
                "PASSWORD_FILE" => "requirepass-file",
                var other => other,
            };
            string unknown = $"the environment variable {Printable(name)} is not an option of gache";
            if (Meant(option, row => row.Variable) is { Length: > 0 } meant) return $"{unknown}{meant}; see gache --help";
            draft.Warnings = [.. draft.Warnings, $"{unknown}, and has no effect"];
        }

        return null;
    }

    private static bool IsOption(string variable) => OptionTable.Rows.Any(row => row.Variables.Contains(variable));

    /// <summary>The variable that <c>gache lock</c> sets for its command, which may be a node.</summary>
    private const string LockToken = "GACHE_FENCING_TOKEN";

    private static CommandLineResult Refuse(string words) =>
        new(null, $"gache: {Primitives.Printable.WithoutPasswords(words).ReplaceLineEndings(" ").TrimEnd()}\n", ServerExitCode.Usage);
}
