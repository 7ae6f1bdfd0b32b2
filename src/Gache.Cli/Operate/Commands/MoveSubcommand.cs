using System.CommandLine;
using System.Text.Json;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;
using Gache.Primitives;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster move SLOTS --to SHARD</c>, with its other forms <c>--abort</c> and <c>--drop-copy</c>.</summary>
internal static class MoveSubcommand
{
    private const string Path = "/cluster/move";
    private const int MaxNamedNodes = 3;

    public static Command Create(ClusterCommand common)
    {
        Argument<IReadOnlyList<int>> slots = SlotsArgument.Create();
        var to = new Option<string?>("--to") { HelpName = "SHARD", Description = "The shard that gets the slots" };
        var abort = new Option<bool>("--abort")
        {
            Description = "Stops the moves of these slots. Slots that have already moved stay with their new shard",
        };
        var dropCopy = new Option<string?>("--drop-copy")
        {
            HelpName = "SHARD",
            Description = "Deletes this shard's leftover copies of these slots. "
                + "A shard keeps such copies if the slots' new owner was recovered from older data. The shard's /readyz reports them",
        };
        Option<bool> split = SplitOption();
        Command word = common.Acting(
            "move", "Moves slots to another shard. Clients can use the slots during the move",
            async (parse, client, view) => parse.GetValue(abort) ? Abort(parse.GetRequiredValue(slots))
                : parse.GetValue(dropCopy) is { } keeper ? DropCopies(view, parse.GetRequiredValue(slots), keeper)
                : await MoveAsync(client, view, common.Clock, parse.GetRequiredValue(slots), parse.GetValue(to)!, parse.GetValue(split))
                    .ConfigureAwait(false),
            slots, to, split, abort, dropCopy);
        word.Validators.Add(result =>
        {
            int given = (result.GetResult(to) is not null ? 1 : 0) + (result.GetValue(abort) ? 1 : 0) + (result.GetResult(dropCopy) is not null ? 1 : 0);
            if (given != 1) result.AddError("give one of --to SHARD, --abort and --drop-copy SHARD");
            else if (result.GetValue(split) && result.GetResult(to) is null) result.AddError("--split needs --to SHARD");
        });
        return word;
    }

    /// <summary>Returns the plan that moves <paramref name="slots"/> to one shard.</summary>
    public static Plan Move(ClusterView view, IReadOnlyList<int> slots, string to)
    {
        if (view.Find(to, out ShardJson target) is { } unknown) return Plan.Refused(unknown);
        ShardJson?[] owners = view.Owners();
        int[] holes = [.. slots.Where(slot => owners[slot] is null)];
        if (holes.Length > 0) return Plan.Refused($"slots {SlotRanges.Text(holes, 8)} have no owner and cannot be moved: start a new shard with them (--cluster-slot)");

        PlannedMove[] transfers =
        [
            .. slots.GroupBy(slot => owners[slot]!.Shard)
                .Where(group => group.Key != target.Shard)
                .Select(group => new PlannedMove(group.Key, target.Shard, [.. group])),
        ];
        return transfers.Length == 0 ? Plan.Nothing($"shard {ClusterView.Name(target)} owns these slots already: there is nothing to do") : Carry(view, transfers, []);
    }

    /// <summary>Returns the intention to carry out <paramref name="transfers"/>. Each needs its own request, because it concerns one giver and one taker.</summary>
    public static Intention Carry(ClusterView view, IReadOnlyCollection<PlannedMove> transfers, IEnumerable<string> before) => new()
    {
        Does =
        [
            .. before,
            .. transfers.Select(transfer =>
                $"moves {transfer.Slots.Count} slots from shard {Name(view, transfer.From)} to shard {Name(view, transfer.To)}: {SlotRanges.Text(transfer.Slots, 8)}"),
            "keys, revisions, expiry times and idempotency records move too. "
            + "While a slot changes its owner, HTTP requests for that slot briefly get 503, and clients must retry them",
            "the moves continue if this command exits, and also after crashes and failovers. "
            + "To stop the unfinished moves, run gache cluster move SLOTS --abort",
            .. FewerDisks(view, transfers),
            .. HiddenMoves(view, transfers),
        ],
        Needs =
        [
            $"a leader in each of these shards, and enough free memory for the keys in shard {Taking(view, transfers)}",
            .. Leaderless(view, transfers),
        ],
        Requests = [.. transfers.Select(transfer => Request.Post(Path, new MoveRequest(SlotRanges.Pairs(transfer.Slots), transfer.To), Wire.Default.MoveRequest))],
        Goal = transfers.SelectMany(transfer => transfer.Slots.Select(slot => (slot, transfer.To))).ToDictionary(pair => pair.slot, pair => pair.To),
    };

