using Gache.Redis.Admin;
using Gache.Store.Settings;

namespace Gache.Server.Options;

/// <summary>Finds the options that have no effect, because a client has changed their setting. One thread at a time may use it.</summary>
/// <param name="options">The node's options.</param>
internal sealed class OverriddenOptions(ServerOptions options)
{
    private string[] reported = [];

    /// <summary>Returns a sentence for each overridden option and for endangered queues, but none that the last call has found.</summary>
    public string[] FindNew(SettingValues values)
    {
        SettingValues own = options.Defaults with { MaxStoreBytes = options.MaxMemoryBytes };
        bool hasDataLimit = values.Overflow is not null || values.MaxDataBytes is not null;
        string[] before = reported;
        reported =
        [
            .. from row in SettingTable.Rows
               let flag = SettingOptions.OptionOf(row.Id)?.Flag
               where flag is not null && options.GivenFlags.Contains(flag)
               let value = row.Show(values)
               where value is not null && !value.Equals(row.Show(own))
               let name = row.Id == SettingId.MaxStoreBytes && hasDataLimit ? row.Names[^1] : row.Names[0]
               select $"{flag} has no effect, because CONFIG SET has set {name} to '{value}'. "
                   + $"To use the option, send CONFIG SET {name} default",
        ];
        if (values is { Evict: { } cache, Overflow: { NamesAllKeys: false } queues } && cache.Overlaps(queues))
        {
            reported = [.. reported, $"--overflow {queues} overlaps with --evict {cache}, so jobs or their locks can be evicted. "
                + "To keep them, list only the keys of your cache in --evict"];
        }

        return [.. reported.Except(before)];
    }
}
