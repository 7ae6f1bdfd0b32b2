using System.Text;
using Gache.Node.Access;
using Gache.Node.Sessions;
using Gache.Server.Resp;

namespace Gache.Server.Tests.Redis;

/// <summary>Writes the table of commands, which docs/redis-commands.md has between two markers. A test compares the two.</summary>
internal static class CommandsMarkdown
{
    public const string Begin = "<!-- commands -->";
    public const string End = "<!-- /commands -->";

    /// <summary>Writes the table with its markers.</summary>
    public static string Write()
    {
        var text = new StringBuilder();
        text.Append(Begin).Append("\n| command | what it does | needs |\n|---|---|---|\n");
        foreach (RedisCommand command in RedisCommands.All)
        {
            string words = command.Syntax.Length == 0 ? "" : " " + command.Syntax;
            text.Append("| **").Append(command.Name).Append("**").Append(words)
                .Append(" | ").Append(command.Summary).Append(" | ").Append(command.NeedsInManual ?? NeedsOf(command)).Append(" |\n");
        }

        return text.Append(End).ToString();
    }

    private static string NeedsOf(RedisCommand command)
    {
        if (command.Needs == Rights.None) return command.IsForAll ? "nothing" : "a login";
        return string.Join(", ", Enum.GetValues<Rights>().Where(right => right != Rights.None && command.Needs.HasFlag(right))
            .Select(right => $"`--{right.ToString().ToLowerInvariant()}`"));
    }
}
