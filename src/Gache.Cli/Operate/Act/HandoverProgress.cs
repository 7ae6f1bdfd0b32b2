using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli.Operate.Act;

/// <summary>Changes one leader after the other, and prints a line for each. A shard that refuses does not stop the others.</summary>
internal sealed class HandoverProgress(ClusterClient client, Terminal terminal, TimeProvider clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the node may take to show the new leader. It hears of other shards by gossip.</summary>
    private static readonly TimeSpan SettleBound = TimeSpan.FromSeconds(10);

    /// <summary>Returns the request that asks for a handover.</summary>
    public static Request RequestOf(Handover handover) =>
        Request.Post("/cluster/transfer", new TransferRequest(handover.Shard.Shard, handover.To.Id), Wire.Default.TransferRequest);

    /// <returns>The exit code: not 0 if a shard did not get its planned leader.</returns>
    public async Task<int> FollowAsync(IReadOnlyList<Handover> handovers, CancellationToken end)
    {
        int code = ToolExitCode.Done;
        try
        {
            foreach (Handover handover in handovers)
            {
                string shard = ClusterView.Short(handover.Shard.Shard);
                Reply reply = await client.SendAsync(RequestOf(handover), end).ConfigureAwait(false);
                if (reply.IsSuccess && await IsShownAsync(handover, end).ConfigureAwait(false))
                {
                    terminal.Output.WriteLine(Printable.Line($"shard {shard} is led by {handover.To.Api} now"));
                    continue;
                }

                string why = reply.IsSuccess ? $"{client.At} shows another leader" : reply.Words;
                code = terminal.Refuse(
                    reply.IsSuccess ? ToolExitCode.Failed : reply.ExitCode,
                    $"{handover.To.Api} has not become the leader of shard {shard}: {why}. Run the same command again later");
            }

            return code;
        }
        catch (OperationCanceledException)
        {
            return terminal.Refuse(
                ToolExitCode.Failed,
                "interrupted before all leadership transfers were done: run the same command again");
        }
    }

    /// <summary>Waits until the node shows the new leader. Otherwise the next rebalance would plan with the old one.</summary>
    private async Task<bool> IsShownAsync(Handover handover, CancellationToken end)
    {
        for (long begun = clock.GetTimestamp(); clock.GetElapsedTime(begun) < SettleBound;)
        {
            Reply page = await client.GetAsync("/cluster", end).ConfigureAwait(false);
            ShardJson[] shards = (page.IsSuccess ? page.Read(Wire.Default.ShardJsonArray) : null) ?? [];
            if (shards.Any(shard => shard.Shard == handover.Shard.Shard && shard.Leader == handover.To.Api)) return true;
            await Task.Delay(Interval, clock, end).ConfigureAwait(false);
        }

        return false;
    }
}
