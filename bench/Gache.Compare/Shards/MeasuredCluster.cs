using System.Diagnostics;
using Gache.Compare.Loads;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Shards;

/// <summary>A cluster for clients in cluster mode. Each shard has three servers, and the first shard begins with all slots.</summary>
internal abstract class MeasuredCluster(Workbench bench) : IDisposable
{
    protected const int ShardSize = 3;

    /// <summary>The servers of all shards.</summary>
    public List<MeasuredServer> Processes { get; } = [];

    /// <summary>The address of each shard's leader or primary, when the shard was added.</summary>
    public List<string> Leaders { get; } = [];

    protected Workbench Bench => bench;

    /// <summary>Starts a shard, and waits until its servers are ready and all know of it.</summary>
    public abstract Task AddShardAsync(CancellationToken stop);

    /// <summary>Adds two shards, and spreads the slots over all three. Returns the seconds that the command for that took.</summary>
    public async Task<double> GrowAsync(CancellationToken stop)
    {
        await AddShardAsync(stop).ConfigureAwait(false);
        await AddShardAsync(stop).ConfigureAwait(false);
        string[] command = RebalanceCommand();
        long began = Stopwatch.GetTimestamp();
        await LoadProgram.RunAsync(command[0], command[1..], stop).ConfigureAwait(false);
        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    public void Dispose()
    {
        foreach (MeasuredServer process in Processes) bench.Remove(process);
    }

    /// <summary>Sends one command on a connection of its own.</summary>
    public static async Task<string> AskAsync(string address, string[] command, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        return await connection.AskAsync(command, stop).ConfigureAwait(false);
    }

    /// <summary>Returns the program and the arguments that spread the slots evenly, and wait for that.</summary>
    protected abstract string[] RebalanceCommand();
}
