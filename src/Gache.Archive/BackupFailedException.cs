namespace Gache.Archive;

/// <summary>A backup or a restore cannot be finished.</summary>
/// <param name="exitCode">The exit code of the program.</param>
/// <param name="message">What happened, and what to do.</param>
internal sealed class BackupFailedException(int exitCode, string message) : Exception(message)
{
    /// <summary>The exit code of the program.</summary>
    public int ExitCode { get; } = exitCode;
}
