using System.CommandLine;
using Gache.Archive;
using Gache.Cli.Archives;
using Gache.Cli.Backups;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Replication.Paging;
using Gache.Server.Hosting;
using Gache.Store.Settings;

namespace Gache.Cli.Past;

/// <summary>The options by which <c>backup</c>, <c>restore</c> and <c>import</c> take the data of an earlier moment.</summary>
internal sealed class PastOptions(TimeProvider clock)
{
    private readonly Option<string?> asOf = new("--as-of")
    {
        HelpName = "TIME",
        Description = "Uses the data of an earlier point in time: a time (14:02, 2027-01-31T14:02Z), an age (10m), or a log position",
    };

    private readonly Option<string[]> folders = new("--raft-dir", "--data-dir")
    {
        HelpName = "DIR",
        Description = "With --as-of: reads the data directory of a stopped node. Repeat the option for each shard",
    };

    /// <summary>The option for the moment, for a command that reads only archives.</summary>
    public Option AsOf => asOf;

    /// <summary>Reads <see cref="TypedMoment.Application"/>; null for a command that takes the keys of all applications.</summary>
    public Func<ParseResult, string>? ApplicationOf { get; init; }

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        command.Options.Add(asOf);
        command.Options.Add(folders);
    }

    /// <summary>Returns true if any of the options was given.</summary>
    public bool AreGiven(ParseResult parse) => parse.GetValue(asOf) is not null || parse.GetValue(folders) is [_, ..];

    /// <summary>Writes a backup of the moment, and returns its number of keys.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="cluster">The cluster. It gives the shards that have no folder on the command line.</param>
    /// <param name="tell">Shows a line.</param>
    /// <param name="showProgress">Gets the progress, very often.</param>
    /// <param name="scratch">The place for large values.</param>
    /// <param name="write">Takes the next bytes, and the size of the largest store in the cluster.</param>
    /// <param name="stop">Stops it.</param>
    /// <exception cref="BackupFailedException">The options are not valid, or the moment cannot be had.</exception>
    public async Task<long> WriteAsync(
        ParseResult parse, ClusterTarget cluster, Action<string> tell, Action<string> showProgress, ScratchSpace scratch,
        Func<ReadOnlyMemory<byte>, long, ValueTask> write, CancellationToken stop)
    {
        var run = new PastRun(ReadMoment(parse), clock, tell, showProgress) { Scratch = scratch };
        IReadOnlyList<IPastShard> stopped = FolderPast.FindAll(parse.GetValue(folders) ?? []);
        using ClusterClient node = await ClusterClient.OpenAsync(cluster).WaitAsync(stop).ConfigureAwait(false);
        using var sources = new BackupSources(node.At, cluster.Login);
        IPastShard[] all = [.. stopped, .. await LivePast.FindAllAsync(sources, stop).ConfigureAwait(false)];
        if (all is []) throw new BackupFailedException(ServerExitCode.AddressUnavailable, sources.Trouble);
        IPastShard[] shards = [.. all.Where(shard => shard.Cluster == all[0].Cluster).DistinctBy(static shard => shard.Id)];
        return await run.WriteAsync(shards, bytes => write(bytes, sources.LargestStoreBytes), stop).ConfigureAwait(false);
    }

    /// <summary>Opens a backup, or makes one of an archive's moment. Only an archive has the settings that no restore applies.</summary>
    /// <exception cref="BackupFailedException">The options are not valid, or the moment cannot be had.</exception>
    public async Task<(Stream Backup, ClusterSettings Settings)> OpenAsync(
        ParseResult parse, string address, Action<string> tell, Action<string> showProgress, CancellationToken stop)
    {
        if (parse.GetValue(folders) is [_, ..])
            throw new BackupFailedException(ServerExitCode.Usage, "--raft-dir cannot be used with an archive");
        TypedMoment? moment = AreGiven(parse) ? ReadMoment(parse) : null;
        if (await NamedArchive.FindAsync(address, tell, stop).ConfigureAwait(false) is { } archive)
            return await archive.ReplayAsync(moment, clock, tell, showProgress, stop).ConfigureAwait(false);
        if (moment is not null)
            throw new BackupFailedException(ServerExitCode.Usage, $"--as-of needs an archive, but there is no archive at {address}");
        return (await BackupCommand.OpenAsync(address, tell, stop).ConfigureAwait(false), ClusterSettings.None);
    }

    private TypedMoment ReadMoment(ParseResult parse)
    {
        string text = parse.GetValue(asOf) ?? throw new BackupFailedException(ServerExitCode.Usage, "--raft-dir needs --as-of");
        try
        {
            return TypedMoment.Parse(text, clock) with { Application = ApplicationOf?.Invoke(parse) };
        }
        catch (FormatException wrong)
        {
            throw new BackupFailedException(ServerExitCode.Usage, $"--as-of {text} is not valid: {wrong.Message}");
        }
    }
}
