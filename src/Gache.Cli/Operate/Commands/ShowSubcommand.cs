using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Cli.Terminals;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster show</c>.</summary>
internal static class ShowSubcommand
{
    public static Command Create(ClusterCommand common) => common.Looking(
        "show", "Shows the shards with their slots and members, how full the members are, and which slots are moving",
        async (client, view) =>
        {
            if (common.Terminal.IsJson) return await WriteJsonAsync(client, common.Terminal).ConfigureAwait(false);
            MovesJson? under = await ClusterCommand.MovesAsync(client).ConfigureAwait(false);
            ClusterView whole = await MemberSight.AddAsync(client, view).ConfigureAwait(false);
            foreach (string line in ClusterText.Lines(whole, under)) common.Terminal.Output.WriteLine(line);
            return ToolExitCode.Done;
        }).WithExamples("gache cluster show", "gache cluster show --json | jq -r '.shards[].leader'");

    /// <summary>Writes the node's own answers, so that the fields are those of the HTTP API.</summary>
    private static async Task<int> WriteJsonAsync(ClusterClient client, Terminal terminal)
    {
        Reply shards = await client.GetAsync("/cluster", CancellationToken.None).ConfigureAwait(false);
        if (!shards.IsSuccess) return terminal.Refuse(shards.ExitCode, shards.Words);
        Reply moves = await client.GetAsync("/cluster/moves", CancellationToken.None).ConfigureAwait(false);
        terminal.WriteJson(json =>
        {
            shards.WriteBody(json, "shards");
            if (moves.IsSuccess) moves.WriteBody(json, "moves");
        });
        return ToolExitCode.Done;
    }
}
