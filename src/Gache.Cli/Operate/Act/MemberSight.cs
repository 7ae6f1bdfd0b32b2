using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Act;

/// <summary>Asks all members at once for what one node does not know about the others.</summary>
/// <remarks>A leader knows which members it hears from, and how far each is behind. Only a node itself knows how full it is, and its version.</remarks>
internal static class MemberSight
{
    private static readonly TimeSpan LongestLook = TimeSpan.FromSeconds(2);

    /// <summary>Returns the view, completed with what the members answered within two seconds.</summary>
    public static async Task<ClusterView> AddAsync(ClusterClient named, ClusterView view)
    {
        using var patience = new CancellationTokenSource(LongestLook);
        string source = view.Source?.Api ?? named.At;
        string[] others =
            [.. view.Members.Where(pair => IsToBeAsked(pair.Member)).Select(pair => pair.Member.Api!)
                .Where(api => api != source).Distinct()];
        ShardJson[]?[] pages = await Task.WhenAll(others.Select(api => LookAsync(named, api, patience.Token))).ConfigureAwait(false);
        Dictionary<string, ShardJson[]> told = others.Zip(pages).Where(pair => pair.Second is not null).ToDictionary(pair => pair.First, pair => pair.Second!);
        told[source] = [.. view.Shards]; // it may be a member, and then knows more about itself than its leader does
        ShardJson[] shards = [.. view.Shards.Select(shard => Add(shard, told))];

        // The leaders answer at different moments. A slot that has moved in between would have no owner, or two.
        bool isConsistent = CountSlots(shards) == CountSlots(view.Shards);
        return new ClusterView(isConsistent ? shards : [.. shards.Zip(view.Shards, static (one, old) => one with { Slots = old.Slots })]);
    }

    private static int CountSlots(IEnumerable<ShardJson> shards) =>
        shards.SelectMany(static shard => shard.Slots).Sum(static range => range[^1] - range[0] + 1);

    private static bool IsToBeAsked(MemberJson member) => !string.IsNullOrEmpty(member.Api) && !member.Missing && member.Reachable != false;

    private static ShardJson Add(ShardJson shard, Dictionary<string, ShardJson[]> told)
    {
        ShardJson? led = told.GetValueOrDefault(shard.Leader)?.FirstOrDefault(seen => seen.Shard == shard.Shard && seen.Leader == shard.Leader);
        if (led is not null) shard = led;
        return shard with { Members = [.. shard.Members.Select(member => Add(member, told.GetValueOrDefault(member.Api ?? "")))] };
    }

    private static MemberJson Add(MemberJson member, ShardJson[]? told) =>
        told?.SelectMany(shard => shard.Members).FirstOrDefault(itself => itself.Id == member.Id) is not { } own ? member : member with
        {
            StoreBytes = own.StoreBytes ?? member.StoreBytes,
            MaxStoreBytes = own.MaxStoreBytes,
            ColdBytes = own.ColdBytes,
            ResidentBytes = own.ResidentBytes,
            HitPercent = own.HitPercent,
            DiskWaits = own.DiskWaits,
            FreeDiskBytes = own.FreeDiskBytes,
            EarliestMoment = own.EarliestMoment,
            Late = own.Late,
            Importing = own.Importing,
            Version = own.Version,
        };

    private static async Task<ShardJson[]?> LookAsync(ClusterClient named, string api, CancellationToken end)
    {
        try
        {
            return (await named.ViewAtAsync(api, end).ConfigureAwait(false))?.Shards.ToArray();
        }
        catch (OperationCanceledException)
        {
            return null; // the view then lacks this member's own values
        }
    }
}
