using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>A <c>redis-server</c> on a free port, by default Debian's. It writes no files, unless options say so.</summary>
internal sealed class RealRedis : IAsyncDisposable
{
    /// <summary>The version that .ci/run installs.</summary>
    private const string ComparedVersion = "8.8";

    private readonly ChildProcess process;

    public RealRedis(string folder, params string[] options)
        : this(folder, options, "redis-server")
    {
    }

    public RealRedis(string folder, string[] options, string program) =>
        process = new ChildProcess("redis", program, ["--port", $"{Port}", "--bind", "127.0.0.1", "--save", "", .. options], folder);

    public int Port { get; } = Ports.Free();

    /// <summary>Starts the Redis 8 whose replies gache must give. The test fails if it is not installed.</summary>
    public static RealRedis ForComparison(string folder, params string[] options)
    {
        string prefix = Path.Combine(ReleasedProgram.CacheFolder(), "gache", $"redis-{ComparedVersion}");
        string program = Path.Combine(prefix, "bin", "redis-server");
        string install = $"micromamba create --prefix {prefix} --channel conda-forge redis-server={ComparedVersion}";
        Assert.True(File.Exists(program), $"Redis {ComparedVersion} is missing at {program}. Run .ci/run outside, or: {install}");
        return new RealRedis(folder, options, program);
    }

    /// <summary>Waits until the server listens, and returns a connection to it.</summary>
    public Task<RespClient> ConnectAsync() => Wait.ForAsync("redis-server listens", async () =>
    {
        try
        {
            return await RespClient.OpenAsync(Port);
        }
        catch (SocketException)
        {
            return null;
        }
    });

    public ValueTask DisposeAsync() => process.DisposeAsync();
}