    /// <summary>Adds what the moves do to the shards' memory and to linked slots.</summary>
    /// <remarks>Refuses moves that do not fit, and those of a giver or taker whose leader has not answered the survey.</remarks>
    public static Plan Review(ClusterView view, SlotSurvey survey, Plan plan)
    {
        if (plan.Intention is not { } intention) return plan;
        ShardMemory[] memory = ShardMemory.Of(view, intention.Goal, survey);
        if (memory.Select(shard => survey.WhyFailed(shard.Shard)).OfType<string>().FirstOrDefault() is { } why) return Plan.Refused(why);
        string[] lines =
        [
            .. MovedApplications(view, survey, intention.Goal), .. memory.SelectMany(shard => shard.Lines()),
            .. LinkText.OfMoved(view, intention.Goal, survey),
        ];
        return Array.Find(memory, shard => shard.Overflows) is { } full
            ? Plan.Refused(full.WhyNot()) with { Findings = lines }
            : intention with { Does = [.. intention.Does, .. lines] };
    }

    /// <summary>Creates the option that lets a plan part linked slots.</summary>
    public static Option<bool> SplitOption() => new("--split")
    {
        Description = "Lets slots go to different shards even if a command uses them together. Such commands then fail",
    };

    private static async Task<Plan> MoveAsync(
        ClusterClient client, ClusterView view, TimeProvider clock, IReadOnlyList<int> named, string to, bool splits)
    {
        Plan asNamed = Move(view, named, to);
        if (asNamed.Intention is not { Goal: var first }) return asNamed;

        // A giver that elects a leader would not report its links. A move to a shard without a leader waits by itself.
        (view, SlotSurvey survey) = await SlotSurvey.AwaitAsync(
            client, view, clock, now => now.Shards.Where(Gives).All(giver => giver.Leader.Length > 0),
            shard => Gives(shard) || shard.Shard == first.Values.First()).ConfigureAwait(false);
        asNamed = Move(view, named, to);
        if (asNamed.Intention is not { Goal: var goal }) return asNamed;

        // A growing group would take the whole shard along.
        ShardJson?[] owners = view.Owners();
        int[] linked =
        [
            .. survey.Required.Where(group => !splits && !group.IsGrowing).SelectMany(group => group.Slots.GroupBy(slot => owners[slot]))
                .Where(part => part.Any(goal.ContainsKey)).SelectMany(part => part).Except(named).Order(),
        ];
        if (linked.Length == 0) return Review(view, survey, asNamed);
        Intention all = Move(view, [.. named.Concat(linked).Order()], to).Intention!;
        string note = $"also moves slots {SlotRanges.Text(linked, 8)}, because clients use them together with the slots that you named. "
            + "To move only the named slots, add --split";
        return Review(view, survey, all with { Does = [note, .. all.Does] });

        bool Gives(ShardJson shard) => ClusterView.SlotsOf(shard).Any(first.ContainsKey);
    }

    private static Plan Abort(IReadOnlyList<int> slots) => new Intention
    {
        Does =
        [
            $"stops the moves of slots {SlotRanges.Text(slots, 8)}. The slots stay with their current owners, and their epochs increase. "
            + "The target shards drop their copies",
        ],
        Needs =
        [
            "the slots must still belong to their old shard. A slot that already has its new owner finishes its move, "
            + "and you can move it back afterwards",
        ],
        Requests = [new Request(HttpMethod.Delete, Path, JsonSerializer.SerializeToUtf8Bytes(new AbortRequest(SlotRanges.Pairs(slots)), Wire.Default.AbortRequest))],
        Afterwards = answer => answer?.Read(Wire.Default.KeptJson)?.Kept switch
        {
            0 => "none of these slots was moving",
            { } kept => $"done: {kept} {(kept == 1 ? "slot stays" : "slots stay")} with {(kept == 1 ? "its owner" : "their owners")}",
            null => "done; to see the progress, run gache cluster show",
        },
    };

