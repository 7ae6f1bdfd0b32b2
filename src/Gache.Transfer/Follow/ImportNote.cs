using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace Gache.Transfer.Follow;

/// <summary>A place between two transactions in the changes of a primary.</summary>
/// <param name="Id">The primary's replication id.</param>
/// <param name="Offset">The number of bytes before the place.</param>
/// <param name="Database">The database that is selected there.</param>
internal sealed record SourcePosition(string Id, long Offset, int Database);

/// <summary>Says that the primary with this replication id had reached an offset by a date, in milliseconds since 1970.</summary>
internal readonly record struct OffsetSample(string Id, long Offset, long Date);

/// <summary>The text that the tool commits with each batch for a shard.</summary>
/// <param name="Source">The address of the source, without secrets.</param>
/// <param name="Selection">A digest of the prefix and the database.</param>
/// <param name="Layout">A digest of the slots of all shards of the target.</param>
internal sealed record ImportNote(string Source, string Selection, string Layout)
{
    private const char ObstacleMark = '!';

    /// <summary>The last request to finish that the tool has answered; 0 for none.</summary>
    public long AnsweredRequest { get; set; }

    /// <summary>The answer: true if all shards have all changes, false if clients still write or keys are missing.</summary>
    public bool IsComplete { get; set; }

    /// <summary>One line with the keys that were missing at the last answer; empty if none was.</summary>
    public string Obstacle { get; set; } = "";

    /// <summary>The keys that the shard lacks, although it has all changes up to its positions.</summary>
    public LostKeys Lost { get; set; } = new();

    /// <summary>The changes that the shard has, by the digest of their primary's slots. A missing primary needs a new copy.</summary>
    public Dictionary<string, SourcePosition> Positions { get; } = [];

    /// <summary>The dates of changes that are not applied yet, for the process that takes over.</summary>
    public List<OffsetSample> Samples { get; set; } = [];

    /// <summary>Returns a short name for a text.</summary>
    public static string DigestOf(string text) => Convert.ToHexString(XxHash3.Hash(Encoding.UTF8.GetBytes(text)));

    /// <summary>Returns the address of an import's source, given its shards.</summary>
    public static string SourceOf(List<TargetShard> shards) =>
        shards.Select(static shard => Parse(shard.State.Note)).FirstOrDefault(static note => note is not null)?.Source ?? "another server";

    /// <summary>Reads the text of <see cref="Encode"/>. Returns null for any other.</summary>
    public static ImportNote? Parse(string text)
    {
        if (text.Split('\n') is not [var source, var selection, var layout, var answered, var complete, .. var positions]) return null;
        if (NumberOf(answered) is not { } request) return null;
        var note = new ImportNote(source, selection, layout) { AnsweredRequest = request, IsComplete = complete == bool.TrueString };
        foreach (string line in positions.Where(line => !note.Lost.TryAddLine(line)))
        {
            if (line is [ObstacleMark, .. var obstacle])
            {
                note.Obstacle = obstacle;
                continue;
            }

            string[] parts = line.Split(' ');
            if (parts is [var id, _, _] && NumberOf(parts[1]) is { } reached && NumberOf(parts[2]) is { } date)
            {
                note.Samples.Add(new OffsetSample(id, reached, date));
                continue;
            }

            if (parts.Length != 4 || NumberOf(parts[2]) is not { } offset || NumberOf(parts[3]) is not { } database) return null;
            note.Positions[parts[0]] = new SourcePosition(parts[1], offset, (int)database);
        }

        return note;

        static long? NumberOf(string digits) => long.TryParse(digits, CultureInfo.InvariantCulture, out long number) ? number : null;
    }

    /// <summary>Returns the text. With too many lost keys it has no positions, so that the next process copies all keys anew.</summary>
    public string Encode() => $"{Source}\n{Selection}\n{Layout}\n{AnsweredRequest}\n{IsComplete}"
        + (Obstacle.Length > 0 ? $"\n{ObstacleMark}{Obstacle}" : "")
        + (Lost.Encode() is { } lost ? lost + EncodePositions() : "")
        + string.Concat(Samples.Select(static one => $"\n{one.Id} {one.Offset} {one.Date}"));

    private string EncodePositions() =>
        string.Concat(Positions.Select(static one => $"\n{one.Key} {one.Value.Id} {one.Value.Offset} {one.Value.Database}"));
}
