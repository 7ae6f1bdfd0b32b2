using System.Text;

namespace Gache.Commands.Types.Streams;

/// <summary>Makes one row of subcommands whose key follows their name. It checks their arities, and answers <c>HELP</c>.</summary>
internal static class SubcommandTable
{
    /// <summary>Returns the row of the whole command.</summary>
    public static CommandRow RowOf(string name, string summary, KeyAccess access, params Subcommand[] all)
    {
        string syntax = string.Join(" \\| ", all.Select(static one => $"{one.Name} {one.Syntax}"));
        return StreamCommands.Row(name, syntax, -2, summary, access, Run) with { Keys = new KeyPositions(2, 2, 1) };

        void Run(CommandContext context, in RespArgs args)
        {
            foreach (Subcommand one in all)
            {
                if (!Ascii.EqualsIgnoreCase(args.Span(1), one.Name)) continue;
                if (one.Arity >= 0 ? args.Count == one.Arity : args.Count >= -one.Arity) one.Run(context, args);
                else context.Fail(CommandErrors.WrongCount($"{name}|{one.Name}"));
                return;
            }

            if (!args.Is(1, "HELP"u8)) context.Fail($"ERR unknown subcommand '{StreamErrors.Shown(args, 1)}'. Try {name} HELP.");
            else if (args.Count > 2) context.Fail(CommandErrors.WrongCount($"{name}|HELP"));
            else WriteHelp(context.Reply, name, all);
        }
    }

    private static void WriteHelp(RespWriter reply, string name, Subcommand[] all)
    {
        reply.Array(1 + all.Length);
        reply.Status(Encoding.UTF8.GetBytes($"{name} <subcommand> [<argument> ...]. It has these subcommands:"));
        foreach (Subcommand one in all) reply.Status(Encoding.UTF8.GetBytes($"{one.Name} {one.Syntax}"));
    }
}

/// <summary>One form of a command. The members are those of <see cref="CommandRow"/>.</summary>
/// <param name="Name">The name, in upper case.</param>
/// <param name="Syntax">The arguments after the name.</param>
/// <param name="Arity">The number of arguments, including both names.</param>
/// <param name="Run">Executes it.</param>
internal sealed record Subcommand(string Name, string Syntax, int Arity, CommandFunction Run);
