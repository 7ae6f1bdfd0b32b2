using Gache.Client.Transport;
using Gache.Client.Wire;

namespace Gache.Client.Calls;

/// <summary>Sends the operations of a batch in parts, and repeats those that failed for the moment.</summary>
/// <remarks>A part has each key at most once. Otherwise a repeated operation could overtake a later one on the same key.</remarks>
internal sealed class BatchCall(RequestSender sender, WriteSessions? sessions, GacheOperation[] operations)
{
    private const int MaxOperationsOfPart = 500;
    private const int MaxBytesOfPart = 512 << 10;

    private readonly GacheResult?[] results = new GacheResult?[operations.Length];
    private bool hasAnswer;

    public async Task<IReadOnlyList<GacheResult>> RunAsync(CancellationToken cancel)
    {
        foreach (List<Item> part in Split())
        {
            if (await SendKeyedAsync(part, cancel).ConfigureAwait(false) is not { } failure) continue;
            if (!hasAnswer) throw failure;
            var unsent = new GacheResult { Error = ApiErrors.WithoutEffect(failure) };
            for (int i = 0; i < results.Length; i++) results[i] ??= unsent;
            break;
        }

        return results!;
    }

    private IEnumerable<List<Item>> Split()
    {
        // Round n has the n-th operation of each key.
        var counts = new Dictionary<GacheBytes, int>();
        var rounds = new List<List<int>>();
        for (int i = 0; i < operations.Length; i++)
        {
            int round = counts.GetValueOrDefault(operations[i].Key);
            counts[operations[i].Key] = round + 1;
            if (round == rounds.Count) rounds.Add([]);
            rounds[round].Add(i);
        }

        foreach (List<int> round in rounds)
        {
            (List<Item> part, long bytes) = ([], 0);
            foreach (int index in round)
            {
                GacheOperation operation = operations[index];
                long size = (long)operation.Key.Length + operation.Value.Length;
                if (part.Count == MaxOperationsOfPart || (part.Count > 0 && bytes + size > MaxBytesOfPart))
                {
                    yield return part;
                    (part, bytes) = ([], 0);
                }

                part.Add(new Item(index, operation));
                bytes += size;
            }

            yield return part;
        }
    }

    /// <summary>Sends a part with an Idempotency-Key for each write.</summary>
    private async Task<GacheException?> SendKeyedAsync(List<Item> part, CancellationToken cancel)
    {
        try
        {
            foreach (Item item in part) item.Write = item.IsWrite ? sessions?.Begin(item.Operation.Key) : null;
            GacheException? failure = await SendAsync([.. part], cancel).ConfigureAwait(false);
            foreach (Item item in part) item.Write?.IsSettled = !item.MayBeApplied;
            return failure;
        }
        finally
        {
            foreach (Item item in part) item.Write?.Dispose();
        }
    }

    /// <summary>Gives each item of a part its result. Returns the error if a request failed as a whole.</summary>
    private async Task<GacheException?> SendAsync(List<Item> pending, CancellationToken cancel)
    {
        var budget = new RetryBudget(sender, sender.Timeout);
        while (true)
        {
            var request = new ApiRequest("batch", HttpMethod.Post, "/batch")
            {
                Body = OperationJson.Write(pending.Select(item => (item.Operation, item.Write?.IdempotencyKey))),
                IsWrite = pending.Exists(item => item.IsWrite),
                IsRepeatable = pending.TrueForAll(item => item.IsRepeatable),
            };
            ApiReply reply = await sender.SendAsync(request, budget, cancel).ConfigureAwait(false);
            if (reply.Error is { } failure)
            {
                foreach (Item item in pending) Record(item, new GacheResult { Error = failure });
                return failure;
            }

            hasAnswer = true;
            ReadOnlyMemory<byte> rest = reply.Body;
            foreach (Item item in pending)
            {
                int end = rest.Span.IndexOf((byte)'\n');
                if (end < 0) throw reply.Unexpected();
                item.MayBeApplied |= reply.FollowsUnknownTry;
                Record(item, reply.ReadJson(rest[..end], json => OperationJson.ReadResult(item.Operation, json, reply.Address)));
                rest = rest[(end + 1)..];
            }

            pending.RemoveAll(item => item.RetryReason is null);
            if (pending.Count == 0) return null;
            sender.LeaveNode(reply.Address);
            if (!await budget.PauseAsync(pending[0].RetryReason!, cancel).ConfigureAwait(false)) return null;
        }
    }

    private void Record(Item item, GacheResult result)
    {
        item.RetryReason = null;
        if (result.Error is { } error && !ApiErrors.IsFinal(error))
        {
            item.MayBeApplied |= error.Outcome == GacheOutcome.Unknown;
            if (ApiErrors.IsTemporary(error) && (item.IsRepeatable || !item.MayBeApplied)) item.RetryReason = error;
            if (item.MayBeApplied) error = item.IsWrite ? ApiErrors.WithUnknownOutcome(error) : ApiErrors.WithoutEffect(error);
            result = new GacheResult { Error = error, Revision = result.Revision };
        }

        results[item.Index] = result;
    }

    private sealed record Item(int Index, GacheOperation Operation)
    {
        public NumberedWrite? Write { get; set; }

        public bool IsWrite => Operation.Kind != GacheOperationKind.Get;

        public bool IsRepeatable => !IsWrite || Write is not null;

        public bool MayBeApplied { get; set; }

        public GacheException? RetryReason { get; set; }
    }
}
