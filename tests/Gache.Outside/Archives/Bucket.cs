using System.Net;
using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Archives;

/// <summary>The ways in which a <see cref="Bucket"/> fails.</summary>
internal enum BucketFault
{
    None,
    Away,
    Answers500,
    CutsDownloads,
}

/// <summary>The bucket <c>s3://bucket</c> of <c>rclone serve s3</c>, behind a proxy on loopback that can fail.</summary>
internal sealed class Bucket : IAsyncDisposable
{
    private const int CutAfterBytes = 3 << 20;

    private static readonly byte[] Error = [.. "HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8];

    private readonly TestFolder folder = new();
    private readonly TcpListener proxy = new(IPAddress.Loopback, 0);
    private readonly int port = Ports.Free();
    private readonly ChildProcess server;

    private Bucket()
    {
        Directory.CreateDirectory(folder["objects/bucket"]);
        string[] arguments = ["serve", "s3", "objects", "--addr", $"127.0.0.1:{port}", "--auth-key", "tester,not-a-secret", "--config", ""];
        server = new ChildProcess("rclone", "rclone", arguments, folder.Path);
        proxy.Start();
        _ = AcceptAsync();
    }

    public BucketFault Fault { get; set; }

    /// <summary>The secret key that commands send.</summary>
    public string Secret { get; set; } = "not-a-secret";

    public static async Task<Bucket> StartAsync()
    {
        var bucket = new Bucket();
        await Wait.UntilAsync("rclone listens", () => bucket.server.Log.Contains("Starting s3 server") || bucket.server.HasExited);
        Assert.False(bucket.server.HasExited, $"the tests need rclone 1.65 or later: {bucket.server.Log}");
        return bucket;
    }

    /// <summary>Starts a command of gache that can reach this bucket, and no other.</summary>
    public ChildProcess Start(params string[] arguments) => new(arguments[0], ServerBinary.Path, arguments, folder.Path, Variables());

    private Dictionary<string, string> Variables() => new()
    {
        ["AWS_EC2_METADATA_DISABLED"] = "true",
        ["AWS_ENDPOINT_URL_S3"] = $"http://{proxy.LocalEndpoint}",
        ["AWS_ACCESS_KEY_ID"] = "\"tester\"\r",
        ["AWS_SECRET_ACCESS_KEY"] = Secret,
        ["AWS_PROFILE"] = "",
    };

    /// <summary>Runs such a command, checks its exit code, and returns its output.</summary>
    public async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        await using ChildProcess process = Start(arguments);
        int code = await process.ExitAsync(Wait.Deadline);
        Assert.True(code == exitCode, $"{code}: {process.Log}");
        return process.Log.ToString();
    }

    public async ValueTask DisposeAsync()
    {
        proxy.Dispose();
        await server.DisposeAsync();
        folder.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true) _ = PassAsync(await proxy.AcceptTcpClientAsync());
    }

    private async Task PassAsync(TcpClient accepted)
    {
        using TcpClient client = accepted, real = new() { NoDelay = true };
        client.NoDelay = true;
        await real.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(CopyAsync(client.GetStream(), real.GetStream(), false), CopyAsync(real.GetStream(), client.GetStream(), true));
    }

    /// <summary>A request that gets 500 may well have been stored.</summary>
    private async Task CopyAsync(NetworkStream from, NetworkStream to, bool isAnswer)
    {
        byte[] buffer = new byte[1 << 16];
        for (long total = 0; await from.ReadAsync(buffer) is > 0 and var count; total += count)
        {
            BucketFault fault = Fault;
            if (fault == BucketFault.Away || (isAnswer && fault == BucketFault.CutsDownloads && total > CutAfterBytes)) return;
            bool fails = isAnswer && fault == BucketFault.Answers500 && buffer.AsSpan().StartsWith("HTTP/1.1 2"u8);
            await to.WriteAsync(fails ? Error : buffer.AsMemory(0, count));
            if (fails) return;
        }
    }
}
