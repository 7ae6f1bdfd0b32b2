using System.Text;
using Gache.Commands.Types.Documents;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Simulation.Redis;

/// <summary>Patches a document as HTTP does, at several nodes at once. Each answer must be true, and one revision has one winner.</summary>
internal sealed class DocumentPatches(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <summary>The counter of the patches whose outcome was checked.</summary>
    public const string Checked = "checked patches";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        string key = redis.NewKey();
        var write = new DocumentWrite(Encoding.ASCII.GetBytes(key), IsMerge: false) { Text = "{}"u8.ToArray() };
        Dictionary<string, WriteAnswer?> ended = []; // null for a refusal; a write with an unknown outcome is missing
        Start("", write, ended);
        await redis.DelayAsync(Pause).ConfigureAwait(false);
        if (!ended.Remove("", out WriteAnswer? made) || made is not { Revision: > 0 and var revision }) return;
        foreach (string name in (string[])["if1", "if2", "if3", "any1", "any2"])
        {
            Condition? condition = name[0] == 'i' ? new Condition { AnyOf = new[] { revision } } : null;
            Start(name, write with { IsMerge = true, Text = Encoding.ASCII.GetBytes($"{{\"{name}\":1}}"), Condition = condition }, ended);
        }

        await redis.DelayAsync(Pause).ConfigureAwait(false);
        KeyValuePair<string, WriteAnswer?>[] before = [.. ended];
        RedisReply read = (await connection.SendAsync($"JSON.OBJKEYS {key}").ConfigureAwait(false))[0];
        if (!read.IsExecuted) return;
        string[] names = [.. read.Items().Select(static item => item.Text)];
        if (names.Skip(1).Any(static name => name[0] == 'i')) redis.World.Fail(new("a patch has passed an old If-Match", $"{key}: {read}"));
        foreach ((string name, WriteAnswer? answer) in before)
        {
            bool isApplied = answer is { Status: ApplyStatus.Done };
            if (isApplied != names.Contains(name)) redis.World.Fail(new("a patch has got a wrong answer", $"{name} of {key}: {read}"));
            if (answer is { Status: ApplyStatus.Done, Revision: > 0 } && before.Count(other => other.Value == answer) > 1)
                redis.World.Fail(new("two patches have got the same revision", $"{name} of {key}"));
            redis.Count(Checked);
        }
    }

    /// <summary>Nobody awaits the write, because its node may die.</summary>
    private void Start(string name, DocumentWrite write, Dictionary<string, WriteAnswer?> ended)
    {
        if (random.Pick(redis.World.Machines).Run is not { Parts: { Shard: { } shard } parts } node) return;
        node.Run(() => redis.Launch(async () =>
        {
            var writes = new DocumentWrites(parts.Settings, parts.Router, parts.Settings.Memory, parts.Commands);
            (WriteAnswer answer, Declined? why) = await writes.RunAsync(Grant.Forwarded, shard, write).ConfigureAwait(false);
            if (why is not { IsUnknown: true }) ended[name] = why is null ? answer : null;
            if (why?.Problem is { Status: < 429 or 500 }) redis.World.Fail(new("a valid write of a document has failed", why.Detail));
        }));
    }
}
