namespace Gache.Cli.Backups;

/// <summary>Asks all members to hand no slot over while a backup runs. Otherwise the backup would copy shards again and again.</summary>
/// <remarks>The hold is only a wish, and ends by itself if this program does. <see cref="CopiedShards"/> finds moves in any case.</remarks>
internal sealed class MoveHold(BackupSources sources) : IAsyncDisposable
{
    private const int HoldSeconds = 15;

    private static readonly TimeSpan RenewEvery = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource end = new();
    private volatile IReadOnlyList<BackupSource> shards = [];
    private Task? renewing;

    /// <summary>Holds the moves of these shards from now on.</summary>
    /// <returns>True if the hold has just begun.</returns>
    public async Task<bool> HoldAsync(IReadOnlyList<BackupSource> known)
    {
        shards = known;
        await AskAllAsync(HoldSeconds).ConfigureAwait(false);
        if (renewing is not null) return false;
        renewing = RenewAsync();
        return true;
    }

    /// <summary>Lets the moves continue.</summary>
    public async ValueTask DisposeAsync()
    {
        await end.CancelAsync().ConfigureAwait(false);
        if (renewing is not null)
        {
            await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await AskAllAsync(0).ConfigureAwait(false);
        }

        end.Dispose();
    }

    private async Task RenewAsync()
    {
        using var timer = new PeriodicTimer(RenewEvery);
        while (await timer.WaitForNextTickAsync(end.Token).ConfigureAwait(false)) await AskAllAsync(HoldSeconds).ConfigureAwait(false);
    }

    private async Task AskAllAsync(int seconds)
    {
        using var limit = new CancellationTokenSource(Timeout);
        await Task.WhenAll(
            from shard in shards
            from member in shard.Members
            select sources.HoldMovesAsync(shard.Shard, member, seconds, limit.Token)).ConfigureAwait(false);
    }
}
