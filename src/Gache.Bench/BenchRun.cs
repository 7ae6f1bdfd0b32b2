using System.Net.Sockets;
using Gache.Bench.Keys;
using Gache.Bench.Load;
using Gache.Bench.Measure;
using Gache.Bench.Wire;

namespace Gache.Bench;

/// <summary>Runs all parts of a benchmark, one after the other.</summary>
/// <exception cref="SocketException">A host name is unknown.</exception>
internal sealed class BenchRun(BenchOptions options)
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private readonly AcknowledgedKeys acknowledged = new(options.KeyCount);
    private readonly Owners owners = new(options.Addresses, options.Login);

    /// <summary>The keys and their values.</summary>
    public KeySpace Keys { get; } = new(options.Addresses[0], options.Prefix, options.ValueBytes);

    /// <summary>True if the nodes are asked to forward requests instead of redirecting them.</summary>
    public bool IsForwarded { get; set; }

    /// <summary>Returns the first of the addresses that accepts connections, or null.</summary>
    public async Task<string?> FindListeningAsync()
    {
        foreach (Endpoint endpoint in owners.All)
        {
            using var socket = new Socket(endpoint.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            using var patience = new CancellationTokenSource(ConnectTimeout);
            try
            {
                await socket.ConnectAsync(endpoint.Address, patience.Token).ConfigureAwait(false);
                return endpoint.Name;
            }
            catch (Exception fault) when (fault is SocketException or OperationCanceledException)
            {
                // another address may accept one
            }
        }

        return null;
    }

    /// <summary>Sets the keys that a part will read and that are not set yet. Returns null if there is nothing to do.</summary>
    public async Task<LoadResult?> FillAsync(Part part, ILoadWatch? watch, CancellationToken stop)
    {
        if (!part.Reads || !options.IsFilling || acknowledged.HasAll) return null;
        var missing = new MissingKeys(acknowledged);
        var plan = new LoadPlan
        {
            Part = new Part("fill", 0, HasManyCallers: true),
            Wire = new KeyWire(Keys, options.Verification, options.Level, IsForwarded),
            Acknowledged = acknowledged,
            KeysOf = _ => missing,
            Callers = Math.Min(BenchOptions.DefaultCallers, options.KeyCount),
            Timeout = options.Timeout,
        };
        return await new LoadRun(plan, owners).RunAsync(watch, stop).ConfigureAwait(false);
    }

    /// <summary>Runs one part.</summary>
    public Task<LoadResult> RunAsync(Part part, ILoadWatch? watch, CancellationToken stop)
    {
        int callers = part.HasManyCallers ? options.Callers : 1;
        var plan = new LoadPlan
        {
            Part = part,
            Wire = new KeyWire(Keys, options.Verification, options.Level, IsForwarded),
            Acknowledged = acknowledged,
            KeysOf = number => KeysOf(number, callers),
            Callers = callers,
            WarmUp = options.WarmUp,
            Duration = options.Duration,
            Timeout = options.Timeout,
            Rate = part.HasManyCallers ? options.Rate : null,
            BacksOff = options.BacksOff,
            Seed = options.Seed,
        };
        return new LoadRun(plan, owners).RunAsync(watch, stop);
    }

    private IKeySource KeysOf(int number, int callers) => options.Distribution switch
    {
        Distribution.Uniform => new UniformKeys(options.Seed + number, options.KeyCount),
        Distribution.Zipfian => new ZipfianKeys(options.Seed + number, options.KeyCount, options.Skew),
        _ => new SequentialKeys(number, callers, options.KeyCount),
    };
}
