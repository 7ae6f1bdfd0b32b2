using System.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Words;

/// <summary>The subcommand <c>./gache cluster show</c>.</summary>
internal static class ShowWord
{
    public static Command Create(ClusterWord common) => common.Looking(
        "show", "Shows the shards with their slots and members, how full the members are, and which slots are moving (for programs: curl HOST:PORT/cluster)",
        async (client, view) =>
        {
            MovesJson? under = await ClusterWord.MovesAsync(client).ConfigureAwait(false);
            foreach (string line in ClusterText.Lines(await MemberSight.AddAsync(client, view).ConfigureAwait(false), under)) common.Output.WriteLine(line);
            return ToolExitCode.Done;
        });
}
