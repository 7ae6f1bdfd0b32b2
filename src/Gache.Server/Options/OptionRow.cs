namespace Gache.Server.Options;

/// <summary>One option, for the command line, the environment, the help and docs/options.md.</summary>
/// <param name="Name">The name without dashes.</param>
/// <param name="Placeholder">The word that stands for the value in the help; null for a switch.</param>
/// <param name="Default">The default value, as a text for people.</param>
/// <param name="Words">What the option does, in a sentence.</param>
/// <param name="Set">Stores a value in the draft. Returns null, or a description of valid values if this one is invalid.</param>
/// <param name="Alias">A short form with its dash, or null.</param>
internal sealed record OptionRow(
    string Name, string? Placeholder, string Default, string Words, Func<OptionsDraft, string, string?> Set, string? Alias = null)
{
    /// <summary>The option on the command line.</summary>
    public string Flag { get; } = "--" + Name;

    /// <summary>The environment variable for the option.</summary>
    public string Variable { get; } = OptionTable.VariablePrefix + Name.Replace('-', '_').ToUpperInvariant();

    /// <summary>Another name on the command line, with its dashes, as other programs call the option; null for none.</summary>
    public string? Synonym { get; init; }

    /// <summary><see cref="Variable"/>, and that of <see cref="Synonym"/> if there is one.</summary>
    public IReadOnlyList<string> Variables =>
        Synonym is null ? [Variable] : [Variable, OptionTable.VariablePrefix + Synonym[2..].Replace('-', '_').ToUpperInvariant()];

    /// <summary>True for an option that only another program of ours gives. It works, but is not shown.</summary>
    public bool IsForPrograms { get; init; }

    /// <summary>True if the value may have blanks and quotes on purpose, as a folder's name may. The value is then used unchanged.</summary>
    public bool IsVerbatim { get; init; }

    /// <summary>True if no message may repeat the value.</summary>
    public bool IsSecret { get; init; }

    /// <summary>True for a list whose parts may also be given by repeating the option.</summary>
    public bool MayRepeat { get; init; }

    /// <summary>True for a switch that also takes the list which earlier versions demanded.</summary>
    public bool TakesList { get; init; }

    /// <summary>True if the help and docs/options.md show the option.</summary>
    public bool IsShown => !IsForPrograms;
}
