namespace Gache.Bench;

/// <summary>The exit codes of a benchmark. Scripts rely on these numbers.</summary>
internal static class BenchExitCode
{
    /// <summary>Every answer was right, or a refusal that the API's contract allows.</summary>
    public const int Done = 0;

    /// <summary>At least one answer was wrong.</summary>
    public const int WrongAnswers = 1;

    /// <summary>The user did not agree to overwrite keys.</summary>
    public const int Declined = 1;

    /// <summary>The command line is invalid.</summary>
    public const int Usage = 64;

    /// <summary>A part got no right answer at all.</summary>
    public const int Unreachable = 69;

    /// <summary>A requested file or folder cannot be written.</summary>
    public const int CannotWrite = 73;
}
