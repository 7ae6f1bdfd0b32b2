using System.CommandLine;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The argument that names slots on the command line.</summary>
internal static class SlotsArgument
{
    public static Argument<IReadOnlyList<int>> Create() => new("SLOTS")
    {
        Description = "The slots, as in 0-99,200",
        Arity = ArgumentArity.ExactlyOne,
        CustomParser = result =>
        {
            if (SlotRanges.Parse(result.Tokens[0].Value, out IReadOnlyList<int> slots) is { } wrong) result.AddError($"SLOTS '{result.Tokens[0].Value}' is not valid: {wrong}");
            return slots;
        },
    };
}
