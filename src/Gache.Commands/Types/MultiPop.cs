namespace Gache.Commands.Types;

/// <summary>The arguments of LMPOP, ZMPOP and their blocking forms: <c>[seconds] count key… end [COUNT n]</c>.</summary>
/// <param name="Keys">The indexes of the keys.</param>
/// <param name="IsFromLast">True if the command names the last end.</param>
/// <param name="Most">The most elements to take, at least 1.</param>
internal readonly record struct MultiPop(KeyIndexes Keys, bool IsFromLast, long Most)
{
    /// <summary>Reads the arguments. If one is wrong, writes the error and returns null.</summary>
    /// <param name="context">Takes the error.</param>
    /// <param name="args">The command.</param>
    /// <param name="countAt">The index of the number of keys. If it is not the first argument, the timeout is.</param>
    /// <param name="first">The name of the end with the lowest rank.</param>
    /// <param name="last">The name of the other end.</param>
    public static MultiPop? Read(CommandContext context, in RespArgs args, int countAt, ReadOnlySpan<byte> first, ReadOnlySpan<byte> last)
    {
        bool hasKeys = Numbers.TryParse(args.Span(countAt), out long keys) && keys > 0;
        int endAt = countAt + 1 + (int)Math.Clamp(keys, 0, args.Count);
        bool hasMost = endAt + 2 < args.Count && args.Is(endAt + 1, "COUNT"u8);
        long most = 1;
        string? error = !hasKeys ? "ERR numkeys should be greater than 0"
            : !args.Is(endAt, first) && !args.Is(endAt, last) ? CommandErrors.Syntax
            : hasMost && (!Numbers.TryParse(args.Span(endAt + 2), out most) || most < 1) ? "ERR count should be greater than 0"
            : args.Count != endAt + (hasMost ? 3 : 1) ? CommandErrors.Syntax
            : countAt > 1 ? Blocking.ReadSeconds(args.Span(1), out _)
            : null;
        return context.Passes(error) ? new MultiPop(new KeyIndexes(countAt + 1, endAt), args.Is(endAt, last), most) : null;
    }
}
