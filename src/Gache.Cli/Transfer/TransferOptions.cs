using System.CommandLine;
using System.Text;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Cli.Values;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Migration;
using Gache.Transfer;
using Gache.Transfer.Follow;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Cli.Transfer;

/// <summary>The options that <c>export</c> and <c>import</c> share.</summary>
/// <param name="isImport">True if the cluster is the target.</param>
internal sealed class TransferOptions(bool isImport)
{
    private readonly ClusterOptions cluster = new();
    private readonly Option<string?> prefix = new("--prefix") { HelpName = "TEXT", Description = "only the keys with this prefix" };
    private readonly Option<int?> database = new("--db") { HelpName = "N", Description = "only the keys of this database [all]" };
    private readonly Option<int?> toDatabase = new("--to-db") { HelpName = "N", Description = "write the keys of --db into this database" };
    private readonly Option<string?> application = new("--app")
    {
        HelpName = "NAME", Description = "the keys of this application, instead of the cluster's other keys",
    };
    private readonly Option<string?> fromApplication = new("--from-app")
    {
        HelpName = "NAME", Description = "read this application of a backup, an archive, --from, or else this cluster",
    };
    private readonly Option<bool> noApplications = new("--no-apps")
    {
        Description = "only the ordinary keys, although the source has applications",
    };
    private readonly Option<bool> overwrite = new("--overwrite") { Description = "replace existing keys instead of skipping them" };
    private readonly Option<bool> dryRun = new("--dry-run")
    {
        Description = "write nothing; count the keys, and list those that would fail",
    };
    private readonly Option<bool> verify = new("--verify") { Description = "write nothing; compare the keys of the source and the target" };
    private readonly Option<bool> allowIncomplete = new("--allow-incomplete")
    {
        Description = "warn instead of failing if the copy may be incomplete",
    };

    private readonly Option<string?> authority = FileOption("--redis-cacert", "the CA certificate that verifies the Redis server");
    private readonly Option<string?> certificate = FileOption("--redis-cert", "a client certificate and its chain, if Redis requires one");
    private readonly Option<string?> privateKey = FileOption("--redis-key", "the private key for --redis-cert");

