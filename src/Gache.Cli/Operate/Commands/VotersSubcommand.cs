using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Primitives;
using Gache.Replication.Membership;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster voters N</c>.</summary>
internal static class VotersSubcommand
{
    public static Command Create(ClusterCommand common)
    {
        var size = new Argument<int>("N") { Description = $"The number of voters: {ShardSize.Form}", CustomParser = ReadSize };
        var shard = new Option<string?>("--shard") { Description = "Changes only this shard", HelpName = "SHARD" };
        return common.Acting(
            "voters", "Sets the number of voters in each shard. Additional nodes are spares",
            (parse, _, view) => State(view, parse.GetRequiredValue(size), parse.GetValue(shard)), size, shard);
    }

    private static int ReadSize(ArgumentResult result)
    {
        string text = TypedText.Clean(result.Tokens[0].Value);
        if (!ShardSize.TryParse(text, out int size)) result.AddError($"'{text}' is not valid: give {ShardSize.Form}");
        return size;
    }

    private static Plan State(ClusterView view, int size, string? name)
    {
        IReadOnlyList<ShardJson> shards = view.Shards;
        if (shards.Count == 0) return Plan.Refused(ClusterCommand.NoShard);
        if (name is not null)
        {
            if (view.Find(TypedText.Clean(name), out ShardJson named) is { } unknown) return Plan.Refused(unknown);
            shards = [named];
        }

        return new Intention
        {
            Does = [.. shards.Select(shard => Describe(shard, size))],
            Needs = ["a leader in every shard. A shard without a leader is skipped, and you can run the command again later"],
            Requests = [],
            OfShards = new ShardsChange(
                [.. shards.Select(shard => (ClusterView.Name(shard), RequestFor(shard, size)))],
                _ => $"the target is now {size} voters",
                "did not confirm the change"),
        };
    }

    private static string Describe(ShardJson shard, int size)
    {
        int voters = shard.Members.Count(MemberSubcommands.IsVoter);
        int lacking = size - shard.Members.Count(static member => member.Reachable != false);
        string then = lacking > 0 ? $"; start {lacking} more {(lacking == 1 ? "node" : "nodes")}"
            : voters > size ? "; the extra voters become spares"
            : "";
        return $"shard {ClusterView.Name(shard)} gets a target of {size} voters, and currently has {voters}{then}";
    }

    private static Request RequestFor(ShardJson shard, int size) =>
        Request.Post("/cluster/voters", new VotersRequest(size, shard.Shard), Wire.Default.VotersRequest);
}
