using System.Net;
using System.Text.Json;
using Gache.Bench.Keys;
using Gache.Primitives;

namespace Gache.Bench;

/// <summary>Asks a node what the benchmark must know before it writes.</summary>
/// <param name="options">The options of the benchmark.</param>
/// <param name="at">The address of a node that listens.</param>
internal sealed class Preflight(BenchOptions options, string at) : IDisposable
{
    private const int ReadsAtOnce = 16;

    private readonly HttpClient http = NodeHttp.CreateClient(options.Login);

    /// <inheritdoc/>
    public void Dispose() => http.Dispose();

    /// <summary>Returns true if this machine is known to reach all live members. Only then may callers follow redirects.</summary>
    /// <exception cref="HttpRequestException">TLS failed, as when the node's certificate was refused.</exception>
    public async Task<bool> ReachesAllAsync()
    {
        using var limit = new CancellationTokenSource(options.Timeout);
        try
        {
            byte[] body = await http.GetByteArrayAsync(new Uri($"http://{at}/cluster"), limit.Token).ConfigureAwait(false);
            using JsonDocument page = JsonDocument.Parse(body);
            IEnumerable<Task<bool>> probes =
                from shard in page.RootElement.EnumerateArray()
                from member in shard.GetProperty("members").EnumerateArray()
                where member.GetProperty("reachable").ValueKind != JsonValueKind.False
                select NodeHttp.ReachesAsync(
                    http.GetByteArrayAsync, member.GetProperty("apiAddr").GetString()!,
                    shard.GetProperty("cluster").GetString()!, CancellationToken.None);
            return (await Task.WhenAll(probes).ConfigureAwait(false)).All(isReached => isReached);
        }
        catch (Exception failure) when (!ConnectFaults.IsOfTls(failure) && failure is HttpRequestException or OperationCanceledException
            or JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads the benchmark's keys. Returns why it may destroy data, or null if all are missing or were written by a benchmark.
    /// </summary>
    public async Task<string?> FindOthersKeyAsync(KeySpace keys)
    {
        string? found = null;
        await Parallel.ForAsync(0, ReadsAtOnce, new ParallelOptions { MaxDegreeOfParallelism = ReadsAtOnce }, async (first, _) =>
        {
            for (int key = first; key < options.KeyCount && Volatile.Read(ref found) is null; key += ReadsAtOnce)
            {
                if (await CheckAsync(keys, key).ConfigureAwait(false) is { } why) Interlocked.CompareExchange(ref found, why, null);
            }
        }).ConfigureAwait(false);
        return found;
    }

    private async Task<string?> CheckAsync(KeySpace keys, int key)
    {
        string path = FormattableString.Invariant($"/key/{options.Prefix}{key}");
        using var limit = new CancellationTokenSource(options.Timeout);
        try
        {
            using HttpResponseMessage answer = await http
                .GetAsync(new Uri($"http://{at}{path}"), HttpCompletionOption.ResponseHeadersRead, limit.Token).ConfigureAwait(false);
            if (answer.StatusCode == HttpStatusCode.NotFound) return null;
            if (!answer.IsSuccessStatusCode)
                return $"{path} cannot be read (HTTP {(int)answer.StatusCode}), so it might contain data that is not from gache bench";
            byte[] start = new byte[KeySpace.StartBytes];
            Stream body = await answer.Content.ReadAsStreamAsync(limit.Token).ConfigureAwait(false);
            int count = await body.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, limit.Token).ConfigureAwait(false);
            return keys.IsOfBenchmark(key, start.AsSpan(0, count)) ? null : $"{path} has a value that gache bench did not write";
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or OperationCanceledException)
        {
            return $"{path} cannot be read ({failure.Message}), so it might contain data that is not from gache bench";
        }
    }
}
