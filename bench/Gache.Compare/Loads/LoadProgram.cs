using System.Diagnostics;

namespace Gache.Compare.Loads;

/// <summary>Runs a load tool that is a program of its own.</summary>
internal static class LoadProgram
{
    /// <summary>The number of connections of every load.</summary>
    public const int Clients = 64;

    /// <summary>The value of every write.</summary>
    public static readonly string Value = new('v', 100);

    /// <summary>Runs the program to its end, and returns the last line of its output.</summary>
    /// <exception cref="CompareException">The program failed.</exception>
    public static async Task<string> RunAsync(string program, string[] arguments, CancellationToken stop)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using Process process = Process.Start(start)!;
        try
        {
            Task<string> errors = process.StandardError.ReadToEndAsync(stop);
            string output = await process.StandardOutput.ReadToEndAsync(stop).ConfigureAwait(false);
            await process.WaitForExitAsync(stop).ConfigureAwait(false);
            if (process.ExitCode == 0) return output.TrimEnd().Split('\n')[^1];
            throw new CompareException($"{program} {string.Join(' ', arguments)} failed: {await errors.ConfigureAwait(false)}{output}");
        }
        finally
        {
            process.Kill();
        }
    }
}
