using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.StandIn;

/// <summary>The settings and the dump mean to <c>gache redis-server</c> what they mean to Redis.</summary>
public sealed class RedisMeaningTests : IAsyncDisposable
{
    private readonly FolderServer server = new();

    public ValueTask DisposeAsync() => server.DisposeAsync();

    [Fact]
    public async Task Dumps_under_load_are_of_one_moment_and_the_last_has_each_acknowledged_write()
    {
        const string Library = "#!lua name=l\nredis.register_function('f', function() return 7 end)";
        await server.StartAsync(isGache: true, "--maxmemory", "32mb");
        await server.Client.AskAsync("FUNCTION", "LOAD", Library);
        await server.ExpectAsync("SET lease 1 EX 5000", "OK");
        await FillAsync(100);
        using RespClient writer = await server.ConnectAsync();
        long acknowledged = 0;
        Task writing = Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            // Each call replaces more than a save can keep, so some saves must start again.
            const string Script = "for i = 0, 99 do redis.call('SET', 'k' .. i, ARGV[1] .. ARGV[2]) end return redis.call('INCR', 'n')";
            while (true) acknowledged = NumberOf(await writer.AskAsync("EVAL", Script, "0", $"{acknowledged + 1}", new(' ', 50_000)));
        });
        await Wait.UntilAsync("the writer runs", () => acknowledged > 0 || writing.IsCompleted);
        await server.ExpectAsync("SAVE", "OK");
        File.Copy(server.Folder["dump.rdb"], server.Folder["nightly.rdb"]);
        await server.StopAsync("SHUTDOWN");
        await writing;

        foreach ((string name, long least) in new[] { ("nightly.rdb", 1), ("dump.rdb", acknowledged) })
        {
            const string Check = "local n = redis.call('GET', 'n') + 0 "
                + "for i = 0, 99 do assert(redis.call('GET', 'k' .. i) + 0 == n) end return n";
            await server.StartAsync(isGache: false, "--dbfilename", name);
            Assert.InRange(NumberOf(await server.Client.AskAsync("EVAL", Check, "0")), least, acknowledged + 1);
            Assert.InRange(NumberOf(await server.Client.AskLineAsync("TTL lease")), 4_500, 5_000);
            await server.ExpectAsync("FCALL f 0", ":7");
        }
    }

    [Fact]
    public async Task A_failed_save_is_an_error_and_a_save_point_writes_all_that_a_key_has()
    {
        await server.StartAsync(isGache: true, "--save", "");
        await server.ExpectAsync("WAITAOF 1 0 0", "appendonly is disabled");
        await server.ExpectAsync("HSETEX h FIELDS 1 f v PXAT 9000000000000", ":1");
        await server.ExpectAsync("SET lease 1 EX 5000", "OK");
        await server.ExpectAsync("CONFIG GET dbfilename", "dump.rdb");
        await server.Client.AskAsync("CONFIG", "SET", "save", "0 2");
        await server.WaitForInfoAsync("rdb_changes_since_last_save:0");

        server.Variables["TMPDIR"] = Directory.CreateDirectory(server.Folder[new string('x', 110)]).FullName;
        await server.StopAsync("SHUTDOWN NOSAVE");
        await server.StartAsync(isGache: true);
        await server.ExpectAsync("HPEXPIRETIME h FIELDS 1 f", "9000000000000");
        Assert.InRange(NumberOf(await server.Client.AskLineAsync("TTL lease")), 4_500, 5_001);
        File.Delete(server.Folder["dump.rdb"]);
        Directory.CreateDirectory(server.Folder["dump.rdb"]);
        await server.ExpectAsync("SAVE", "-ERR the save has failed");
        await server.ExpectAsync("INFO persistence", "rdb_last_bgsave_status:err");
        await server.ExpectAsync("SHUTDOWN", "-ERR Errors trying to SHUTDOWN");
        await server.ExpectAsync("SET a 1", "OK");
        server.Process.Send(UnixSignal.Terminate);
        Assert.Equal(74, await server.Process.ExitAsync(Wait.Deadline));
    }

    [Fact]
    public async Task A_policy_evicts_only_under_a_limit_and_the_file_wins_at_a_start()
    {
        server.Variables["DOTNET_GCHeapHardLimit"] = "6000000"; // a node of 128 MiB
        await server.StartAsync(isGache: true, "--maxmemory-policy", "allkeys-lfu");
        await server.ExpectAsync("CONFIG SET maxmemory 16mb timeout 77", "OK");
        Assert.Equal(400, await FillAsync(400));

        await server.StartAsync(isGache: true, "--maxmemory-policy", "allkeys-lfu");
        Assert.DoesNotContain("77", await server.Client.AskLineAsync("CONFIG GET timeout"), StringComparison.Ordinal);
        int taken = await FillAsync(900);
        Assert.InRange(taken, 400, 899);
        await server.ExpectAsync("DBSIZE", $":{taken}");
    }

    [Fact]
    public async Task A_dump_above_maxmemory_is_loaded_and_renamed_commands_have_only_their_new_names()
    {
        await server.StartAsync(isGache: false);
        await FillAsync(400);
        await server.StopAsync();

        await server.StartAsync(isGache: true, "--maxmemory", "16mb", "--rename-command DEL ''", "--rename-command", "dbsize", "Count-1");
        await server.ExpectAsync("del k1", "-ERR unknown command 'del'");
        await server.ExpectAsync("EVAL return(redis.call('DEL','k1')) 0", "Unknown Redis command");
        await server.ExpectAsync("DBSIZE", "-ERR unknown command 'DBSIZE'");
        await server.ExpectAsync("COUNT-1", ":400");
        await server.ExpectAsync("EVAL return(redis.call('count-1')) 0", ":400");
    }

    [Fact]
    public async Task A_copy_of_a_live_folder_runs_beside_its_original_with_its_users_and_its_TTLs()
    {
        await server.StartAsync(isGache: true, "--appendonly", "yes");
        await Wait.UntilAsync("the log warns", () => server.Process.Log.Contains("cannot use them as a backup"));
        await server.ExpectAsync("ACL SETUSER shop on >secret ~* +@all", "OK");
        await server.ExpectAsync("SAVE", "OK");
        await server.ExpectAsync("SET order paid EX 1000", "OK");
        await using var copy = new FolderServer();
        await using (var cp = new ChildProcess("cp", "cp", ["-a", ".", copy.Folder.Path], server.Folder.Path))
            Assert.Equal(0, await cp.ExitAsync(Wait.Deadline));

        await Wait.UntilAsync("time has passed", async () => NumberOf(await server.Client.AskLineAsync("TTL order")) < 998);
        await copy.StartAsync(isGache: true, "--appendonly", "yes");

        await copy.ExpectAsync("AUTH shop secret", "OK");
        Assert.InRange(NumberOf(await copy.Client.AskLineAsync("TTL order")), 1, 998);
    }

    private static long NumberOf(string reply) => long.Parse(reply.TrimStart(':'), CultureInfo.InvariantCulture);

    /// <summary>Writes keys of 50 kB until one is refused, and returns their number.</summary>
    private async Task<int> FillAsync(int most)
    {
        int count = 0;
        while (count < most && await server.Client.AskAsync("SET", $"k{count}", new('x', 50_000)) == "OK") count++;
        return count;
    }
}
