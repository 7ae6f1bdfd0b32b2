using System.Text;
using Gache.Commands;

namespace Gache.Redis;

/// <summary>Derives the subcommands of a row from its syntax, such as <c>GET [count] | LEN | RESET</c>.</summary>
internal static class Subcommands
{
    /// <summary>Returns a row for each subcommand, with a name like <c>SLOWLOG|GET</c>; none for a command that has none.</summary>
    public static RedisCommand[] Of(RedisCommand command)
    {
        if (command.Syntax is not [>= 'A' and <= 'Z', ..] || command.Name.Contains('|', StringComparison.Ordinal)) return [];
        if (!command.Keys.AreFixed) return []; // a keyword, as in XREADGROUP
        List<string> forms = SplitOutsideBrackets(command.Syntax, " \\| ");
        if (command.Keys.First > 0 && forms.Count > 1) return []; // operations that share their arguments, as in BITOP
        if (command.Run is null) forms.Add("HELP");
        return [.. forms.Select(form => RowOf(command, form))];
    }

    /// <summary>Returns the row of a command that also answers HELP, if it has subcommands.</summary>
    public static RedisCommand WithHelp(RedisCommand command)
    {
        if (Of(command) is not { Length: > 0 } all) return command;
        command = command with { SubcommandNames = [.. all.Select(static one => one.Name)] };
        if (command.Run is not null) return command;
        if (command is { Answer: null, Later: { } later })
            return command with { Later = (session, args, reply) => Helps(args, reply) ? Task.CompletedTask : later(session, args, reply) };

        return command with
        {
            Answer = (RedisSession session, in RespArgs args, RespWriter reply) =>
            {
                if (!Helps(args, reply)) command.Answer!(session, args, reply);
            },
        };

        bool Helps(in RespArgs args, RespWriter reply)
        {
            if (args.Count != 2 || !args.Is(1, "HELP"u8)) return false;
            reply.Array(1 + all.Length);
            reply.Status(Encoding.UTF8.GetBytes($"{command.Name} <subcommand> [<argument> ...]. It has these subcommands:"));
            foreach (RedisCommand one in all)
                reply.Status(Encoding.UTF8.GetBytes($"{one.Name[(command.Name.Length + 1)..]} {one.PlainSyntax}".TrimEnd()));

            return true;
        }
    }

    private static RedisCommand RowOf(RedisCommand command, string form)
    {
        string[] parts = form.Split(' ', 2);
        string syntax = parts is [_, var rest] ? rest : "";
        int least = 2 + SplitOutsideBrackets(syntax, " ").Count(static argument => argument is [not '[', ..]);
        bool isOpen = syntax.AsSpan().ContainsAny('[', '…');
        CommandTraits traits = command.AdminSubcommands.Contains(parts[0]) ? command.Traits | CommandTraits.Admin : command.Traits;
        return command with { Name = $"{command.Name}|{parts[0]}", Syntax = syntax, Arity = isOpen ? -least : least, Traits = traits };
    }

    private static List<string> SplitOutsideBrackets(string text, string separator)
    {
        var parts = new List<string>();
        int begin = 0;
        for (int at = 0, depth = 0; at < text.Length; at++)
        {
            depth += text[at] switch { '[' or '(' => 1, ']' or ')' => -1, _ => 0 };
            if (depth > 0 || !text.AsSpan(at).StartsWith(separator)) continue;
            parts.Add(text[begin..at]);
            begin = at + separator.Length;
        }

        parts.Add(text[begin..]);
        return parts;
    }
}
