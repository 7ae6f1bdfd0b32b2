using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text;
using Gache.Archive;
using Gache.Cli.Archives;
using Gache.Cli.Backups;
using Gache.Cli.CommandLine;
using Gache.Cli.Past;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Replication.Archives;
using Gache.Replication.Paging;
using Gache.Server.Hosting;
using Gache.Transfer;
using Gache.Transfer.Files;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Cli.Transfer;

/// <summary>The command <c>gache import</c>.</summary>
internal static class ImportCommand
{
    private const string OneSource =
        "with --as-of, give either an archive or no source (to read the cluster's own history). "
        + "If the value of --as-of contains spaces, put it in quotes. Separate log positions with commas";

    private static readonly string[] OfKeys =
    [
        "--prefix", "--db", "--to-db", "--from-app", "--no-apps", "--follow", "--mirror", "--finish", "--abort", "--lease-ttl",
        "--count-downtime", "--conflict-prefix",
    ];

    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal, TimeProvider clock)
    {
        var file = new Argument<string?>("FILE")
        {
            Description = "dump.rdb, appendonlydir, a backup, an archive, or JSON from gache, etcdctl or consul; - is stdin",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var from = new Option<string?>("--from")
        {
            HelpName = "URL",
            Description = $"read Redis or Valkey: redis[s]://[USER@]HOST[:PORT]; set the password in {RedisUrl.PasswordVariable}",
        };
        Option<TimeSpan?> leaseTtl = TimeOption.Create(
            "--lease-ttl", "the TTL for etcd keys that have a lease [skip those keys]",
            TimeSpan.FromSeconds(1), TimeSpan.FromDays(3650));
        Option<bool?> downtime = BackupCommand.CreateDowntimeOption();
        var conflictPrefix = new Option<string?>("--conflict-prefix")
        {
            HelpName = "TEXT",
            Description = "if a key already exists with a different value, import it under this prefix",
        };
        var users = new Option<bool>("--users") { Description = "copy only the users, from a server (--from) or an ACL file (FILE)" };
        var command = new Command(
            "import",
            "Copies keys from a file, Redis, etcd or Consul into the cluster.\n"
            + "Existing keys are skipped and counted. After an interruption, run the same command again.")
        {
            file, from, leaseTtl, downtime, conflictPrefix, users,
        };
        var options = new TransferOptions(isImport: true);
        var past = new PastOptions(clock) { ApplicationOf = parse => options.SourceApplicationOf(parse) ?? "" };
        past.AddTo(command);
        var live = new LiveOptions();
        live.AddTo(command);
        options.AddTo(command);
        command.WithExamples(
            "gache import dump.rdb",
            "gache import nightly.gache --prefix user:",
            "gache import nightly.gache --from-app shop --app staging",
            "gache import --as-of 14:02 --prefix order:",
            "gache import s3://bucket/shop --as-of 26h",
            "gache import --from redis://old:6379 --dry-run",
            "gache import --from redis://old:6379 --follow",
            "gache import --finish",
            "gache import --from redis://old:6379 --verify",
            "etcdctl get '' --prefix -w json | gache import -");
        command.SetAction((parse, _) =>
        {
            (string? path, string? url) = (parse.GetValue(file), parse.GetValue(from));
            bool isStored = url is null && path is not null && NamedArchive.MayBeAt(path);
            if (url is null && !isStored && path?.Contains("://", StringComparison.Ordinal) is true) (path, url) = (null, path);
            bool finishes = parse.GetValue(live.Finish), aborts = parse.GetValue(live.Abort);
            bool choosesKeys = OfKeys.Any(name => parse.GetResult(name) is OptionResult { Implicit: false });
            bool readsCluster = (path ?? url) is null && !past.AreGiven(parse) && options.NamesBothSides(parse);
            bool hasServer = url is not null || readsCluster;
            string? wrong = path is ['-', _, ..] ? TransferOptions.NameUnknown(command, path)
                : parse.GetValue(users) && (past.AreGiven(parse) || choosesKeys)
                    ? $"--users copies no keys, so it cannot be combined with --as-of, {string.Join(", ", OfKeys)}"
                : live.FindConflict(parse, hasFile: path is not null, hasServer) is { } conflict ? conflict
                : finishes || aborts ? null
                : FaultOfConflictPrefix(parse, parse.GetValue(conflictPrefix)) is { } fault ? fault
                : past.AreGiven(parse) ? (isStored || (path ?? url) is null ? null : OneSource)
                : (path is not null) == hasServer ? "give one source: a FILE, - for stdin, or --from redis://HOST:PORT"
                : hasServer && parse.GetValue(downtime) is true ? KeyFile.DowntimeNeedsBackup
                : null;
            if (wrong is not null) return Task.FromResult(terminal.Refuse(ToolExitCode.Usage, wrong));
            if (finishes || aborts) return options.EndImportAsync(parse, terminal, clock, finishes);
            Action<string>? confirm = parse.GetValue(live.Mirror) ? question => live.Confirm(parse, terminal, question) : null;
            return options.RunAsync(parse, terminal, clock, url, writesFile: false, (run, gache, redis) =>
            {
                if (readsCluster) redis = options.SourceIn(parse, gache);
                if (parse.GetValue(conflictPrefix) is { } prefix) run.Report.ConflictPrefix = Encoding.UTF8.GetBytes(prefix);
                run.ConfirmExpired = () => live.Confirm(parse, terminal, "The expired keys will not be imported.");
                if (parse.GetValue(users)) run.MoveUsers(redis, path, terminal.Input, gache);
                else if (parse.GetValue(live.Follow)) run.Follow(redis!, gache, confirm);
                else if (confirm is not null) run.Mirror(redis!, gache, confirm);
                else if (redis is not null) run.Move(redis, gache);
                else if (isStored || path is null) MovePast(past, parse, path, options.Cluster!, run, parse.GetValue(downtime), gache);
                else run.Move(path, terminal.InputBytes, parse.GetValue(leaseTtl), parse.GetValue(downtime), gache);
            });
        });
        return command;
    }

    private static string? FaultOfConflictPrefix(ParseResult parse, string? prefix) => prefix switch
    {
        null => null,
        "" or ['-', '-', ..] => "--conflict-prefix needs a prefix, as in --conflict-prefix old:",
        _ when Array.Find(["--overwrite", "--dry-run", "--verify", "--follow", "--mirror"], name => parse.GetValue<bool>(name)) is { } other
            => $"--conflict-prefix and {other} cannot be combined",
        _ => null,
    };

    /// <summary>Imports a backup from a bucket, or one that is made of an archive's moment or of the cluster's own past.</summary>
    private static void MovePast(
        PastOptions past, ParseResult parse, string? path, ClusterTarget cluster, TransferRun run, bool? countsDowntime,
        RespEndpoint gache)
    {
        TransferReport report = run.Report;
        try
        {
            using Stream backup = path is null
                ? NamelessFile.CreateStream()
                : past.OpenAsync(parse, path, report.Tell, Show, default).GetAwaiter().GetResult().Backup;
            if (path is null)
            {
                past.WriteAsync(parse, cluster, report.Tell, Show, ScratchSpace.Temporary, (part, _) => backup.WriteAsync(part), default)
                    .GetAwaiter().GetResult();
            }

            (backup.Position, report.Progress) = (0, null);
            run.Move("-", backup, leaseTtl: null, countsDowntime, gache);
        }
        catch (BackupFailedException failure)
        {
            bool isUsage = failure.ExitCode == ServerExitCode.Usage;
            throw new TransferException(failure.Message, isUsage ? ToolExitCode.Usage : ToolExitCode.Failed);
        }
        catch (ArchiveException failure)
        {
            throw new TransferException(failure.Message);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new TransferException($"{failure.Message}. The temporary directory (TMPDIR) needs enough free space for a backup");
        }

        void Show(string text) => report.Progress = text;
    }
}
