using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Simulation.Nodes;
using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>Each client changes documents of its own, and searches them at any node. It must find what plain reads find (P6).</summary>
/// <remarks>Each scope uses the same names of indexes, the same prefixes and the same tags. So a leak changes a result (P13).</remarks>
/// <param name="redis">The clients of the world.</param>
/// <param name="random">The random source.</param>
internal sealed class Searches(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int KeysOfClient = 6;
    private const int SearchesInARow = 6;
    private const int ReadsOfPage = 3;

    /// <summary>Faults leave indexes behind, and the catalog must fit into an entry of the simulated log.</summary>
    private const int MaxOwnIndexes = 8;

    /// <summary>A leader keeps its log for a silent member for ten seconds.</summary>
    private static readonly TimeSpan LongCut = TimeSpan.FromSeconds(15);

    /// <summary>A node that has just started needs this long to hear of the nodes of other shards, and so of their cursors.</summary>
    private static readonly TimeSpan GossipTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<int, Documents> ofClients = [];
    private readonly HashSet<string> created = [];
    private int owners;
    private int ownIndexes;
    private (Machine? Machine, TimeSpan Until) cut;

    /// <summary>True in the plot <see cref="RedisPlot.LongCuts"/>.</summary>
    public bool HasLongCuts { get; init; }

    /// <summary>The application of the clients; null for the ordinary users.</summary>
    public SearchingApplication? Application { get; init; }

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (Application is not null && !await Application.TryLogInAsync(connection).ConfigureAwait(false)) return;
        if (HasLongCuts && created.Count == 2 && cut.Machine is null && !connection.Machine.IsLeader) CutOff(connection.Machine);
        if (connection.Machine == cut.Machine && redis.Now < cut.Until) return;
        if (redis.Now < cut.Until) await connection.SendAsync($"SET filler {redis.NewValue()}").ConfigureAwait(false); // fills segments
        if (!ofClients.TryGetValue(connection.Client, out Documents? own)) ofClients[connection.Client] = own = NewDocuments();
        if (!created.Contains(own.Type) && !await TryCreateAsync(connection, own.Type, "doc:", own).ConfigureAwait(false)) return;
        string[] writes = [.. own.Keys.Where(_ => random.Chance(0.3)).Select(key => WriteTo(key, own))];
        RedisReply[] written = writes.Length == 0 ? [] : await connection.SendAsync(writes).ConfigureAwait(false);
        bool mayStillChange = Array.Exists(written, static reply => reply.IsUnknown);
        if (!mayStillChange) await CompareAsync(connection, own.Type, own).ConfigureAwait(false);
        bool endsThem = !mayStillChange && ownIndexes < MaxOwnIndexes && random.Chance(0.05);
        if (endsThem) await UseOwnIndexAsync(connection, own).ConfigureAwait(false);
        if (mayStillChange || endsThem) ofClients.Remove(connection.Client);
    }

    /// <inheritdoc/>
    /// <remarks>Without any further search, each shard that may have keys must get the indexes, and no other may keep them.</remarks>
    public Task<bool> TryFinishAsync(RedisSocket connection)
    {
        if ((Application is null ? Scope.Ordinary : Application.Scope) is not { } scope) return Task.FromResult(true);
        IEnumerable<KeyValueStore> stores = redis.World.Shards.Select(static shard => shard.Leader?.Run?.Store).OfType<KeyValueStore>();
        return Task.FromResult(scope.Slot is { } slot
            ? stores.All(store => store.IsServed(slot) || !HasIndexes(store))
            : stores.Where(static store => store.ServedSlots().Count > 0).Select(HasIndexes).Distinct().Count() <= 1);

        bool HasIndexes(KeyValueStore store) => store.Indexes!.BuiltBytesOf(scope) > 0;
    }

    private static bool IsAnswered(RedisReply reply) => reply.IsExecuted
        && !reply.Wire.Contains(MissingCommands.JsonIsOff, StringComparison.Ordinal)
        && !reply.Wire.Contains(StoredCatalog.NeedsUpgrade.Text, StringComparison.Ordinal);

    /// <summary>Returns the keys that have a number, by plain reads; null if one was refused.</summary>
    private static async Task<string?> ReadAsync(RedisSocket connection, Documents own)
    {
        string[] reads = [.. own.Keys.Select(key => own.IsJson ? $"JSON.GET {key} .n" : $"HGET {key} n")];
        RedisReply[] replies = await connection.SendAsync(reads).ConfigureAwait(false);
        return !Array.TrueForAll(replies, IsAnswered) ? null : Describe(own.Keys.Zip(replies)
            .Where(static read => read.Second is { IsError: false, IsNull: false, Number: >= 3 })
            .Select(static read => $"{read.First}={read.Second.Text}"));
    }

    private static string Describe(IEnumerable<string> found, long? count = null) =>
        $"{count ?? found.Count()}: {string.Join(' ', found.Order(StringComparer.Ordinal))}";

    private void CutOff(Machine machine)
    {
        World world = redis.World;
        cut = (machine, redis.Now + LongCut);
        world.Network.Lines.Split([machine.RaftAddress], [.. world.Machines.Select(static one => one.RaftAddress)]);
        world.Scheduler.After(LongCut, world.Network.Lines.Heal);
    }

    private async Task<RedisSocket> AnyNodeAsync(RedisSocket connection)
    {
        if (redis.Connect(connection.Client) is not { Node.Host.Shard.Status.IsLeaderHeard: true } any) return connection;
        return Application is null || await Application.TryLogInAsync(any).ConfigureAwait(false) ? any : connection;
    }

    private Documents NewDocuments()
    {
        string owner = $"o{++owners}";
        return new(owner, random.Chance(0.5), [.. Enumerable.Range(0, KeysOfClient).Select(_ => $"doc:{owner}:{redis.NewKey()}")]);
    }

    private string WriteTo(string key, Documents own) => (random.Next(16), own.IsJson) switch
    {
        (0 or 1, _) => $"DEL {key}",
        (2, _) => $"SET {key} text PX 300",
        (3, _) => $"PEXPIRE {key} {random.Next(1, 40)}",
        (4, false) => $"HPEXPIRE {key} {random.Next(1, 40)} FIELDS 1 n",
        (4, true) => $"JSON.NUMINCRBY {key} $.n 1",
        (5, false) when !HasLongCuts => $"FT.ADD {own.Type} {key} 1 REPLACE FIELDS owner {own.Owner} n {random.Next(10)}",
        (6, _) when !HasLongCuts => $"FT.DEL {own.Type} {key}",
        (_, false) => $"HSET {key} owner {own.Owner} n {random.Next(10)}",
        (_, true) => $$"""JSON.SET {{key}} $ {"owner":"{{own.Owner}}","n":{{random.Next(10)}}}""",
    };

    private async Task<bool> TryCreateAsync(RedisSocket connection, string index, string prefix, Documents own)
    {
        string schema = own.IsJson ? "$.owner AS owner TAG $.n AS n NUMERIC" : "owner TAG n NUMERIC";
        string command = $"FT.CREATE {index} ON {own.Type} PREFIX 1 {prefix} SCHEMA {schema}";
        RedisReply reply = (await connection.SendAsync(command).ConfigureAwait(false))[0];
        if (!IsAnswered(reply)) return false;
        if (reply.IsError && !reply.Wire.Contains("already exists", StringComparison.Ordinal)) Fail("an index was refused", $"{reply}");
        created.Add(index);
        return true;
    }

    /// <summary>Only expiry changes the documents meanwhile. So if the reads before and after agree, each search must agree.</summary>
    private async Task CompareAsync(RedisSocket connection, string index, Documents own)
    {
        if (await ReadAsync(connection, own).ConfigureAwait(false) is not { } before) return;
        List<string> results = [];
        for (int i = 0; i < SearchesInARow; i++)
        {
            if (await SearchAsync(connection, index, own).ConfigureAwait(false) is not { } reply) break;
            RedisReply[] items = reply.Items();
            results.Add(Describe(items[1..].Chunk(2).Select(static hit => $"{hit[0].Text}={hit[1].Items()[1].Text}"), items[0].Number));
        }

        if (await ReadCursorAsync(connection, index, own).ConfigureAwait(false) is { } paged) results.Add(paged);
        if (results.Count == 0 || await ReadAsync(connection, own).ConfigureAwait(false) != before) return;
        redis.Count(Application?.Scope switch
        {
            null => RedisCounts.Searches,
            { Slot: null } => RedisCounts.SearchesOfSpreadApplications,
            _ => RedisCounts.SearchesInOneSlot,
        });
        if (results.Find(found => found != before) is { } wrong) Fail("a search differs from plain reads", $"{wrong}, and not {before}");
    }

    private async Task<RedisReply?> SearchAsync(RedisSocket connection, string index, Documents own)
    {
        string command = $"FT.SEARCH {index} @owner:{{{own.Owner}}} FILTER n 3 +inf RETURN 1 n";
        RedisSocket asked = await AnyNodeAsync(connection).ConfigureAwait(false);
        RedisReply reply = (await asked.SendAsync(command).ConfigureAwait(false))[0];
        if (asked.Node.Host.Shard?.Counters.SnapshotsInstalled > 0) redis.Count(RedisCounts.SearchesAfterSnapshots);
        return IsAnswered(reply) ? reply : null;
    }

    /// <summary>Reads each row at any node. Returns all rows, or null if the query was refused or a fault has ended the cursor.</summary>
    /// <remarks>A read that has failed is repeated, as a client would. The cursor must then skip no row, and give none twice.</remarks>
    private async Task<string?> ReadCursorAsync(RedisSocket connection, string index, Documents own)
    {
        string command = $"FT.AGGREGATE {index} @owner:{{{own.Owner}}} LOAD 2 @__key @n FILTER exists(@n)&&@n>=3 "
            + "APPLY format('%s=%s',@__key,@n) AS row WITHCURSOR COUNT 1 MAXIDLE 2000";

        // These documents are too small to exceed a limit, so the client itself asks for a cursor of keys.
        bool keepsKeys = own.Owner[^1] % 2 == 0;
        if (keepsKeys) command += " _KEYS";
        TimeSpan began = redis.Now;
        RedisReply reply = (await connection.SendAsync(command).ConfigureAwait(false))[0];
        if (reply.IsError && IsAnswered(reply)) Fail("a query with a cursor has failed", $"{reply}");
        List<string> rows = [];
        while (reply is { IsError: false })
        {
            RedisReply[] page = reply.Items();
            rows.AddRange(page[0].Items().Skip(1).Select(static row => row.Items()[^1].Text));
            if (page[1].Number == 0) return Describe(rows);
            for (int tries = 0; tries < ReadsOfPage; tries++)
            {
                RedisSocket asked = await AnyNodeAsync(connection).ConfigureAwait(false);
                if (asked.Session.User != connection.Session.User) asked = connection; // only its own user finds a cursor
                reply = (await asked.SendAsync($"FT.CURSOR READ {index} {page[1].Number}").ConfigureAwait(false))[0];
                if (!reply.IsError && asked.Machine != connection.Machine) redis.Count(RedisCounts.Cursors);
                if (!reply.IsError) break;
                if (reply.IsUnknown) return null; // the page may be lost on the client's own connection
                if (keepsKeys && !IsAnswered(reply)) return null; // a page is a search, which may be refused

                // A fault can cut off or end the cursor's node, lose a page or its confirmation, or let the cursor expire.
                bool isOfFault = !IsAnswered(reply) || reply.Wire.StartsWith("-Cursor not found", StringComparison.Ordinal);
                bool isCalm = began - GossipTime >= redis.World.CalmSince && !(asked.Machine.RestartedAt > began - GossipTime);
                if (!isOfFault || isCalm) Fail("a cursor has failed without a fault", $"{reply}");
            }
        }

        return null;
    }

    /// <summary>Each node must know a new index at once, with all its documents. After its drop, none may know it.</summary>
    private async Task UseOwnIndexAsync(RedisSocket connection, Documents own)
    {
        ownIndexes++;
        if (!await TryCreateAsync(connection, own.Owner, $"doc:{own.Owner}:", own).ConfigureAwait(false)) return;
        await CompareAsync(connection, own.Owner, own).ConfigureAwait(false);
        if (!IsAnswered((await connection.SendAsync($"FT.DROPINDEX {own.Owner} DD").ConfigureAwait(false))[0])) return;
        ownIndexes--;
        redis.Count(RedisCounts.DroppedIndexes);
        if (await SearchAsync(connection, own.Owner, own).ConfigureAwait(false) is { IsError: false } found)
            Fail("a dropped index answers", $"{own.Owner}: {found}");
        if (await ReadAsync(connection, own).ConfigureAwait(false) is { } left && left != Describe([]))
            Fail("documents outlive their index", left);
    }

    private void Fail(string rule, string detail) => redis.World.Fail(new(rule, detail));

    /// <summary>The documents of one client. All have its name as a tag.</summary>
    private sealed record Documents(string Owner, bool IsJson, string[] Keys)
    {
        /// <summary>The type, which is also the name of the index that all clients share.</summary>
        public string Type => IsJson ? "JSON" : "HASH";
    }
}
