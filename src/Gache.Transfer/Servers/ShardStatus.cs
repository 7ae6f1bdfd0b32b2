using System.Globalization;
using System.Text.RegularExpressions;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Holds what a server, or the primary of one shard, says about itself in <c>INFO</c>.</summary>
internal sealed partial class ShardStatus
{
    private readonly Dictionary<string, string> fields = [];

    /// <summary>Asks the node that serves a slot.</summary>
    public ShardStatus(RespSession session, int slot)
    {
        RespValue info = session.Run(new RespCommand(null, "INFO") { Slot = slot });
        foreach (string line in info.Text.Split('\n', StringSplitOptions.TrimEntries))
            if (line.Split(':', 2) is [var name, var value]) fields[name] = value;

        // Every user may send HELLO.
        Role = fields.GetValueOrDefault("role") ?? session.Run(new RespCommand(null, "HELLO", 2) { Slot = slot })["role"].Text;
        HasKeyspace = info.Text.Contains("# Keyspace", StringComparison.Ordinal);
        foreach (Match line in KeyspaceLine().Matches(info.Text))
            Databases[(int)NumberOf(line.Groups["database"])] = (NumberOf(line.Groups["keys"]), NumberOf(line.Groups["expiring"]));
    }

    /// <summary>The role in replication; empty if the server does not tell it.</summary>
    public string Role { get; }

    /// <summary>True if the server copies another one.</summary>
    public bool IsReplica => Role is "slave" or "replica";

    /// <summary>True if the server has told its <see cref="Databases"/>.</summary>
    public bool HasKeyspace { get; }

    /// <summary>The numbers of all keys and of those with an expiry, for each database that has keys.</summary>
    public SortedDictionary<int, (long Keys, long Expiring)> Databases { get; } = [];

    /// <summary>Returns a field of <c>INFO</c>; null if the server does not tell it.</summary>
    public string? this[string name] => fields.GetValueOrDefault(name);

    /// <summary>Returns a field of <c>INFO</c> that is a number; null if the server does not tell it.</summary>
    public long? Number(string name) => long.TryParse(this[name], CultureInfo.InvariantCulture, out long number) ? number : null;

    /// <summary>Returns at least how many changes clients have made since an earlier status. Keys that expire do not count.</summary>
    public long CountChangesSince(ShardStatus earlier) => UnsavedChanges >= earlier.UnsavedChanges
        ? UnsavedChanges - earlier.UnsavedChanges
        : UnsavedChanges; // the server has saved meanwhile

    private long UnsavedChanges => Number("rdb_changes_since_last_save") ?? 0;

    private static long NumberOf(Group digits) => digits.Success ? long.Parse(digits.Value, CultureInfo.InvariantCulture) : 0;

    [GeneratedRegex("^db(?<database>[0-9]{1,9}):keys=(?<keys>[0-9]{1,15})(,expires=(?<expiring>[0-9]{1,15}))?", RegexOptions.Multiline)]
    private static partial Regex KeyspaceLine();
}
