namespace Gache.Outside.StandIn;

/// <summary>In place of redis-server, gache has JSON only if that Redis had it.</summary>
public sealed class JsonModuleTests
{
    [Fact]
    public async Task JSON_needs_a_loadmodule_line_or_a_document_in_the_dump()
    {
        await using var server = new FolderServer();
        Assert.False(await server.TryStartAsync(isGache: true, "--loadmodule", "redisbloom.so"));
        await RunAsync(["--save", ""], "JSON.GET", "unknown command");
        await RunAsync([], "JSON.GET", "unknown command"); // from a dump without documents
        await RunAsync(["--loadmodule", "/opt/redis-stack/lib/rejson.so"], "JSON.SET d $ [7]", "OK");
        await RunAsync([], "JSON.GET d", "[7]"); // from the log
        await RunAsync(["--save", ""], "JSON.GET d", "[7]"); // from the dump

        async Task RunAsync(string[] settings, string command, string reply)
        {
            await server.StartAsync(isGache: true, settings);
            await server.ExpectAsync(command, reply);
            await server.ExpectAsync("SET plain 1", "OK");
            await server.StopAsync("SHUTDOWN SAVE");
        }
    }
}
