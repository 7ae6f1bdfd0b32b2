using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Primitives;
using Gache.Server.Http.Cluster.Operate;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster maintenance TIME</c>.</summary>
internal static class MaintenanceSubcommand
{
    /// <summary>The time that ends a maintenance.</summary>
    private const string Over = "0";

    public static Command Create(ClusterCommand common)
    {
        var time = new Argument<string>("TIME")
        {
            Description = "How long to pause the repairs, as in 30m (at most 7d). Give off to resume them", CustomParser = ReadTime,
        };
        return common.Acting(
            "maintenance", "Pauses automatic repairs, so that a planned reboot does not replace a node",
            (parse, _, view) => Hold(view, parse.GetRequiredValue(time)), time);
    }

    private static string ReadTime(ArgumentResult result)
    {
        string text = TypedText.Clean(result.Tokens[0].Value);
        if (text.Equals("off", StringComparison.OrdinalIgnoreCase)) return Over;
        if (HealingEndpoints.TryParse(text, out TimeSpan time)) return time == TimeSpan.Zero ? Over : text;
        result.AddError($"'{text}' is not valid: give a time from 1s to 7d, as in 30m or 2h, or off");
        return Over;
    }

    private static Plan Hold(ClusterView view, string time)
    {
        if (view.Shards.Count == 0) return Plan.Refused(ClusterCommand.NoShard);
        bool ends = time == Over;
        string span = char.IsAsciiLetter(time[^1]) ? time : $"{time}s";
        return new Intention
        {
            Does =
            [
                ends ? "lets all shards replace unresponsive members again"
                    : $"for {span}, no unresponsive member is removed, and no --spare node is promoted to voter",
            ],
            Needs = ["a leader in every shard. A shard without a leader is skipped, and you can run the command again later"],
            Requests = [],
            NeedsConsent = false,
            OfShards = new ShardsChange(
                [.. view.Shards.Select(shard => (ClusterView.Name(shard), RequestFor(shard, time)))],
                _ => ends ? "repairs are not paused" : $"repairs are paused for {span}",
                "did not confirm the change"),
        };
    }

    private static Request RequestFor(ShardJson shard, string time) =>
        Request.Post("/cluster/maintenance", new MaintenanceRequest(time, shard.Shard), Wire.Default.MaintenanceRequest);
}
