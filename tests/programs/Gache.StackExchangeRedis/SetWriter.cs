using System.Globalization;
using StackExchange.Redis;

namespace Gache.StackExchangeRedis;

/// <summary>Does the same as Sentinel/writer.py in Gache.Outside.</summary>
internal static class SetWriter
{
    /// <summary>Adds numbers to a set until the file <c>finish</c> is there.</summary>
    public static async Task RunAsync(string key)
    {
        ThreadPool.SetMinThreads(32, 32); // the library blocks threads of the pool while it changes the master
        string addresses = Environment.GetEnvironmentVariable("ADDRESSES")!;
        int pauseMilliseconds = int.Parse(Environment.GetEnvironmentVariable("PAUSE_MS")!, CultureInfo.InvariantCulture);
        string timeout = $"{Environment.GetEnvironmentVariable("TIMEOUT")}000";
        string sentinel = addresses.Contains(',') ? $",serviceName=queues,connectTimeout={timeout},syncTimeout={timeout}" : "";
        await using var journal = new StreamWriter("journal", append: true) { AutoFlush = true };
        await using ConnectionMultiplexer redis =
            await ConnectAsync($"{addresses},password={Environment.GetEnvironmentVariable("PASSWORD")}{sentinel}");
        for (int number = 0; !File.Exists("finish"); number++)
        {
            try
            {
                Note("sent", number);
                await redis.GetDatabase().SetAddAsync(key, number);
                Note("acknowledged", number);
                Note("done", number);
            }
            catch (Exception failed) when (failed is not OutOfMemoryException) // a change of the master also cancels and disposes
            {
                Console.WriteLine($"write {number}: {failed.Message}");
            }

            await Task.Delay(pauseMilliseconds);
        }

        Note("finished", 0);

        void Note(string what, int number) => journal.WriteLine($"{what} {number} {DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}");
    }

    /// <summary>Tries until it is connected, because a busy machine needs more than the timeout to load the library.</summary>
    private static async Task<ConnectionMultiplexer> ConnectAsync(string configuration)
    {
        for (; ; await Task.Delay(100))
        {
            try
            {
                return await ConnectionMultiplexer.ConnectAsync(configuration);
            }
            catch (Exception failed) when (failed is not OutOfMemoryException)
            {
                Console.WriteLine(failed.Message);
            }
        }
    }
}
