using Gache.Commands;
using Gache.Redis;

namespace Gache.Simulation.Redis;

/// <summary>
/// Sends the commands about connection, node and cluster in turn, with "1" for each argument. It takes them from the table, so a new one
/// needs no sample. Each must get one reply and end, also at a node that starts or has no leader.
/// </summary>
internal sealed class NodeCommands(RedisWorld redis) : IRedisWorkload
{
    private const int CommandsOfAction = 4;

    private readonly HashSet<RedisProcess> busy = [];
    private int next;

    /// <summary>The commands and subcommands, apart from those that block, log in, mute replies or affect other clients.</summary>
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        .. RedisCommands.All.Where(static row => row.Group is CommandGroup.Connection or CommandGroup.Cluster && !row.IsOnKeys)
            .SelectMany(static row => Subcommands.Of(row) is [_, ..] subcommands ? subcommands : [row])
            .Where(static row => row is { Blocks: null, LoginOf: null, Name: not "CLIENT|REPLY" } && !row.Has(CommandTraits.Admin)),
    ];

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        for (int i = 0; i < CommandsOfAction; i++)
        {
            // A command may change or end its connection, so each has its own. A node gets one at a time: two CLUSTER commands would
            // wait for the same task, and the runtime would continue the second on the thread pool.
            if (redis.Connect(connection.Client, isAdmin: true) is not { } own || !busy.Add(own.Node)) continue;
            RedisCommand row = All[next++ % All.Count];
            string[] names = row.Name.Split('|');
            await own.SendAsync(string.Join(' ', [.. names, .. Enumerable.Repeat("1", Math.Abs(row.Arity) - names.Length)]))
                .ConfigureAwait(false);
            busy.Remove(own.Node);
            redis.Count(row.Name);
        }
    }
}