    /// <summary>The cluster of the transfer that runs. Its login is read only once, because it may come from a pipe.</summary>
    public ClusterTarget? Cluster { get; private set; }

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        Option[] ofSource = isImport ? [fromApplication] : [];
        Option[] all =
        [
            prefix, database, toDatabase, application, .. ofSource, noApplications, overwrite, dryRun, verify, allowIncomplete,
            authority, certificate, privateKey,
        ];
        foreach (Option option in all) command.Options.Add(option);
        cluster.AddTo(command);
    }

    /// <summary>Returns the application whose keys are read from a backup or from the history, or null.</summary>
    public string? SourceApplicationOf(ParseResult parse) =>
        parse.GetValue(noApplications) ? null : FromApplicationOf(parse) ?? ApplicationOf(parse);

    /// <summary>Returns true if the options name a source and a target, so that the cluster itself can be both.</summary>
    public bool NamesBothSides(ParseResult parse) =>
        FromApplicationOf(parse) is not null || (parse.GetValue(noApplications) && ApplicationOf(parse) is not null);

    /// <summary>Returns the cluster as the source of an import into itself.</summary>
    /// <exception cref="TransferException">The source is the target.</exception>
    public RespEndpoint SourceIn(ParseResult parse, RespEndpoint gache)
    {
        string? name = FromApplicationOf(parse);
        if (name == (gache.Application ?? name) && (gache.Database is null || gache.Database == parse.GetValue(database)))
            throw new TransferException("the source is the target: give another --app, a backup, --as-of or --from", ToolExitCode.Usage);
        return gache with { Name = name is null ? gache.Name : $"the application {name}", Application = name, Database = null };
    }

    /// <summary>Returns the message for an unknown option, which the parser has taken for the name of the file.</summary>
    public static string NameUnknown(Command command, string typed)
    {
        string? near = OptionSpelling.Nearest(typed, command.Options.Select(static option => option.Name));
        return $"{typed.Split('=', ' ')[0]} is not an option here{(near is null ? "" : $", but {near} is")}; see --help";
    }

    /// <summary>Returns what a report needs of a terminal.</summary>
    public static ReportTerminal ShowOn(Terminal terminal) => new(terminal.Output, terminal.Errors, terminal.Refuse)
    {
        IsScreen = terminal.IsScreen,
        WriteJson = terminal.IsJson ? terminal.WriteJson : null,
    };

    /// <summary>Runs a transfer on a thread of its own, writes its summary, and returns the exit code.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="terminal">Gets the summary as its output.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="redisUrl">The address of Redis as it was typed; null if the other side is a file.</param>
    /// <param name="writesFile">True if the target is a file.</param>
    /// <param name="transfer">Does the work. It gets the run, gache, and Redis if there is one.</param>
    public async Task<int> RunAsync(
        ParseResult parse, Terminal terminal, TimeProvider clock, string? redisUrl, bool writesFile,
        Action<TransferRun, RespEndpoint, RespEndpoint?> transfer)
    {
        if (cluster.Read(parse, out ClusterTarget target) is { } wrong) return terminal.Refuse(ToolExitCode.Usage, wrong);
        Cluster = target;
        TransferMode mode = writesFile ? TransferMode.Export
            : parse.GetValue(verify) ? TransferMode.Verify
            : parse.GetValue(dryRun) ? TransferMode.DryRun
            : TransferMode.Copy;
        using var report = new TransferReport(ShowOn(terminal), clock, mode) { AllowsIncomplete = parse.GetValue(allowIncomplete) };
        try
        {
            string? password = Environment.GetEnvironmentVariable(RedisUrl.PasswordVariable);
            RedisUrl? url = redisUrl is null ? null : RedisUrl.Parse(redisUrl, password);
            if (FindConflict(parse, url, writesFile) is { } conflict) throw new TransferException(conflict, ToolExitCode.Usage);
            RespEndpoint? redis = url?.ToEndpoint(parse.GetValue(authority), parse.GetValue(certificate), parse.GetValue(privateKey));
            byte[] start = Encoding.UTF8.GetBytes(parse.GetValue(prefix) ?? "");
            KeySelection selection = new(start, parse.GetValue(database) ?? url?.Database)
            {
                Application = SourceApplicationOf(parse),
                OmitsApplications = parse.GetValue(noApplications),
            };
            RespEndpoint gache = RespEndpoint.OfGache(target.Addresses, target.Login) with { Application = ApplicationOf(parse) };
            string? fromName = FromApplicationOf(parse);
            if (isImport) gache = gache with { Database = parse.GetValue(toDatabase) };
            if (redis is not null) redis = redis with { Application = fromName, Database = isImport ? null : parse.GetValue(toDatabase) };
            var run = new TransferRun(mode, selection, parse.GetValue(overwrite), report, clock) { NeedsBackup = fromName is not null };
            await Task.Factory.StartNew(
                () =>
                {
                    if (fromName is not null) CheckThatTargetIsNamed(gache, clock);
                    transfer(run, gache, redis);
                },
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
            if (report.IsEmpty && ValueCommand.HintAtStar(parse.GetValue(prefix) ?? "", "--prefix ") is { } hint)
                report.Warn($"no key has this prefix; {hint}");
            return report.Finish(null);
        }
        catch (TransferException stop)
        {
            return report.Finish(stop);
        }
    }

    /// <summary>Finishes or aborts an <c>import --follow</c>, and returns the exit code.</summary>
    public async Task<int> EndImportAsync(ParseResult parse, Terminal terminal, TimeProvider clock, bool finishes)
    {
        if (cluster.Read(parse, out ClusterTarget target) is { } wrong) return terminal.Refuse(ToolExitCode.Usage, wrong);
        try
        {
            await Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
            return ToolExitCode.Done;
        }
        catch (TransferException stop)
        {
            return terminal.Refuse(stop.ExitCode, stop.Message);
        }

        void Run()
        {
            RespEndpoint endpoint = RespEndpoint.OfGache(target.Addresses, target.Login) with { Application = ApplicationOf(parse) };
            using RespSession gache = RespSession.Open(endpoint, clock);
            (int? number, string? start) = (parse.GetValue(toDatabase) ?? parse.GetValue(database), parse.GetValue(prefix));
            ImportedKeys? chosen = number is null && start is null ? null : new(gache.Scope, number, Encoding.UTF8.GetBytes(start ?? ""));
            var end = new ImportEnd(gache, chosen, clock, terminal.Errors.WriteLine);
            terminal.Output.WriteLine(Printable.Line(finishes ? end.Finish() : end.Abort()));
        }
    }

    private static Option<string?> FileOption(string name, string description) =>
        new(name) { HelpName = "FILE", Description = description };

    private static string? Clean(string? typed) => typed is null ? null : TypedText.Clean(typed);

    /// <summary>A forgotten <c>--app</c> must not put an application's keys where other users read them.</summary>
    private static void CheckThatTargetIsNamed(RespEndpoint gache, TimeProvider clock)
    {
        using RespSession target = RespSession.Open(gache, clock);
        if (target.HidesApplications)
            throw new TransferException("--from-app names only the source. Name the target with --app", ToolExitCode.Usage);
    }

    private string? ApplicationOf(ParseResult parse) => Clean(parse.GetValue(application));

    private string? FromApplicationOf(ParseResult parse) => isImport ? Clean(parse.GetValue(fromApplication)) : null;

    private string? FindConflict(ParseResult parse, RedisUrl? url, bool writesFile)
    {
        int? chosen = parse.GetValue(database);
        if (chosen < 0) return $"--db {chosen} is not valid: give the number of a database, 0 or more";
        if (url?.Database is { } named && (chosen ?? named) != named)
            return "--db and the Redis address specify different databases. Remove one of the two";
        if (parse.GetValue(toDatabase) is { } written)
        {
            if (writesFile) return "--to-db needs --to. For a file, give it to gache import";
            if ((chosen ?? url?.Database) is null) return "--to-db needs --db, the database of the source";
            if (written < 0 || (isImport && written >= Databases.Count))
                return $"--to-db {written} is not valid: gache has the databases 0 to {Databases.Count - 1}";
        }

        Option<string?> ofSource = isImport ? fromApplication : application;
        if (parse.GetValue(noApplications) && parse.GetValue(ofSource) is not null)
            return $"{ofSource.Name} and --no-apps select different keys. Remove one of the two";
        if (writesFile && Array.Find([overwrite, dryRun, verify], parse.GetValue) is { } option)
            return $"{option.Name} needs --to. To check a file, use: gache import {option.Name} FILE";
        if (parse.GetValue(verify) && (parse.GetValue(overwrite) || parse.GetValue(dryRun)))
            return "--verify only compares keys. Run it after the copy, without --overwrite and --dry-run";
        return parse.GetValue(privateKey) is not null && parse.GetValue(certificate) is null ? "--redis-key needs --redis-cert" : null;
    }
}
