using Gache.Store.Settings;

namespace Gache.Redis.Admin;

/// <summary>One setting of the cluster, for CONFIG GET, CONFIG SET and a redis.conf.</summary>
/// <param name="Id">Its number in the log.</param>
/// <param name="Names">Redis's names for it, in lower case.</param>
/// <param name="Show">Returns the value that CONFIG GET prints.</param>
/// <param name="Parse">Reads a value in Redis's form.</param>
internal sealed record SettingRow(SettingId Id, string[] Names, Func<SettingValues, object?> Show, Func<string, ParsedSetting> Parse)
{
    /// <summary>Its names in a redis.conf; none if such a file has rules of its own for it.</summary>
    public string[] FileNames { get; init; } = Names;

    /// <summary>True if only a client with the right to observe may see it.</summary>
    public bool NeedsObserve { get; init; }

    /// <summary>Reads a value in Redis's form as a change of the settings. Returns why it is wrong, or null.</summary>
    public string? Read(string text, out ClusterSettings change)
    {
        ParsedSetting value = Parse(text);
        change = value.Text is not null ? ClusterSettings.None.WithText(Id, value.Text, date: 0)
            : value.Number is not null ? ClusterSettings.None.With(Id, value.Number, date: 0)
            : ClusterSettings.None;
        return value.Error;
    }
}

/// <summary>A value in the form that the log holds, or why it is wrong. The default changes nothing.</summary>
internal readonly record struct ParsedSetting(long? Number = null, string? Text = null, string? Error = null);
