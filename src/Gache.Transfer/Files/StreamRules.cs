using System.Globalization;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Finds the streams of a file that a server would refuse, before a command has replaced anything.</summary>
internal static class StreamRules
{
    /// <summary>Returns the items of a stream. The enumeration throws a <see cref="BadKeyException"/> at one that breaks a rule.</summary>
    public static IEnumerable<KeyItem> Check(IEnumerable<KeyItem> items)
    {
        (UInt128 lastId, long entries, KeyItemKind lastKind) = (0, 0, KeyItemKind.Entry);
        HashSet<string> groups = [];
        foreach (KeyItem item in items)
        {
            byte[][] values = item.Values;
            string? fault = item.Kind switch
            {
                _ when item.Kind < lastKind =>
                    "the lines of a stream must be in this order: entries, last id, groups, consumers, pending",
                KeyItemKind.Entry when EntryId.Parse(values[0]) <= lastId => "the ids of the entries must increase, "
                    + "starting at 0-1 or later",
                KeyItemKind.Counters when EntryId.Parse(values[0]) < lastId => "\"lastId\" is below the id of an entry",
                KeyItemKind.Counters when values[1].Length > 0 && long.Parse(values[1], CultureInfo.InvariantCulture) < entries =>
                    "\"entriesAdded\" is below the number of entries",
                KeyItemKind.Counters when values[2].Length > 0 && EntryId.Parse(values[2]) > EntryId.Parse(values[0]) =>
                    "\"maxDeletedId\" is above \"lastId\"",
                KeyItemKind.Group when !groups.Add(Convert.ToHexString(values[0])) => "two groups have the same name",
                KeyItemKind.Consumer or KeyItemKind.Pending when !groups.Contains(Convert.ToHexString(values[0])) =>
                    "a consumer or a pending entry refers to a group that is missing from \"groups\"",
                _ => null,
            };
            if (fault is not null) throw new BadKeyException(fault);
            if (item.Kind == KeyItemKind.Entry) (lastId, entries) = (EntryId.Parse(values[0]), entries + 1);
            lastKind = item.Kind;
            yield return item;
        }
    }
}
