namespace Gache.Commands.Types.Sorting;

/// <summary>The options of SORT. The function and the checks of rights read them here, so they agree on the keys (P13).</summary>
internal sealed class SortOptions
{
    /// <summary>Reads the options up to the first error.</summary>
    /// <param name="args">The command.</param>
    /// <param name="mayStore">False if STORE is no option.</param>
    public SortOptions(in RespArgs args, bool mayStore)
    {
        for (int i = 2; i < args.Count && Error is null; i++)
        {
            int left = args.Count - i - 1;
            if (args.Is(i, "ASC"u8) || args.Is(i, "DESC"u8)) IsDescending = args.Is(i, "DESC"u8);
            else if (args.Is(i, "ALPHA"u8)) IsAlphabetic = true;
            else if (args.Is(i, "LIMIT"u8) && left >= 2) ReadLimit(args.Span(++i), args.Span(++i));
            else if (args.Is(i, "STORE"u8) && left >= 1 && mayStore) TargetAt = ++i;
            else if (args.Is(i, "GET"u8) && left >= 1) Gets.Add(new SortPattern(args[++i]));
            else if (args.Is(i, "BY"u8) && left >= 1) KeepsOrder |= !(By = new SortPattern(args[++i])).NamesKeys;
            else Error = CommandErrors.Syntax;
        }
    }

    /// <summary>The error in the options; null if they are right.</summary>
    public string? Error { get; private set; }

    /// <summary>True if the largest element comes first.</summary>
    public bool IsDescending { get; }

    /// <summary>True to compare bytes instead of numbers.</summary>
    public bool IsAlphabetic { get; }

    /// <summary>Gives the weights of the elements; null if the elements themselves are compared.</summary>
    public SortPattern? By { get; }

    /// <summary>True if a BY names no keys, which turns sorting off.</summary>
    public bool KeepsOrder { get; }

    /// <summary>Gives the values that stand for each element in the result; empty for the element itself.</summary>
    public List<SortPattern> Gets { get; } = [];

    /// <summary>The number of elements to leave out first.</summary>
    public long Skipped { get; private set; }

    /// <summary>The most elements in the result.</summary>
    public long Most { get; private set; } = long.MaxValue;

    /// <summary>The index of the key that gets the result; 0 if the client gets it.</summary>
    public int TargetAt { get; }

    /// <summary>True if the command reads keys that it does not name.</summary>
    public bool ReadsOtherKeys => By is { NamesKeys: true } || Gets.Exists(static pattern => pattern.NamesKeys);

    private void ReadLimit(ReadOnlySpan<byte> offset, ReadOnlySpan<byte> count)
    {
        if (!Numbers.TryParse(offset, out long skipped) || !Numbers.TryParse(count, out long most)) Error = CommandErrors.NotANumber;
        else (Skipped, Most) = (Math.Max(0, skipped), most < 0 ? long.MaxValue : most);
    }
}
