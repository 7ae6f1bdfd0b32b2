using System.Diagnostics;
using System.Text;
using Gache.Compare.Wires;

namespace Gache.Compare.Loads;

/// <summary>Each client sends nine <c>GET</c>s for one <c>SET</c>, at random. <c>redis-benchmark</c> cannot mix commands.</summary>
/// <param name="address">The server. It must have the keys.</param>
/// <param name="keys">The keys to choose from.</param>
/// <param name="value">The value of all keys.</param>
/// <param name="pipeline">The number of commands that a client sends at once.</param>
internal sealed class MostlyReadsLoad(string address, string[] keys, string value, int pipeline) : ILoad
{
    private readonly byte[][] reads = [.. keys.Select(static key => Encoding.ASCII.GetBytes(RespConnection.Encode("GET", key)))];
    private readonly byte[][] writes = [.. keys.Select(key => Encoding.ASCII.GetBytes(RespConnection.Encode("SET", key, value)))];
    private readonly byte[] found = Encoding.ASCII.GetBytes($"${value.Length}\r\n{value}\r\n");

    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        var watch = Stopwatch.StartNew();
        long requests = (await Task.WhenAll(Enumerable.Range(0, LoadProgram.Clients).Select(SendAsync)).ConfigureAwait(false)).Sum();
        return (requests, requests / watch.Elapsed.TotalSeconds);

        async Task<long> SendAsync(int client)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            (var random, var commands, var replies) = (new Random(client), new Primitives.ByteWriter(), new Primitives.ByteWriter());
            long sent = 0;
            for (; watch.Elapsed < duration; sent += pipeline)
            {
                commands.Clear();
                replies.Clear();
                for (int i = 0; i < pipeline; i++)
                {
                    bool isWrite = random.Next(10) == 0;
                    commands.WriteBytes((isWrite ? writes : reads)[random.Next(keys.Length)]);
                    replies.WriteBytes(isWrite ? "+OK\r\n"u8 : found);
                }

                await connection.ExpectAsync(commands.WrittenMemory, replies.WrittenMemory, stop).ConfigureAwait(false);
            }

            return sent;
        }
    }
}
