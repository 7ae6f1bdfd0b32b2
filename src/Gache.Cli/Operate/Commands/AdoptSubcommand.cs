using System.CommandLine;
using System.Globalization;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster adopt SHARD --to SHARD</c>.</summary>
internal static class AdoptSubcommand
{
    public static Command Create(ClusterCommand common)
    {
        var lost = new Argument<string>("SHARD")
        {
            Description = "The shard whose nodes and data are all permanently lost. "
                + "If the cluster does not list the shard, give its full id. Separate several shards with commas",
        };
        var to = new Option<string>("--to") { HelpName = "SHARD", Description = "The shard that takes over the slots", Required = true };
        return common.Acting(
            "adopt", "Gives the slots of a permanently lost shard to another shard",
            (parse, _, view) => Adopt(view, parse.GetRequiredValue(lost), parse.GetRequiredValue(to)), lost, to);
    }

    private static Plan Adopt(ClusterView view, string names, string to)
    {
        if (view.Find(to, out ShardJson target) is { } unknownTarget) return Plan.Refused(unknownTarget);
        var ids = new List<string>();
        var gives = new List<string>();
        foreach (string name in names.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            string? unknown = view.Find(name, out ShardJson lost);
            if (unknown is not null && !ClusterView.IsId(name)) return Plan.Refused(unknown);
            ids.Add(unknown is null ? lost.Shard : name);
            gives.Add(unknown is null ? $"{ClusterView.SlotsOf(lost).Count} slots of shard {ClusterView.Name(lost)}" : $"the slots of shard {ClusterView.Short(name)} that no other shard has");
        }

        if (ids.Count == 0) return Plan.Refused("no lost shard was given: give the id of the shard that is lost");
        if (ids.Contains(target.Shard)) return Plan.Refused("a lost shard cannot take over its own slots");
        return new Intention
        {
            Does =
            [
                $"gives {string.Join(", and ", gives)} to shard {ClusterView.Name(target)}. "
                + "These slots start empty, and ALL KEYS IN THEM ARE LOST",
                "unfinished moves to a lost shard are cancelled: those slots stay with their old shard, with all their keys",
                "if nodes of a lost shard come back, they neither vote nor serve requests",
            ],
            Needs =
            [
                "your confirmation that all nodes and data directories of the lost shard are gone. "
                + "If a directory is left, save its data with gache cluster recover instead",
                "a leader in every other shard, because each shard must first report its slots",
            ],
            Requests = [Request.Post("/cluster/adopt", new AdoptRequest(string.Join(',', ids), target.Shard), Wire.Default.AdoptRequest)],
            Afterwards = answer => answer?.Read(Wire.Default.AdoptedJson) is { Restored: { } restored, Begun: { } begun }
                ? string.Create(CultureInfo.InvariantCulture, $"done: {restored} slots are back at their old shard, and {begun} start empty in shard {ClusterView.Short(target.Shard)}")
                : "done; to see who owns the slots, run gache cluster show",
        };
    }
}
