using Gache.Primitives;

namespace Gache.Cli.StandIn;

/// <summary>Redis's <c>logfile</c>. It is opened for each line, because the rules of logrotate for Redis only rename it.</summary>
internal sealed class RedisLogFile(string path) : SequentialStream(FileAccess.Write)
{
    private readonly Lock gate = new();

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count)
    {
        lock (gate)
        {
            using var file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
            file.Write(buffer, offset, count);
        }
    }
}
