// Does the same as writer.py in Gache.Outside. Two projects compile it, each with another major version of the client.
using Gache.StackExchangeRedis;
using StackExchange.Redis;

if (args is [var set])
{
    await SetWriter.RunAsync(set);
    return;
}

string kind = args[0]; // a name for its keys; the rest is host:port of each node
await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync($"{string.Join(',', args[1..])},abortConnect=false");
IDatabase keys = redis.GetDatabase();
int written = 0, added = 0, unknown = 0;
while (true)
{
    if (!await IsDoneAsync(keys.StringSetAsync($"{kind}:{written}", written))) continue;
    written++;
    if (await IsDoneAsync(keys.StringIncrementAsync(kind))) added++;
    else unknown++;
    Console.WriteLine($"{written} {added} {unknown}");
}

static async Task<bool> IsDoneAsync(Task command)
{
    try
    {
        await command;
        return true;
    }
    catch (Exception failed) when (failed is RedisException or TimeoutException)
    {
        Console.Error.WriteLine(failed.Message);
        await Task.Delay(50);
        return false;
    }
}
