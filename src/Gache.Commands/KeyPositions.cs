using System.Runtime.CompilerServices;

namespace Gache.Commands;

/// <summary>Where the keys of a command are among its arguments.</summary>
/// <param name="First">The first key; 0 if there is none.</param>
/// <param name="Last">The last key; negative counts from the end, -1 being the last argument.</param>
/// <param name="Step">The number of arguments from one key to the next.</param>
public readonly record struct KeyPositions(int First, int Last, int Step)
{
    /// <summary>One key, which follows the name.</summary>
    public static readonly KeyPositions One = new(1, 1, 1);

    /// <summary>Two keys, which follow the name.</summary>
    public static readonly KeyPositions Two = new(1, 2, 1);

    /// <summary>All arguments that follow the name are keys.</summary>
    public static readonly KeyPositions All = new(1, -1, 1);

    /// <summary>The argument that gives the number of keys, which follow it; 0 if there is none. If it is wrong, none follows.</summary>
    public int CountAt { get; init; }

    /// <summary>Finds the keys of a command whose keywords decide where they are; null for other commands.</summary>
    /// <remarks>It gets any arguments of the right arity. It must find every key that the function uses with them (P13).</remarks>
    public Func<RespArgs, KeyIndexes>? Find { get; init; }

    /// <summary>True if the number of arguments alone tells where the keys are.</summary>
    public bool AreFixed => CountAt == 0 && Find is null;

    /// <summary>Returns the positions of keys that follow their number.</summary>
    public static KeyPositions Counted(int countAt) => new(countAt + 1, 0, 1) { CountAt = countAt };

    /// <summary>Returns the positions of a key that follows the name, and of more keys that follow their number.</summary>
    public static KeyPositions OneAndCounted(int countAt) => One with { CountAt = countAt };

    /// <summary>Returns the indexes of the keys of a command that has the right arity.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public KeyIndexes In(in RespArgs args) => !AreFixed ? FindIn(args)
        : First == 0 ? default
        : new(First, Math.Min(args.Count, (Last < 0 ? args.Count + Last : Last) + 1), Step);

    [MethodImpl(MethodImplOptions.NoInlining)] // each caller would clear its copy of the arguments
    private KeyIndexes FindIn(in RespArgs args)
    {
        if (Find is not null) return Find(args);
        int from = CountAt + 1;
        bool isRight = Numbers.TryParse(args.Span(CountAt), out long count) && count >= 0 && count <= (args.Count - from) / Step;
        return new(from, isRight ? from + ((int)count * Step) : from, Step, Before: First < CountAt ? First : 0);
    }
}

/// <summary>The indexes of the keys of one command, for <c>foreach</c>. The default has none.</summary>
/// <param name="From">The first key of a series.</param>
/// <param name="End">The index after its last key.</param>
/// <param name="Step">The number of arguments from one key to the next.</param>
/// <param name="Before">One more key, whose index must be below the series; 0 if there is none.</param>
public readonly record struct KeyIndexes(int From, int End, int Step = 1, int Before = 0)
{
    /// <summary>The number of keys.</summary>
    public int Count => (Before > 0 ? 1 : 0) + (End <= From ? 0 : Step == 1 ? End - From : (End - From + Step - 1) / Step);

    /// <summary>The index of the first key; 0 if there is none.</summary>
    public int First => Before > 0 ? Before : End > From ? From : 0;

    /// <summary>Lists the indexes.</summary>
    public KeyIndexReader GetEnumerator() => new(this);
}

/// <summary>Lists <see cref="KeyIndexes"/> without an allocation.</summary>
/// <param name="keys">The indexes.</param>
public struct KeyIndexReader(KeyIndexes keys)
{
    private int next = keys.Before > 0 ? keys.Before : keys.From;

    /// <summary>The present index.</summary>
    public int Current { get; private set; }

    /// <summary>Moves to the next key. Returns false if there is none.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        Current = next;
        bool isBefore = Current < keys.From;
        next = isBefore ? keys.From : Current + keys.Step;
        return isBefore || Current < keys.End;
    }
}
