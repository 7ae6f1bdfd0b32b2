using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Subjects;
using Grpc.Core;
using Grpc.Net.Client;

namespace Gache.Compare.Network.Clusters;

/// <summary>Three members of etcd. Clients use gRPC, and share four connections to each member.</summary>
internal sealed class EtcdOnHosts(Workbench bench, string program, TimeSpan roundTrip) : NetworkCluster(bench, "etcd", roundTrip)
{
    /// <summary>The settings for failover, which follow etcd's guide to tuning.</summary>
    public const string Settings =
        "etcd has its default heartbeat of 100 ms and election timeout of 1 s, or one and ten round trips if that is more, "
        + "as its manual advises.";

    private const int Connections = 4;

    private readonly ConcurrentDictionary<(NetworkHost From, int Host, int Number), Lazy<GrpcChannel>> channels = new();
    private int clientCount;

    public override int Port => 2379;

    public override async Task StartAsync(CancellationToken stop)
    {
        int heartbeatMilliseconds = Math.Max(100, (int)Network.RoundTrip.TotalMilliseconds);
        string all = string.Join(',', AllHosts.Select(host => $"m{host}={PeerUrl(host)}"));
        foreach (int host in AllHosts)
        {
            Run(
                host, program, "--name", $"m{host}", "--data-dir", Path.Combine(FolderOf(host), "etcd"), "--initial-cluster", all,
                "--listen-client-urls", ClientUrl(host), "--advertise-client-urls", ClientUrl(host),
                "--listen-peer-urls", PeerUrl(host), "--initial-advertise-peer-urls", PeerUrl(host),
                "--heartbeat-interval", $"{heartbeatMilliseconds}", "--election-timeout", $"{10 * heartbeatMilliseconds}",
                "--logger", "zap", "--log-level", "error");
        }

        foreach (int host in AllHosts)
        {
            using IKeyClient client = await ConnectAsync(Network.Client, host, stop).ConfigureAwait(false);
            await UntilAsync("each member takes writes", async attempt =>
            {
                await client.WriteAsync("ready", "yes", attempt).ConfigureAwait(false);
                return true;
            }, stop).ConfigureAwait(false);
        }
    }

    public override Task<IKeyClient> ConnectAsync(NetworkHost from, int host, CancellationToken stop)
    {
        GrpcChannel Open() =>
            GrpcChannel.ForAddress(ClientUrl(host), new() { HttpHandler = from.CreateHttpHandler(), DisposeHttpClient = true });

        int number = Interlocked.Increment(ref clientCount) % Connections;
        GrpcChannel channel = channels.GetOrAdd((from, host, number), new Lazy<GrpcChannel>(Open)).Value;
        return Task.FromResult<IKeyClient>(new EtcdKeyClient(channel.CreateCallInvoker()));
    }

    public override void Dispose()
    {
        foreach (Lazy<GrpcChannel> channel in channels.Values) channel.Value.Dispose();
        base.Dispose();
    }

    protected override async Task<bool> LeadsAsync(int host, CancellationToken stop)
    {
        using var nothing = new StringContent("{}");
        var url = new Uri($"{ClientUrl(host)}/v3/maintenance/status");
        using HttpResponseMessage answer = await Http.PostAsync(url, nothing, stop).ConfigureAwait(false);
        var status = JsonElement.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(stop).ConfigureAwait(false));
        return status.TryGetProperty("leader", out JsonElement leader)
            && leader.GetString() == status.GetProperty("header").GetProperty("member_id").GetString();
    }

    private string ClientUrl(int host) => $"http://{AddressOf(host)}:{Port}";

    private string PeerUrl(int host) => $"http://{AddressOf(host)}:2380";

    /// <summary>Encodes the requests of etcd's rpc.proto by hand: the key is field 1, the value field 2.</summary>
    private sealed class EtcdKeyClient(CallInvoker invoker) : IKeyClient
    {
        private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(static bytes => bytes, static bytes => bytes);
        private static readonly Method<byte[], byte[]> Put = new(MethodType.Unary, "etcdserverpb.KV", "Put", Bytes, Bytes);
        private static readonly Method<byte[], byte[]> Range = new(MethodType.Unary, "etcdserverpb.KV", "Range", Bytes, Bytes);

        public Task WriteAsync(string key, string value, CancellationToken stop) =>
            CallAsync(Put, [.. Field(1, key), .. Field(2, value)], stop);

        public async Task<bool> HasAsync(string key, string value, CancellationToken stop) =>
            (await CallAsync(Range, Field(1, key), stop).ConfigureAwait(false)).AsSpan().IndexOf(Field(5, value)) >= 0; // KeyValue.value

        public void Dispose()
        {
            // The cluster owns the channel.
        }

        /// <summary>Encodes a text of at most 127 bytes.</summary>
        private static byte[] Field(int number, string text) =>
            [(byte)((number << 3) | 2), (byte)checked((sbyte)text.Length), .. Encoding.ASCII.GetBytes(text)];

        private async Task<byte[]> CallAsync(Method<byte[], byte[]> method, byte[] request, CancellationToken stop)
        {
            using AsyncUnaryCall<byte[]> call = invoker.AsyncUnaryCall(method, null, new CallOptions(cancellationToken: stop), request);
            return await call.ResponseAsync.ConfigureAwait(false);
        }
    }
}
