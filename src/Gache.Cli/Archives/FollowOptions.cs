using System.CommandLine;
using Gache.Cli.Backups;
using Gache.Cli.CommandLine;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives;

/// <summary>The options by which <c>backup</c> keeps an archive.</summary>
internal sealed class FollowOptions
{
    private static readonly TimeSpan DefaultKeep = TimeSpan.FromDays(7);

    private readonly Option<bool> follow = new("--follow")
    {
        Description = "Keeps an archive of every moment in FILE, a folder or s3://BUCKET/PATH, until it is stopped",
    };

    private readonly Option<TimeSpan?> keep = TimeOption.Create(
        "--keep", "with --follow: how far back the archive reaches [7d]", TimeSpan.FromSeconds(1), TimeSpan.FromDays(3650));

    private readonly Option<bool> unfollow = new("--unfollow") { Description = "Tells the cluster to expect no archive any more" };

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        command.Options.Add(follow);
        command.Options.Add(keep);
        command.Options.Add(unfollow);
    }

    /// <summary>Returns true if the command is about an archive.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="file">Its argument.</param>
    /// <param name="hasOtherMode">True if it has <c>--verify</c> or <c>--as-of</c>.</param>
    /// <exception cref="BackupFailedException">The options do not go together.</exception>
    public bool AreGiven(ParseResult parse, string? file, bool hasOtherMode)
    {
        (bool follows, bool ends) = (parse.GetValue(follow), parse.GetValue(unfollow));
        string? fault = !follows && parse.GetValue(keep) is not null ? "--keep needs --follow"
            : ends && (follows || hasOtherMode || file is not null) ? "--unfollow takes no FILE, and only the options that find the cluster"
            : follows && hasOtherMode ? "--follow runs by itself, without --verify or --as-of"
            : !ends && file is null ? "FILE is missing, as in gache backup nightly.gache, or gache backup --follow s3://BUCKET/PATH"
            : null;
        return fault is null ? follows || ends : throw new BackupFailedException(ServerExitCode.Usage, fault);
    }

    /// <summary>Follows the cluster into the archive at an address. Without one it ends the cluster's wait for an archive.</summary>
    public Task<int> RunAsync(ParseResult parse, string? address, ClusterTarget cluster, TextWriter errors, CancellationToken stop)
    {
        if (address is null) return FollowRun.UnfollowAsync(cluster, errors, stop);
        var run = new FollowRun(NamedArchive.StoreAt(address), cluster, parse.GetValue(keep) ?? DefaultKeep, TimeProvider.System, errors);
        return run.RunAsync(stop);
    }
}
