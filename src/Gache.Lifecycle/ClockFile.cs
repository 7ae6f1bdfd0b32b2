using System.Globalization;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication.Clocks;

namespace Gache.Lifecycle;

/// <summary>Keeps a member's <see cref="ClockNote"/> in its data folder. Without the file, a TTL only lasts longer.</summary>
internal static class ClockFile
{
    private const string Name = "clock";

    /// <summary>Replaces the file durably.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public static void Write(DataFolder folder, NodeId node, ClockNote note) =>
        folder.WriteLines(Name, [DataFolder.Format, node.ToString(), TextOf(note.Term), TextOf(note.Milliseconds), TextOf(note.Date)]);

    /// <summary>Returns the note; null if there is no file for this node, or it is damaged.</summary>
    public static ClockNote? Read(DataFolder folder, NodeId node) =>
        folder.ReadLinesIfWhole(Name) is [_, var name, var termText, var timeText, var dateText]
        && name == node.ToString()
        && ulong.TryParse(termText, CultureInfo.InvariantCulture, out ulong term)
        && ulong.TryParse(timeText, CultureInfo.InvariantCulture, out ulong time)
        && ulong.TryParse(dateText, CultureInfo.InvariantCulture, out ulong date)
            ? new ClockNote(term, time, date)
            : null;

    private static string TextOf(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
