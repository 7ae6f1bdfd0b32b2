using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Cli.Recovery;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli.Operate.Commands;

/// <summary>The command <c>gache cluster</c>, and what its subcommands share.</summary>
internal sealed class ClusterCommand
{
    /// <summary>The refusal of a change if the node knows no shard.</summary>
    public const string NoShard = "this node has not joined a shard yet, and does not know of any shard";

    private readonly Terminal terminal;
    private readonly TimeProvider clock;

    private readonly ClusterOptions cluster = new();
    private readonly Option<bool> dryRun = new("--dry-run") { Description = "Shows what the command would do, and changes nothing" };
    private readonly Option<bool> yes = new("--yes", "-y") { Description = "Makes the change without asking; required without a terminal" };

    /// <summary>Creates the options that the subcommands share.</summary>
    public ClusterCommand(Terminal terminal, TimeProvider clock)
    {
        this.terminal = terminal;
        this.clock = clock;
    }

    /// <summary>Creates the command with all its subcommands.</summary>
    public static Command Create(Terminal terminal, TimeProvider clock)
    {
        var common = new ClusterCommand(terminal, clock);
        return new Command(
            "cluster",
            "Shows a cluster and changes it.\nEach command that changes something first says what it will do and what it needs.\n"
            + "To name a shard or a node, give the first digits of its id, or an API address.\n"
            + "Exit codes: 0 done; 1 refused or failed; 64 the command line is not valid, or --yes is missing; 69 no node answers.")
        {
            ShowSubcommand.Create(common),
            InitSubcommand.Create(terminal, clock).WithExamples("gache cluster init --at 127.0.0.1:8001"),
            MoveSubcommand.Create(common).WithExamples("gache cluster move 0-99 --to 127.0.0.1:8004", "gache cluster move 0-99 --abort"),
            RebalanceSubcommand.Create(common).WithExamples("gache cluster rebalance --dry-run"),
            RetireSubcommand.Create(common).WithExamples("gache cluster retire 127.0.0.1:8004 --dry-run"),
            TransferSubcommand.Create(common).WithExamples("gache cluster transfer 127.0.0.1:8001"),
            MemberSubcommands.Add(common).WithExamples("gache cluster add 127.0.0.1:7004"),
            MemberSubcommands.Remove(common).WithExamples("gache cluster remove 127.0.0.1:8003"),
            ReplaceSubcommand.Create(common).WithExamples("gache cluster replace 127.0.0.1:8003 --with 127.0.0.1:7004"),
            VotersSubcommand.Create(common).WithExamples("gache cluster voters 5"),
            MaintenanceSubcommand.Create(common).WithExamples("gache cluster maintenance 30m", "gache cluster maintenance off"),
            UpgradeSubcommand.Create(common).WithExamples("gache cluster upgrade --dry-run"),
            JsonSubcommand.Create(common).WithExamples("gache cluster json", "gache cluster json on"),
            ForgetSubcommand.Create(common).WithExamples("gache cluster forget 3f2a"),
            AdoptSubcommand.Create(common).WithExamples("gache cluster adopt 3f2a --to 9c41"),
            RecoverSubcommand.Create(terminal),
        };
    }

    /// <summary>Creates a subcommand that only reads.</summary>
    public Command Looking(string name, string description, Func<ParseResult, ClusterClient, ClusterView, Task<int>> look, Symbol option)
    {
        Command word = cluster.AddTo(new Command(name, description), option);
        word.SetAction((parse, _) => WithClusterAsync(parse, (client, view) => look(parse, client, view)));
        return word;
    }

    /// <summary>Creates a subcommand that changes the cluster. <paramref name="plan"/> makes its plan from the current view.</summary>
    public Command Acting(string name, string description, Func<ParseResult, string, ClusterView, Plan> plan, params Symbol[] symbols) =>
        Acting(name, description, (parse, client, view) => Task.FromResult(plan(parse, client.At, view)), symbols);

    /// <summary>Creates a subcommand that changes the cluster, and first asks the node for more than the view.</summary>
    public Command Acting(string name, string description, Func<ParseResult, ClusterClient, ClusterView, Task<Plan>> plan, params Symbol[] symbols)
    {
        Command word = cluster.AddTo(new Command(name, description), symbols);
        word.Options.Add(dryRun);
        word.Options.Add(yes);
        word.SetAction((parse, _) => WithClusterAsync(parse, async (client, view) =>
        {
            Plan made = await plan(parse, client, view).ConfigureAwait(false);
            return await new Carrier(terminal, clock).CarryOutAsync(client, made, parse.GetValue(dryRun), parse.GetValue(yes)).ConfigureAwait(false);
        }));
        return word;
    }

    /// <summary>The terminal for answers.</summary>
    public Terminal Terminal => terminal;

    /// <summary>The clock for waits.</summary>
    public TimeProvider Clock => clock;

    /// <summary>Returns the current moves, or null if the node does not list them.</summary>
    public static async Task<MovesJson?> MovesAsync(ClusterClient client)
    {
        Reply moves = await client.GetAsync("/cluster/moves", CancellationToken.None).ConfigureAwait(false);
        return moves.IsSuccess ? moves.Read(Wire.Default.MovesJson) : null;
    }

    private async Task<int> WithClusterAsync(ParseResult parse, Func<ClusterClient, ClusterView, Task<int>> act)
    {
        if (cluster.Read(parse, out ClusterTarget target) is { } fault) return terminal.Refuse(ToolExitCode.Usage, fault);
        using ClusterClient client = await ClusterClient.OpenAsync(target).ConfigureAwait(false);
        Reply reply = await client.GetAsync("/cluster", CancellationToken.None).ConfigureAwait(false);
        if (!reply.IsSuccess) return terminal.Refuse(reply.ExitCode, reply.Words);
        if (reply.Read(Wire.Default.ShardJsonArray) is not { } shards) return terminal.Refuse(ToolExitCode.Failed, $"{client.At} does not answer like a gache node: check the address");
        var check = new VersionCheck(client, clock) { AllowsLowLevel = parse.CommandResult.Command.Name == UpgradeSubcommand.Name };
        if (await check.FindRefusalAsync(reply, CancellationToken.None).ConfigureAwait(false) is { } old)
            return terminal.Refuse(ToolExitCode.Failed, old);
        return await act(client, new ClusterView(shards)).ConfigureAwait(false);
    }
}
