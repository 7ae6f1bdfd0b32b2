using System.CommandLine;
using Gache.Archive;
using Gache.Archive.Following;
using Gache.Cli.CommandLine;
using Gache.Primitives;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives;

/// <summary>The options by which <c>backup</c> keeps an archive.</summary>
internal sealed class FollowOptions
{
    /// <summary>A write waits at most this long for its upload. A shorter time would cost more requests.</summary>
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromSeconds(2);

    private readonly Option<bool> follow = new("--follow")
    {
        Description = "Continuous backup: copies every write to FILE (a directory or s3://BUCKET/PATH) until you stop the command",
    };

    private readonly Option<TimeSpan?> keep = TimeOption.Create(
        "--keep", "With --follow: how long the archive keeps its history, as in 30d [the archive's current retention, or 7d]",
        TimeSpan.FromSeconds(1), TimeSpan.FromDays(3650));

    private readonly Option<bool> shorten = new("--shorten")
    {
        Description = "With --keep: confirms that you want to shorten the retention. The older history is deleted",
    };

    private readonly Option<TimeSpan?> interval = TimeOption.Create(
        "--interval", "With --follow: the time between two uploads [2s]", TimeSpan.FromMilliseconds(500), TimeSpan.FromMinutes(1));

    private readonly Option<bool> unfollow = new("--unfollow")
    {
        Description = "Unregisters the archive in FILE, so that the cluster stops monitoring it. Without FILE, unregisters all archives",
    };

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        foreach (Option option in (Option[])[follow, keep, shorten, interval, unfollow]) command.Options.Add(option);
    }

    /// <summary>Returns true if the command is about an archive.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="file">Its argument.</param>
    /// <param name="hasOtherMode">True if it has <c>--verify</c>, <c>--list</c> or <c>--as-of</c>.</param>
    /// <exception cref="BackupFailedException">The options do not go together.</exception>
    public bool AreGiven(ParseResult parse, string? file, bool hasOtherMode)
    {
        (bool follows, bool ends) = (parse.GetValue(follow), parse.GetValue(unfollow));
        string? fault = !follows && parse.GetValue(keep) is not null ? "--keep needs --follow"
            : !follows && parse.GetValue(interval) is not null ? "--interval needs --follow"
            : parse.GetValue(shorten) && parse.GetValue(keep) is null ? "--shorten needs --keep"
            : ends && (follows || hasOtherMode) ? "--unfollow cannot be combined with --follow, --verify, --list or --as-of"
            : follows && hasOtherMode ? "--follow cannot be combined with --verify, --list or --as-of"
            : !ends && file is null ? "FILE is missing. Examples: gache backup nightly.gache, or gache backup --follow s3://BUCKET/PATH"
            : null;
        return fault is null ? follows || ends : throw new BackupFailedException(ServerExitCode.Usage, fault);
    }

    /// <summary>Returns the retention that the command line asks for.</summary>
    public KeepOption ReadKeep(ParseResult parse) => new(
        parse.GetValue(keep),
        LacksUnit: parse.GetResult(keep)?.Tokens is [var typed, ..] && !TypedText.Clean(typed.Value).Any(char.IsLetter),
        MayShorten: parse.GetValue(shorten));

    /// <summary>Follows the cluster into the archive at an address, or ends the cluster's wait for an archive.</summary>
    public Task<int> RunAsync(ParseResult parse, string? address, ClusterTarget cluster, TextWriter errors, CancellationToken stop)
    {
        if (parse.GetValue(unfollow)) return FollowRun.UnfollowAsync(address, cluster, errors, stop);
        var run = new FollowRun(cluster, ReadKeep(parse), parse.GetValue(interval) ?? DefaultInterval, TimeProvider.System, errors);
        return run.RunAsync(address!, stop);
    }
}
