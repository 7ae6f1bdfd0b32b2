using System.Text;
using Gache.Transfer.Follow;
using Gache.Transfer.Model;
using Xunit;

namespace Gache.Transfer.Tests;

public sealed class ImportNoteTests
{
    [Fact]
    public void A_note_with_too_many_lost_keys_asks_for_a_new_copy()
    {
        var note = new ImportNote("source", "keys", "layout") { Positions = { ["primary"] = new SourcePosition("id", 7, 0) } };
        Lose(0, 10);
        Assert.Equal((1, 10), Reread());
        Lose(10, 200);
        Assert.Equal((0, 0), Reread());

        void Lose(int first, int count)
        {
            foreach (int i in Enumerable.Range(first, count))
                note.Lost.Filter(
                    SourceCommand.Removal(0, Encoding.ASCII.GetBytes($"{i,1000}"), "too large"), TargetLimits.Highest, []);
        }

        (int, int) Reread() => ImportNote.Parse(note.Encode()) is { } read ? (read.Positions.Count, read.Lost.All.Count()) : (-1, -1);
    }
}
