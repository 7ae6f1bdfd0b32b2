namespace Gache.Commands.Acl;

/// <summary>The commands that a user may run, as rules such as <c>+@all -@dangerous +info</c> give them. It is immutable.</summary>
public sealed class CommandRules
{
    /// <summary>Redis 8 has these, and gache has none of their commands.</summary>
    private static readonly string[] EmptyCategories =
        ["array", "json", "search", "timeseries", "bloom", "cuckoo", "cms", "topk", "tdigest"];

    private readonly string[] rules;
    private readonly bool[] allowed;

    private CommandRules(string[] rules, bool[] allowed)
    {
        (this.rules, this.allowed, Text) = (rules, allowed, string.Join(' ', rules));
        AllowsAll = Array.TrueForAll(rules, static rule => rule[0] == '+');
    }

    /// <summary>Allows no command.</summary>
    public static CommandRules None { get; } = new(["-@all"], new bool[AclCommand.All.Count]);

    /// <summary>Allows every command.</summary>
    public static CommandRules All { get; } = new(["+@all"], [.. AclCommand.All.Select(static _ => true)]);

    /// <summary>The rules in their order. The first is <c>+@all</c> or <c>-@all</c>.</summary>
    public string Text { get; }

    /// <summary>True for <c>+@all</c> without exclusions.</summary>
    public bool AllowsAll { get; }

    /// <summary>Returns true if a command is allowed. Null stands for one that no rule can name.</summary>
    public bool Allows(AclCommand? command) => command is null ? AllowsAll : allowed[command.Index];

    /// <summary>Returns true if these rules allow all that the others do.</summary>
    public bool Includes(CommandRules other) =>
        Text == other.Text || AllowsAll || (!other.AllowsAll && AclCommand.All.All(one => Allows(one) || !other.Allows(one)));

    /// <summary>Returns the rules with one more, such as <c>-keys</c>; null if it names no command or category.</summary>
    public CommandRules? With(string rule)
    {
        rule = rule.ToLowerInvariant();
        if (rule is "+@all" or "-@all") return rule[0] == '+' ? All : None;
        if (rule is not ['+' or '-', .. var name] || CommandsOf(name) is not { } commands) return null;
        bool[] next = [.. allowed];
        foreach (AclCommand command in commands) next[command.Index] = rule[0] == '+';
        return new CommandRules([.. rules.Where(earlier => !earlier.AsSpan(1).SequenceEqual(name)), rule], next);
    }

    private static IEnumerable<AclCommand>? CommandsOf(string name)
    {
        if (name is ['@', .. var category])
        {
            bool isKnown = AclCommand.AllCategories.Contains(category) || EmptyCategories.Contains(category);
            return isKnown ? AclCommand.All.Where(one => one.Categories.Contains(category)) : null;
        }

        if (AclCommand.Find(name) is { } command) return [command, .. command.Subcommands];
        bool isOfModule = name.Split('.') is [[_, ..], [_, ..]] && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_');
        return isOfModule ? [] : null;
    }
}
