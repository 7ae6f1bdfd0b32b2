using Gache.Commands.Types.Streams;

namespace Gache.Commands;

/// <summary>Refuses the options for which a node of 0.2.0 or earlier checks too few rights before it forwards them (P13).</summary>
public static class ReleasedCommands
{
    /// <summary>Returns the row that runs a command of such a node. For these options it replies with that version's error.</summary>
    public static CommandRow RowOf(CommandRow row, in RespArgs args) => row.Name switch
    {
        // That node knows only these two options that read the value.
        "SET" when row.AccessWith(args) != KeyAccess.Write && !args.HasFrom(3, "GET"u8) && !args.HasFrom(3, "IFEQ"u8) =>
            row with { Run = Refuse, Plain = null },

        // That node stops reading at CLAIM. So it has checked no key, and no key has chosen the shard.
        "XREADGROUP" when new ReadOptions(args).MinIdle is not null => row with { Run = Refuse, Keys = default, Blocking = null },
        _ => row,
    };

    private static void Refuse(CommandContext context, in RespArgs args) => context.Fail(CommandErrors.Syntax);
}
