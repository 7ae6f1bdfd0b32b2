using Gache.Primitives;
using Gache.Server.Hosting;

namespace Gache.Cli.StandIn;

/// <summary>Stops the start. The message says why, and what to do.</summary>
internal sealed class StartException(string message, int exitCode = ServerExitCode.Usage) : Exception(message)
{
    /// <summary>Writes the message to stderr, and returns the exit code.</summary>
    public int Report()
    {
        Console.Error.WriteLine($"gache: {Printable.Line(Message)}");
        return exitCode;
    }
}
