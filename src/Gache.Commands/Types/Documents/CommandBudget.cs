using Gache.Json;
using Gache.Store.Effects;

namespace Gache.Commands.Types.Documents;

/// <summary>Charges the work on JSON to the running command.</summary>
internal sealed class CommandBudget(CommandContext context) : JsonBudget
{
    /// <summary>Skipping text takes about twice as long as copying it.</summary>
    private const int WorkOfByte = 2;

    /// <inheritdoc/>
    public override bool TrySpend(long bytes)
    {
        context.Stored.Spend(WorkOfByte * bytes);
        return !context.Stored.IsRefused;
    }

    /// <summary>Lets the command run again as a long one. Work that cannot be stopped would cause an election inside a step.</summary>
    public override bool TryBeginSlowWork()
    {
        if (!context.Stored.IsLong) context.Stored.Refuse(CommandEnd.TooMuchWork);
        return base.TryBeginSlowWork();
    }

    /// <inheritdoc/>
    public override void Exceed() => context.Refuse(
        "ERR the path is too complex. Use fewer filters, and regular expressions of at most 1,024 bytes that match within a second");
}
