using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Redis;

namespace Gache.Server.Tests.Redis;

/// <summary>Writes the list of commands, which docs/redis-commands.md has between two markers. A test compares the two.</summary>
internal static class CommandsMarkdown
{
    public const string Begin = "<!-- commands -->";
    public const string End = "<!-- /commands -->";

    /// <summary>Writes the list with its markers.</summary>
    public static string Write()
    {
        var text = new StringBuilder();
        text.Append(Begin).Append('\n');
        foreach (IGrouping<CommandGroup, RedisCommand> group in RedisCommands.All.Where(one => !IsDescribed(one)).GroupBy(one => one.Group))
        {
            text.Append("## ").Append(TitleOf(group.Key)).Append("\n\n");
            foreach (IGrouping<string, RedisCommand> sameRights in group.OrderBy(NeedsOf, StringComparer.Ordinal).GroupBy(NeedsOf))
            {
                IEnumerable<string> lines = sameRights.GroupBy(
                    one => one.PlainSyntax, one => one.Name, (syntax, names) => $"    {string.Join(", ", names)} {syntax}".TrimEnd());
                text.Append("With ").Append(sameRights.Key).Append(":\n\n").AppendJoin('\n', lines).Append("\n\n");
            }
        }

        text.Append("## Connection and server\n\n| command | what it does | needs |\n|---|---|---|\n");
        foreach (RedisCommand command in RedisCommands.All.Where(IsDescribed))
        {
            string words = command.Syntax.Length == 0 ? "" : " " + command.Syntax;
            text.Append("| **").Append(command.Name).Append("**").Append(words)
                .Append(" | ").Append(command.Summary).Append(" | ").Append(NeedsOf(command)).Append(" |\n");
        }

        return text.Append(End).ToString();
    }

    /// <summary>Returns true for the groups whose commands often mean something else than in Redis.</summary>
    private static bool IsDescribed(RedisCommand command) => command.Group is CommandGroup.Connection or CommandGroup.Cluster;

    private static string TitleOf(CommandGroup group) =>
        group == CommandGroup.SortedSets ? "Sorted sets" : group == CommandGroup.Json ? "JSON" : group.ToString();

    private static string NeedsOf(RedisCommand command)
    {
        if (command.NeedsInManual is { } needs) return needs;
        if (command.Needs == Rights.None) return command.IsForAll ? "nothing" : "a login";
        return string.Join(", ", Enum.GetValues<Rights>().Where(right => right != Rights.None && command.Needs.HasFlag(right))
            .Select(right => $"`--{right.ToString().ToLowerInvariant()}`"));
    }
}
