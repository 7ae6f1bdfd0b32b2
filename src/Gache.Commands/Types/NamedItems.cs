using System.Runtime.CompilerServices;
using Gache.Commands.Types.SortedSets;
using Gache.Store;
using Gache.Store.Items;
using Gache.Store.Paging;

namespace Gache.Commands.Types;

/// <summary>Reads the members or fields that a command names from disk together. Their keys are hashed, so each has its own leaf.</summary>
internal static class NamedItems
{
    private const int LeastNames = 8;
    private const int NamesBetweenLooks = 128;

    /// <summary>A command in the step can wait only before it has done much. So the first look goes further than the others.</summary>
    private const int NamesOfFirstLook = 1_024;

    /// <summary>Begins the reads for the next names. Call it before each name. This is only a hint.</summary>
    /// <param name="items">A hash, a set or a sorted set.</param>
    /// <param name="args">The command.</param>
    /// <param name="first">The index of the first name.</param>
    /// <param name="index">The index of the next name.</param>
    /// <param name="step">The distance between two names.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void ReadAhead(Collection items, in RespArgs args, int first, int index, int step = 1)
    {
        if (args.Count - index >= LeastNames * step && (index - first) % (NamesBetweenLooks * step) == 0 && items.MayBeCold)
            Load(items, args, index, step, index == first ? NamesOfFirstLook : 2 * NamesBetweenLooks);
    }

    [SkipLocalsInit]
    private static void Load(Collection items, in RespArgs args, int index, int step, int count)
    {
        ReadOnlySpan<byte> range = items.Kind == ValueKind.SortedSet ? SortedSetItems.MemberPrefix : default;
        Span<byte> key = stackalloc byte[range.Length + ItemName.MaxScatteredBytes];
        range.CopyTo(key);
        var loads = new Loads(isGuess: false) { IsScattered = true };
        for (; count > 0 && index < args.Count && !loads.IsCut; count--, index += step)
            items.Load(key[..(range.Length + ItemName.WriteScattered(args.Span(index), key[range.Length..]))], ref loads);

        items.Await(loads);
    }
}
