using System.Text.Json;
using Xunit;
using static Gache.Client.Tests.ScriptedNodes;

namespace Gache.Client.Tests;

/// <summary>Checks that the client releases the answers that it has received, and no others.</summary>
public sealed class WriteSessionTests : IDisposable
{
    private readonly ScriptedNodes nodes = new();
    private readonly GacheClient gache;

    public WriteSessionTests() => gache = nodes.CreateClient();

    [Fact]
    public async Task The_floor_is_the_oldest_write_of_the_slot_that_has_not_ended()
    {
        (Task slow, ScriptedRequest first) = await BeginAsync("{a}1");
        ScriptedRequest second = await WriteAsync("{a}2"), third = await WriteAsync("{a}3");
        await WriteAsync("b");
        first.Answer(200, revision: 1);
        await slow;
        _ = gache.TransactAsync(new GacheTransaction { Then = [GacheOperation.Delete("{a}4")] }, Cancel);
        ScriptedRequest fourth = await nodes.NextAsync();

        string session = SessionOf(first.Id);
        Assert.Matches("^gache:[0-9a-f]{20}$", session);
        Assert.Equal([$"{session}:1:1", $"{session}:2:1", $"{session}:3:1", $"{session}:4:4"], [first.Id, second.Id, third.Id, fourth.Id]);
    }

    [Fact]
    public async Task The_answer_of_a_write_with_a_lost_try_is_never_released()
    {
        (Task call, ScriptedRequest lost) = await BeginAsync("k");
        lost.LoseAnswer();
        (await nodes.AfterPauseAsync()).Answer(200, revision: 1);
        await call;
        Assert.NotEqual(SessionOf(lost.Id), SessionOf((await WriteAsync("k")).Id));
    }

    [Fact]
    public async Task The_answer_of_a_cancelled_write_is_never_released()
    {
        using var cancel = new CancellationTokenSource();
        Task call = gache.BatchAsync([GacheOperation.Set("k", "v")], cancel.Token);
        ScriptedRequest batch = await nodes.NextAsync();
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        Assert.DoesNotContain(SessionOf((await WriteAsync("k")).Id), batch.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Batches_that_never_return_to_their_slots_leave_few_answers()
    {
        var kept = new Dictionary<string, HashSet<uint>>();
        nodes.Intercept = request =>
        {
            string[] lines = request.Body.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            foreach (JsonElement line in lines.Select(text => JsonElement.Parse(text)))
            {
                if (line.GetProperty("op").ValueEquals("delete")) Assert.Equal(ulong.MaxValue, line.GetProperty("if_match").GetUInt64());
                string[] id = line.GetProperty("idempotency_key").GetString()!.Split(':');
                uint floor = uint.Parse(id[3], provider: null);
                kept.TryAdd(id[1], []);
                kept[id[1]].RemoveWhere(number => number < floor);
                kept[id[1]].Add(uint.Parse(id[2], provider: null));
            }

            return request.Answer(200, string.Concat(lines.Select(_ => "{\"status\":200,\"revision\":1}\n")));
        };

        for (int user = 0; user < 500; user++)
            await gache.BatchAsync(Enumerable.Range(0, 100).Select(i => GacheOperation.Set($"{{{user}}}{i}", "v")), Cancel);
        Assert.InRange(kept.Values.Sum(numbers => numbers.Count), 400, 17_000);
    }

    [Fact]
    public async Task A_lock_is_taken_without_an_idempotency_key_if_the_shard_can_keep_no_answer()
    {
        Task<IGacheLock?> call = gache.TryLockAsync("job", TimeSpan.Zero, cancel: Cancel);
        ScriptedRequest keyed = await nodes.NextAsync();
        keyed.Refuse(429, "idempotency-full");
        ScriptedRequest plain = await nodes.AfterPauseAsync();
        plain.Answer(201, revision: 7);
        Assert.Equal((true, null, "*"), (keyed.Id is not null, plain.Id, plain["If-None-Match"]));
        Assert.Equal(7UL, (await call)!.Token);
    }

    [Fact]
    public async Task A_lock_without_an_idempotency_key_is_released_if_its_caller_gives_up()
    {
        using var cancel = new CancellationTokenSource();
        nodes.IsPaused = static _ => false;
        Task<IGacheLock> call = gache.LockAsync("job", cancel: cancel.Token);
        (await nodes.NextAsync()).Refuse(429, "idempotency-full");
        ScriptedRequest plain = await nodes.AfterPauseAsync();
        nodes.Clock.Advance(TimeSpan.FromSeconds(20)); // after so long a wait, the lock is renewed first
        plain.Answer(201, revision: 7);
        Assert.Contains("touch", (await nodes.NextAsync()).Line, StringComparison.Ordinal);
        await cancel.CancelAsync();

        ScriptedRequest release = await nodes.NextAsync();
        Assert.Equal(("DELETE /key/job", "\"7\""), (release.Line, release["If-Match"]));
        release.Answer(204);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
    }

    [Fact]
    public void Large_answers_are_released_early()
    {
        List<GacheBytes> released = [];
        var sessions = new Transport.WriteSessions(new Transport.SlotRule(), (_, keys) =>
        {
            released.AddRange(keys);
            return Task.CompletedTask;
        });
        for (int user = 0; user < 300; user++)
        {
            using Transport.NumberedWrite write = sessions.Begin($"user{user}");
            (write.IsSettled, write.AnswerBytes) = (true, 20_000);
        }

        Assert.InRange(released.Count, 200, 300);
    }

    public void Dispose()
    {
        gache.Dispose();
        nodes.Dispose();
    }

    private static string SessionOf(string? id) => string.Join(':', id!.Split(':')[..2]);

    private async Task<(Task Call, ScriptedRequest Request)> BeginAsync(string key) =>
        (gache.SetAsync(key, "v", cancel: Cancel), await nodes.NextAsync());

    private async Task<ScriptedRequest> WriteAsync(string key)
    {
        (Task call, ScriptedRequest request) = await BeginAsync(key);
        request.Answer(200, revision: 1);
        await call;
        return request;
    }
}