    private static Plan DropCopies(ClusterView view, IReadOnlyList<int> slots, string keeper) =>
        view.Find(keeper, out ShardJson shard) is { } unknown ? Plan.Refused(unknown) : new Intention
        {
            Does =
            [
                $"DELETES the copies of slots {SlotRanges.Text(slots, 8)} that shard {ClusterView.Name(shard)} kept. "
                + "Any write that the new owner does not have is then permanently lost",
            ],
            Needs = ["the slots' new owner must have been recovered with gache cluster recover. Other slots are not changed"],
            Requests = [new Request(HttpMethod.Delete, Path, JsonSerializer.SerializeToUtf8Bytes(new DropCopiesRequest(SlotRanges.Pairs(slots), shard.Shard), Wire.Default.DropCopiesRequest))],
            Afterwards = answer => answer?.Read(Wire.Default.DroppedJson)?.Dropped switch
            {
                0 => "that shard has no such copy of these slots, or its leader has just changed. "
                    + "Check the shard's /readyz again in a few seconds",
                var dropped => $"done: {dropped} {(dropped == 1 ? "copy is" : "copies are")} deleted",
            },
        };

    /// <summary>Returns a line for each shard that gets whole applications. It names the largest first.</summary>
    private static IEnumerable<string> MovedApplications(ClusterView view, SlotSurvey survey, IReadOnlyDictionary<int, string> goal) =>
        from application in survey.Applications
        let slot = application.Slot ?? -1
        where goal.ContainsKey(slot)
        orderby survey.BytesOf(slot) descending
        group $"{Printable.Line(application.Name)} ({ByteSize.Describe(survey.BytesOf(slot))})" by goal[slot] into moved
        select $"moves the {(moved.Count() == 1 ? "application" : "applications")} {string.Join(", ", moved)} "
            + $"to shard {Name(view, moved.Key)}";

    private static string Name(ClusterView view, string shard) => ClusterView.Name(Shard(view, shard));

    /// <summary>Returns warnings about targets that keep the keys on fewer disks than the current owners.</summary>
    private static IEnumerable<string> FewerDisks(ClusterView view, IEnumerable<PlannedMove> transfers) =>
        from transfer in transfers
        group Voters(view, transfer.From) by transfer.To into givers
        let voters = Voters(view, givers.Key)
        where voters > 0 && voters < givers.Max()
        select $"WARNING: shard {ClusterView.Short(givers.Key)} has {voters} {(voters == 1 ? "voter" : "voters")}, but the current owner has {givers.Max()}: these keys will be on fewer disks than now";

    /// <summary>Returns a warning if a current owner would go on taking the commands of clients whose map of slots is outdated.</summary>
    private static IEnumerable<string> HiddenMoves(ClusterView view, IEnumerable<PlannedMove> transfers)
    {
        string?[] hiding =
        [
            .. transfers.Select(transfer => transfer.From).Distinct().SelectMany(id => Shard(view, id).Members)
                .Where(member => member.HidesMoves).Select(member => member.Api),
        ];
        if (hiding.Length == 0) yield break;
        string named = string.Join(", ", hiding.Take(MaxNamedNodes)) + (hiding.Length > MaxNamedNodes ? " and more" : "");
        yield return $"WARNING: Redis clients in cluster mode will not notice this move, because they get no MOVED from {named}. "
            + "Their SCAN, KEYS, DBSIZE and FLUSHALL may then miss keys. If you have such clients, first restart the nodes with "
            + "--routing redirect, or restart the clients afterwards";
    }

    private static IEnumerable<string> Leaderless(ClusterView view, IEnumerable<PlannedMove> transfers) =>
        transfers.SelectMany(transfer => (string[])[transfer.From, transfer.To]).Distinct()
            .Where(id => Shard(view, id).Leader.Length == 0)
            .Select(id => $"a leader in shard {ClusterView.Short(id)}, which HAS NO LEADER NOW. Nothing moves until a leader is elected");

    private static int Voters(ClusterView view, string id) => Shard(view, id).Members.Count(MemberSubcommands.IsVoter);

    private static ShardJson Shard(ClusterView view, string id) => view.Shards.First(candidate => candidate.Shard == id);

    private static string Taking(ClusterView view, IEnumerable<PlannedMove> transfers) =>
        string.Join(", ", transfers.Select(transfer => transfer.To).Distinct().Select(ClusterView.Short));
}
