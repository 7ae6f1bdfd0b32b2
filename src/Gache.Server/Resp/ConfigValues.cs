using System.Globalization;
using Gache.Node.Channels;
using Gache.Primitives;
using Gache.Server.Options;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Server.Resp;

/// <summary>Reads the values of CONFIG SET.</summary>
internal static class ConfigValues
{
    private const string NoInteger = "argument couldn't be parsed into an integer";

    /// <summary>Reads one value. Returns why it is wrong, or null.</summary>
    /// <param name="id">The setting.</param>
    /// <param name="text">Its new value.</param>
    /// <param name="change">Holds the value; empty if the text changes nothing.</param>
    public static string? Read(SettingId id, string text, out ClusterSettings change)
    {
        change = ClusterSettings.None;
        if (text.Equals("default", StringComparison.OrdinalIgnoreCase))
        {
            change = change.With(id, value: null, date: 0);
            return null;
        }

        string? error;
        if (id == SettingId.Evict) change = change.WithText(id, ReadCache(text, out error), date: 0);
        else if (id != SettingId.SubscriberBuffer) change = change.With(id, ReadNumber(id, text, out error), date: 0);
        else if (ReadBuffer(text, out error) is { } buffer) change = change.WithText(id, buffer.ToString(), date: 0);
        return error;
    }

    private static long ReadNumber(SettingId id, string text, out string? error)
    {
        bool isInteger = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
        switch (id)
        {
            case SettingId.Events:
                long? events = (long?)KeyspaceEvents.Parse(text);
                error = events is null ? "Invalid event class character. Use 'Ag$lshzxeKEtdn'." : null;
                return events ?? 0;
            case SettingId.MaxStoreBytes:
                const long Least = OptionTable.SmallestMaxMemoryBytes;
                error = !RedisSize.TryParse(text, out number) ? "argument must be a memory value, such as 1536mb"
                    : number is > 0 and < Least ? $"argument must be at least {Least >> 20}mb, or 0 for as much as the nodes can hold"
                    : null;
                return number;
            case >= SettingId.FirstOfEncodings:
                error = isInteger || RedisSize.TryParse(text, out number) ? null : NoInteger;
                return number;
            default:
                (long least, long most) = SettingValues.RangeOf(id);
                error = !isInteger ? NoInteger
                    : number < least || number > most
                        ? FormattableString.Invariant($"argument must be between {least} and {most} inclusive")
                    : null;
                return number;
        }
    }

    private static string ReadCache(string text, out string? error)
    {
        error = null;
        return ClusterOption.Evict.Write(new SettingValues { Evict = text.Length == 0 ? null : CacheKeys.ParseTyped(text, out error) });
    }

    /// <summary>Reads groups of a class of clients, two sizes and seconds. Returns the limits of subscribers, if they are there.</summary>
    private static SubscriberBuffer? ReadBuffer(string text, out string? error)
    {
        string[] words = text.ToLowerInvariant().Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        error = words.Length % 4 == 0 ? null : "Wrong number of arguments in buffer limit configuration.";
        SubscriberBuffer? found = null;
        for (int i = 0; i < words.Length && error is null; i += 4)
        {
            // No replica ever connects. Its class passes beside that of subscribers, because people copy the whole line from Redis.
            bool isOfNobody = words[i] is "slave" or "replica" && words.Contains("pubsub");
            if (words[i] is not ("normal" or "slave" or "replica" or "pubsub"))
                error = "Invalid client class specified in buffer limit configuration.";
            else if (LimitsOf(words[i + 1], words[i + 2], words[i + 3]) is not { } limits)
                error = "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
            else if (words[i] == "pubsub")
                found = limits;
            else if (limits is not { HardBytes: 0, SoftBytes: 0 } && !isOfNobody)
                error = "only the class pubsub has a limit here. The commands of other clients wait until they read their replies";
        }

        return found;
    }

    private static SubscriberBuffer? LimitsOf(string hard, string soft, string seconds) =>
        RedisSize.TryParse(hard, out long hardBytes) && RedisSize.TryParse(soft, out long softBytes)
        && int.TryParse(seconds, NumberStyles.None, CultureInfo.InvariantCulture, out int softSeconds)
            ? new SubscriberBuffer(hardBytes, softBytes, softSeconds)
            : null;
}
