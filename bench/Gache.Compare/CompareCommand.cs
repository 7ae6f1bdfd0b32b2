using System.CommandLine;
using System.CommandLine.Help;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Compare.Backlog;
using Gache.Compare.Commands;
using Gache.Compare.Leases;
using Gache.Compare.Modes;
using Gache.Compare.Neighbours;
using Gache.Compare.Network;
using Gache.Compare.Search;
using Gache.Compare.Shards;
using Gache.Compare.Subjects;
using Gache.Compare.Web;

namespace Gache.Compare;

/// <summary>The command line of <c>bench/compare</c>.</summary>
internal static class CompareCommand
{
    private const int Usage = 64;
    private const int Failed = 70;

    /// <summary>Parses the command line and runs the mode.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        Option<int?> rounds = NumberOption.Create(
            "--rounds", "N", "number of interleaved rounds; medians and spreads are taken over them", 1, 1_000);
        Option<int?> seconds = NumberOption.Create("--seconds", "N", "duration of each measurement, in seconds", 1, 3_600);
        Option<int?> mostKeys = NumberOption.Create(
            "--most-keys", "N", "growth, collections: the most keys or items [10000000]", 10_000, 100_000_000);
        Option<int?> mostCallers = NumberOption.Create("--most-connections", "N", "growth: the largest number of connections [10000]", 10, 10_000);
        Option<int?> items = NumberOption.Create(
            "--items", "N", "the number of items or keys [1000000; commands 10000]", 2_000, 10_000_000);
        Option<int?> backlog = NumberOption.Create("--size", "MB", "backlog: the size of all jobs [5000]", 10, 1_000_000);
        Option<int?> memory = NumberOption.Create("--memory", "MIB", "backlog: the memory of each node [1024]", 220, 1_000_000);
        var only = new Option<string?>("--only")
        {
            HelpName = "NAMES",
            Description = "names of contestants, separated by commas (see bench/README.md)",
        };
        var dry = new Option<bool>("--dry-run") { Description = "only prints, and changes no file in docs/" };
        var works = new Option<string?>("--works")
        {
            HelpName = "NAMES",
            Description = $"the rows to measure [{string.Join(',', RedisServerMode.Works)}]; "
                + "with three nodes [set,get,get16,get1,zrange,hgetall,getlarge,setlarge,window]; backup [writes,dump]; "
                + "search [build,writes,broad,vectors]; backlog [sessions,large,replay,small]; "
                + "neighbours [neighbours,one,plain,slow,far,…]; "
                + "web [disk,slowdisk,near]; leases [get,set,faults]; failover [kill,pause]; commands [keys,strings,hashes,…]; "
                + "cpu [get,set,get16,set16,set16x3,…], costly, and mix",
        };
        var beside = new Option<string?>("--other") { HelpName = "PROGRAM", Description = "another build of gache, as one more column" };
        var profile = new Option<bool>("--profile") { Description = "starts the nodes of this build with --profile redis" };
        Option<TimeSpan[]?> roundTrips = RoundTripsOption.Create();
        var other = new Argument<string?>("PROGRAM") { Description = "path of the other build's server, a file named gache" };

        var compare = new Command(
            "bench/compare", "Compares gache with etcd in interleaved rounds on this machine, and writes a table of docs/performance.md.");
        CompareOptions Read(ParseResult parse, int defaultRounds, int defaultSeconds) => new()
        {
            Rounds = parse.GetValue(rounds) ?? defaultRounds,
            Duration = TimeSpan.FromSeconds(parse.GetValue(seconds) ?? defaultSeconds),
            MostKeys = parse.GetValue(mostKeys) ?? 10_000_000,
            Items = parse.GetValue(items) ?? (parse.CommandResult.Command.Name == "commands" ? 10_000 : 1_000_000),
            MostCallers = parse.GetValue(mostCallers) ?? 10_000,
            BacklogMegabytes = parse.GetValue(backlog) ?? 5_000,
            NodeMebibytes = parse.GetValue(memory) ?? 1_024,
            Only = parse.GetValue(only)?.Split(',', StringSplitOptions.TrimEntries),
            Works = parse.GetValue(works)?.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries),
            Other = (parse.GetValue(other) ?? parse.GetValue(beside)) is { Length: > 0 } path ? Path.GetFullPath(path) : null,
            NodeOptions = parse.GetValue(profile) ? GacheNodes.RedisProfile : [],
            RoundTrips = parse.GetValue(roundTrips) is { Length: > 0 } chosen ? chosen : RoundTripsOption.Default,
            IsWriting = !parse.GetValue(dry),
        };
        Command Word(
            string name, string what, int defaultRounds, Func<Workbench, CompareOptions, CancellationToken, Task> run,
            int defaultSeconds = 5)
        {
            Command word = name switch
            {
                "builds" => new(name, what) { other, rounds, seconds },
                "backlog" => new(name, what) { backlog, memory, rounds, works },
                "neighbours" => new(name, what) { rounds, seconds, works, beside },
                "cpu" => new(name, what) { rounds, seconds, works, beside },
                "loans" => new(name, what) { rounds, seconds },
                "applications" => new(name, what) { rounds, seconds, beside },
                _ => new(name, what) { rounds, seconds, only, dry },
            };
            if (name is "growth" or "collections") word.Options.Add(mostKeys);
            if (name == "growth") word.Options.Add(mostCallers);
            if (name is "json" or "large" or "backup" or "search") word.Options.Add(items);
            if (name == "search") word.Options.Add(works);
            if (name == "commands") Array.ForEach<Option>([items, works, beside], word.Options.Add);
            if (name == "network") word.Options.Add(roundTrips);
            if (name is "redis" or "deployed" or "secured" or "slowdisk" or "memory" or "backup" or "web" or "leases" or "failover")
                word.Options.Add(works);
            if (name is "redis" or "deployed" or "secured" or "followers" or "stalls" or "web" or "failover" or "idle")
                word.Options.Add(beside);
            if (name is "deployed" or "secured" or "slowdisk" or "failover") word.Options.Add(profile);
            if (name != "backlog") word.Description += $" By default {defaultRounds} rounds of {defaultSeconds} s.";

            word.SetAction(async (parse, _) =>
            {
                using var signals = new StopSignals();
                using var bench = new Workbench();
                try
                {
                    await run(bench, Read(parse, defaultRounds, defaultSeconds), signals.End).ConfigureAwait(false);
                    return 0;
                }
                catch (CompareException fault)
                {
                    Console.Error.WriteLine($"bench/compare: {fault.Message}");
                    return Failed;
                }
                catch (OperationCanceledException)
                {
                    return 130;
                }
            });
            return word;
        }

        var root = new Command("bench");
        compare = Word("compare", compare.Description!, 5, PeersMode.RunAsync, 1);
        compare.Subcommands.Add(Word(
            "redis", "Compares gache with Valkey and Redis, command by command.", 5, RedisServerMode.RunAsync, 1));
        compare.Subcommands.Add(Word("web", "Compares a web request in three zones with Valkey. Needs root.", 5, WebMode.RunAsync, 2));
        compare.Subcommands.Add(Word("leases", "Measures what follower leases give, and what they cost.", 5, LeasesMode.RunAsync, 1));
        compare.Subcommands.Add(Word("followers", "Compares clients at a follower and at the leader.", 5, FollowersMode.RunAsync, 1));
        compare.Subcommands.Add(Word(
            "neighbours", "Measures a lock beside deep pipelines, and their rates. Only prints.", 3, NeighboursMode.RunAsync, 1));
        compare.Subcommands.Add(Word(
            "loans", "Measures a failover while a follower runs a long read. Only prints.", 10, FailoverMode.RunBesideLongReadAsync, 3));
        compare.Subcommands.Add(Word(
            "applications", "Measures what applications cost, and how they share a node. Only prints.", 9, ApplicationsMode.RunAsync, 2));
        compare.Subcommands.Add(Word("deployed", "Compares three nodes with Valkey and two replicas.", 5, DeployedMode.RunAsync, 1));
        compare.Subcommands.Add(Word("secured", "Like deployed, with TLS, a password and job queues.", 5, SecuredMode.RunAsync, 1));
        compare.Subcommands.Add(Word("slowdisk", "Like deployed, but each sync takes 2 ms more.", 5, DeployedMode.RunWithSlowDiskAsync, 1));
        compare.Subcommands.Add(Word("disk", "Compares the written bytes and the restart with Valkey's.", 3, DiskMode.RunAsync, 30));
        compare.Subcommands.Add(Word("channels", "Measures mixed pipelines and channels.", 5, ChannelsMode.RunAsync, 1));
        compare.Subcommands.Add(Word("commands", "Compares the CPU time of each data command with Valkey's.", 3, CommandsMode.RunAsync, 1));
        compare.Subcommands.Add(Word(
            "cpu", "Compares the CPU time for a request under load with Valkey's. Only prints.", 5, CpuMode.RunAsync, 2));
        compare.Subcommands.Add(Word(
            "collections", "Measures large collections, their memory, and blocking.", 5, CollectionsMode.RunAsync, 1));
        compare.Subcommands.Add(Word("memory", "Compares the memory for data of many shapes with Valkey's.", 1, MemoryMode.RunAsync, 60));
        compare.Subcommands.Add(Word("json", "Measures JSON documents: speed, log and memory.", 3, JsonMode.RunAsync, 1));
        compare.Subcommands.Add(Word("large", "Compares single large commands with Valkey.", 3, LargeMode.RunAsync, 1));
        compare.Subcommands.Add(Word("search", "Measures queries, vectors, indexed writes and index builds.", 5, SearchMode.RunAsync, 1));
        compare.Subcommands.Add(Word("growth", "Measures many keys, many connections and large values.", 3, GrowthMode.RunAsync, 2));
        compare.Subcommands.Add(Word("stalls", "Measures the slowest writes at a steady rate.", 1, StallsMode.RunAsync, 120));
        compare.Subcommands.Add(Word("past", "Measures the cost of --keep-log, and import --as-of.", 11, PastMode.RunAsync, 3));
        compare.Subcommands.Add(Word("archive", "Measures the cost of backup --follow.", 8, ArchiveMode.RunAsync, 5));
        compare.Subcommands.Add(Word("shards", "Compares requests at three shards and at one.", 9, ShardsMode.RunRequestsAsync, 1));
        compare.Subcommands.Add(Word("rebalance", "Compares a rebalance with Valkey's.", 1, ShardsMode.RunRebalanceAsync));
        compare.Subcommands.Add(Word(
            "failover",
            "Measures the longest gap between acknowledged writes when the leader of three nodes is killed, and when it is paused.",
            10, FailoverMode.RunAsync, 3));
        compare.Subcommands.Add(Word("backlog", "Measures a queue that is larger than the memory. Only prints.", 7, BacklogMode.RunAsync));
        compare.Subcommands.Add(Word("queue", "Draws a job queue through a killed leader, for the README.", 5, QueueMode.RunAsync, 4));
        compare.Subcommands.Add(Word(
            "network", "Compares gache, etcd and Redis with Sentinel on three distant hosts. Needs root.", 3, NetworkMode.RunAsync, 1));
        compare.Subcommands.Add(Word("elections", "Counts the elections of three healthy nodes under full load. Each is a false alarm.", 5, ElectionsMode.RunAsync));
        compare.Subcommands.Add(Word("snapshot", "Measures how much a snapshot slows down writes at half of the peak rate.", 5, SnapshotMode.RunAsync));
        compare.Subcommands.Add(Word("backup", "Measures how long a backup takes, and how much it slows down writes.", 5, BackupMode.RunAsync));
        compare.Subcommands.Add(Word("idle", "Measures the CPU use of idle nodes: nine of gache, three of gache, and three of etcd.", 5, IdleMode.RunAsync));
        compare.Subcommands.Add(Word("start", "Measures the time from exec to the first answer, the memory of an idle process, and the size on disk.", 10, StartMode.RunAsync));
        compare.Subcommands.Add(Word("consensus", "Compares proposals with DotNext.Net.Cluster: three replicas in one process, without HTTP.", 5, ConsensusMode.RunAsync));
        compare.Subcommands.Add(Word(
            "security", "Measures what the cluster's key costs, with clients in clear text and over HTTPS.", 7, SecurityMode.RunAsync, 1));
        compare.Subcommands.Add(Word("builds", "Compares this gache with another build, to see what a change costs. Only prints.", 14, BuildsMode.RunAsync));
        root.Subcommands.Add(compare);
        root.Options.Add(new HelpOption("--help", "-h", "-?") { Recursive = true });

        ParseResult line = root.Parse(["compare", .. args], new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (line.Errors.Count > 0)
        {
            Console.Error.WriteLine($"bench/compare: {line.Errors[0].Message}");
            return Usage;
        }

        return await line.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }).ConfigureAwait(false);
    }
}
