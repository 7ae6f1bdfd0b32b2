using System.Text;
using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types;

/// <summary><c>BITOP</c>: combines strings bit by bit.</summary>
internal static class BitOperationCommand
{
    private const int FirstSourceAt = 3;

    private static readonly Operation[] Operations =
    [
        new("AND", BitOperator.And),
        new("OR", BitOperator.Or),
        new("XOR", BitOperator.Xor),
        new("NOT", BitOperator.Not),
        new("DIFF", BitOperator.AndNot, LeastSources: 2),
        new("DIFF1", BitOperator.Or, LeastSources: 2, ThenWithFirst: BitOperator.AndNot),
        new("ANDOR", BitOperator.Or, LeastSources: 2, ThenWithFirst: BitOperator.And),
        new("ONE", Fold: null),
    ];

    /// <summary>The row of the table.</summary>
    public static CommandRow Row { get; } = StringCommands.Row(
        "BITOP", $"{string.Join(" \\| ", Operations.Select(static one => one.Name))} target source…", -4, "combines strings bit by bit",
        ReadWrite, Combine, CommandTraits.Bitmap) with
    {
        Keys = new KeyPositions(2, -1, 1),
        AccessByPlace = (Write, Read),
    };

    private static void Combine(CommandContext context, in RespArgs args)
    {
        Operation? operation = Find(args.Span(1));
        int sources = args.Count - FirstSourceAt, length = 0;
        string? error = operation is null ? CommandErrors.Syntax
            : operation.Fold == BitOperator.Not && sources > 1 ? "ERR BITOP NOT must be called with a single source key."
            : sources < operation.LeastSources ? $"ERR BITOP {operation.Name} must be called with at least two source keys."
            : null;
        if (!context.Passes(error)) return;
        for (int i = FirstSourceAt; i < args.Count; i++)
        {
            if (!context.TryFindString(args[i], out StoredString source)) return;
            length = Math.Max(length, source.Length);
        }

        if (!StringDraft.TryBeginUndefined(context, length, out StringDraft draft)) return;
        if (operation!.Fold is { } how) Fold(context, args, draft.Bytes, how, operation.ThenWithFirst);
        else KeepSingleBits(context, args, draft.Bytes);

        if (length == 0) context.Keys.Remove(args[2]);
        else if (!draft.TryStore(args[2], Expiry.Never)) return;
        context.Keys.NotifyOfResult(KeyEvents.Strings, "set"u8, args[2]);
        context.Reply.Number(length);
    }

    private static Operation? Find(ReadOnlySpan<byte> name)
    {
        foreach (Operation operation in Operations)
            if (Ascii.EqualsIgnoreCase(name, operation.Name)) return operation;

        return null;
    }

    private static void Fold(CommandContext context, in RespArgs args, Span<byte> result, BitOperator how, BitOperator? thenWithFirst)
    {
        int from = thenWithFirst is null ? FirstSourceAt : FirstSourceAt + 1;
        for (int i = from; i < args.Count && StoredString.TryFind(context, args[i], out StoredString source); i++)
            result = CombineWith(context, result, source, i == from ? BitOperator.Copy : how);

        if (how == BitOperator.Not) Bits.Combine(result, result, how);
        if (thenWithFirst is { } last && StoredString.TryFind(context, args[FirstSourceAt], out StoredString first))
            CombineWith(context, result, first, last);
    }

    /// <summary>Sets the bits that exactly one source has.</summary>
    private static void KeepSingleBits(CommandContext context, in RespArgs args, Span<byte> result)
    {
        byte[] seen = context.Stored.NewArray<byte>(result.Length);
        if (context.Keys.IsRefused) return;
        result.Clear();
        for (int i = FirstSourceAt; i < args.Count && StoredString.TryFind(context, args[i], out StoredString source); i++)
        {
            foreach (StringPiece piece in source.Pieces(0, source.Length))
            {
                context.Keys.Spend(piece.Bytes.Length);
                Span<byte> single = result[piece.Start..piece.End], any = seen.AsSpan(piece.Start..piece.End);

                // The result keeps the bits that this source lacks. It gains those that change the union of all sources.
                Bits.Combine(single, piece.Bytes, BitOperator.AndNot);
                Bits.Combine(single, any, BitOperator.Xor);
                Bits.Combine(any, piece.Bytes, BitOperator.Or);
                Bits.Combine(single, any, BitOperator.Xor);
            }
        }
    }

    /// <summary>Combines a result with a further source. Returns the part of the result that later sources can still change.</summary>
    private static Span<byte> CombineWith(CommandContext context, Span<byte> result, scoped StoredString source, BitOperator how)
    {
        bool clearsGaps = how is BitOperator.And or BitOperator.Copy; // missing bytes count as zeros
        int end = 0;
        foreach (StringPiece piece in source.Pieces(0, Math.Min(source.Length, result.Length)))
        {
            if (clearsGaps)
            {
                context.Keys.Spend(piece.Start - end);
                result[end..piece.Start].Clear();
            }

            Bits.Combine(result[piece.Start..piece.End], piece.Bytes, how);
            end = piece.End;
        }

        if (clearsGaps) result[end..].Clear();
        return how == BitOperator.And ? result[..end] : result;
    }

    /// <summary>One way to combine the sources.</summary>
    /// <param name="Name">Its name in the command.</param>
    /// <param name="Fold">Joins each source to the result so far; null if no such operator exists.</param>
    /// <param name="LeastSources">The number of sources that it needs.</param>
    /// <param name="ThenWithFirst">If set, the first source is left out until the end, and is joined by this operator.</param>
    private sealed record Operation(string Name, BitOperator? Fold, int LeastSources = 1, BitOperator? ThenWithFirst = null);
}
