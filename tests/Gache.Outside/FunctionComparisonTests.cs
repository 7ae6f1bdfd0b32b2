using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Compares libraries of functions with those of a real <c>redis-server</c>.</summary>
public sealed class FunctionComparisonTests
{
    [Fact]
    public async Task Each_server_restores_the_dump_of_the_other_among_random_changes()
    {
        using var folder = new TestFolder();
        await using RealRedis redis = RealRedis.ForComparison(folder.Path);
        await using var node = new Node("node", folder["node"], null, "--request-timeout", "2m") { HasRaft = false };
        await node.StartReadyAsync();
        using RespClient theirs = await redis.ConnectAsync(), ours = await RespClient.OpenAsync(node.Port);
        var random = new Random(1);
        for (int round = 0; round < 30; round++)
        {
            (string ofTheirs, string ofOurs) = (await theirs.AskLineAsync("FUNCTION DUMP"), await ours.AskLineAsync("FUNCTION DUMP"));
            for (int i = 0; i < 12; i++)
            {
                string[] command = Next(random);
                Assert.Equal(await theirs.AskAsync(command), await ours.AskAsync(command));
            }

            // If several names collide, the two may report different ones.
            string policy = (round % 3) switch { 0 => "APPEND", 1 => "REPLACE", _ => "FLUSH" };
            string expected = await theirs.AskAsync("FUNCTION", "RESTORE", ofOurs[1..^1], policy);
            Assert.Matches("^OK$|already exists$", expected);
            Assert.Equal(expected.Split(' ')[^1], (await ours.AskAsync("FUNCTION", "RESTORE", ofTheirs[1..^1], policy)).Split(' ')[^1]);
        }
    }

    private static string[] Next(Random random)
    {
        (string library, string function) = ($"lib{random.Next(3)}", $"f{random.Next(4)}");
        string flags = random.Next(2) == 0 ? "'allow-oom', 'no-writes'" : "";
        string text = $"#!lua name={library}\nredis.register_function{{function_name='{function}', flags={{{flags}}}, "
            + $"callback=function(keys, args) return {{keys, args, '{new string('x', random.Next(200))}'}} end}}";
        return random.Next(8) switch
        {
            0 => ["FUNCTION", "LOAD", text],
            1 => ["FUNCTION", "LOAD", "REPLACE", text],
            2 => ["FUNCTION", "DELETE", library],
            3 => ["FUNCTION", "LIST", "WITHCODE", "LIBRARYNAME", library],
            4 => ["FUNCTION", "STATS"],
            _ => [random.Next(2) == 0 ? "FCALL" : "FCALL_RO", function, $"{random.Next(3)}", "k"],
        };
    }
}
