using Gache.Store.Settings;

namespace Gache.Server.Options;

/// <summary>Finds the options that have no effect, because a client has changed their setting. One thread at a time may use it.</summary>
/// <param name="options">The node's options.</param>
internal sealed class OverriddenOptions(ServerOptions options)
{
    private string[] reported = [];

    /// <summary>Returns a sentence for each overridden option, unless the last call has found the same.</summary>
    public string[] FindNew(SettingValues values)
    {
        SettingValues own = options.Defaults with { MaxStoreBytes = options.MaxMemoryBytes };
        string[] before = reported;
        reported =
        [
            .. from row in SettingTable.Rows
               where row.Option is not null && options.GivenFlags.Contains(row.Option.Flag)
               let value = row.Show(values)
               where value is not null && !value.Equals(row.Show(own))
               select $"{row.Option!.Flag} has no effect, because CONFIG SET has set {row.Names[0]} to '{value}'. "
                   + $"To use the option, send CONFIG SET {row.Names[0]} default",
        ];
        return [.. reported.Except(before)];
    }
}
