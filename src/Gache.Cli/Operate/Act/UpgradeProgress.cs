using System.Globalization;
using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;

namespace Gache.Cli.Operate.Act;

/// <summary>The upgrade of one shard.</summary>
/// <param name="Shard">The shard's name for the user.</param>
/// <param name="Request">The request that upgrades it. It may be repeated.</param>
internal sealed record ShardUpgrade(string Shard, Request Request);

/// <summary>Upgrades one shard after the other, and prints a line for each. A shard that refuses does not stop the others.</summary>
internal sealed class UpgradeProgress(ClusterClient client, Terminal terminal, TimeProvider clock)
{
    private const string TooOld = "member-too-old";
    private const string Unknown = "path-unknown";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a shard may answer "not now", for example during an election.</summary>
    private static readonly TimeSpan StandstillBound = TimeSpan.FromSeconds(10);

    /// <returns>The exit code: not 0 if a shard was not upgraded.</returns>
    public async Task<int> FollowAsync(IReadOnlyList<ShardUpgrade> upgrades, CancellationToken end)
    {
        int code = ToolExitCode.Done;
        try
        {
            foreach (ShardUpgrade upgrade in upgrades)
            {
                Reply reply = await AskAsync(upgrade.Request, end).ConfigureAwait(false);
                if (reply.IsSuccess) terminal.Output.WriteLine(Printable.Line($"shard {upgrade.Shard}: {Words(reply.Read(Wire.Default.UpgradedJson))}"));
                else code = terminal.Refuse(reply.ExitCode, $"shard {upgrade.Shard} was not upgraded: {(reply.Code == Unknown ? "its leader runs an earlier version, so upgrade that node first" : reply.Words)}");
            }

            return code;
        }
        catch (OperationCanceledException)
        {
            return terminal.Refuse(ToolExitCode.Failed, "this command ends before it has asked all shards: type the same line again to continue");
        }
    }

    private static string Words(UpgradedJson? answer) => answer switch
    {
        { Before: { } before, After: { } after } when before < after => string.Create(CultureInfo.InvariantCulture, $"upgraded from feature level {before} to {after}"),
        { After: { } after } => string.Create(CultureInfo.InvariantCulture, $"was upgraded before, and is at feature level {after}"),
        _ => "upgraded",
    };

    private async Task<Reply> AskAsync(Request request, CancellationToken end)
    {
        long begun = clock.GetTimestamp();
        while (true)
        {
            Reply reply = await client.SendAsync(request, end).ConfigureAwait(false);
            if (!reply.IsForNow || reply.Status == 0 || reply.Code == TooOld || clock.GetElapsedTime(begun) > StandstillBound) return reply;
            await Task.Delay(Interval, clock, end).ConfigureAwait(false);
        }
    }
}
