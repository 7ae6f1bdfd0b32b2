using System.Globalization;
using Gache.Commands;
using Gache.Store.Migration;
using Gache.Store.Slots;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Follow;

/// <summary>Runs <c>gache import --finish</c> and <c>--abort</c>. Both may be repeated after a break.</summary>
/// <param name="target">gache.</param>
/// <param name="chosen">The keys of the import that the user has named; null for the only one.</param>
/// <param name="clock">The clock.</param>
/// <param name="tell">Gets a line of progress.</param>
internal sealed class ImportEnd(RespSession target, ImportedKeys? chosen, TimeProvider clock, Action<string> tell)
{
    /// <summary>The following process commits every second. It counts as gone after this many polls without that: at least 20 s.</summary>
    private const int MaxIdlePolls = 400;

    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan SilentRelease = TimeSpan.FromSeconds(1);

    private string NoImport =>
        $"no import is in progress{(target.HidesApplications ? " outside the applications. For an application, add --app NAME" : "")}";

    /// <summary>Waits until gache has all changes, and ends the import. Returns a sentence for the user.</summary>
    public string Finish()
    {
        List<TargetShard> shards = Choose() ?? throw new TransferException(NoImport);

        // The first shard has the answer, and ends last. So this command can complete an earlier one.
        bool isRunning = shards.TrueForAll(static shard => shard.State is { Exists: true, HasStopped: false });
        ImportState state = isRunning ? AwaitAnswer(shards[0]) : shards[0].State;
        string layout = TargetShard.LayoutOf(TargetShard.FindAll(target, shards[0].Keys));
        if (ImportNote.Parse(state.Note) is not { IsComplete: true } note || note.Layout != layout)
            throw new TransferException($"slots have moved in gache, or the import was partly aborted. {TargetShard.StartAnew}");
        End(shards, state.Owner, "gache has all changes, so clients may switch now. Starting the expiry of the imported keys");
        return $"The import is finished: gache has all changes of {note.Source}.";
    }

    /// <summary>Ends the import without waiting for changes. Returns a sentence for the user.</summary>
    public string Abort()
    {
        if (Choose() is not { } shards) return $"Nothing was done: {NoImport}.";
        End(shards, owner: null, "starting the expiry of the imported keys");
        return "The import is aborted. The imported keys remain, but may be incomplete or outdated.";
    }

    private static string Describe(List<TargetShard> import)
    {
        ImportedKeys? keys = import[0].Keys;
        string database = keys?.Database is { } number ? string.Create(CultureInfo.InvariantCulture, $"--db {number} ") : "";
        string prefix = keys is { Prefix.IsEmpty: false } ? $"--prefix {TransferReport.Quote(keys.Prefix.ToArray())} " : "";
        return $"{(database + prefix is "" ? "no option " : database + prefix)}for {ImportNote.SourceOf(import)}";
    }

    /// <summary>Returns the shards of the import that the user means; null if none is unfinished.</summary>
    private List<TargetShard>? Choose()
    {
        List<List<TargetShard>> all = TargetShard.FindImports(target, out _);
        if (all.Count == 0) return null;
        if (all.FindAll(one => chosen is null || chosen.Name == one[0].Keys?.Name) is [var only]) return only;
        string cause = chosen is null ? "several imports are unfinished" : "no unfinished import has these keys";
        throw new TransferException($"{cause}. Use {string.Join(", or ", all.Select(Describe))}");
    }

    /// <summary>The states go last, so that the alarm stays until no date is held.</summary>
    private void End(List<TargetShard> shards, string? owner, string progress)
    {
        for (int i = shards.Count - 1; i >= 0; i--) shards[i].End(owner);
        if (shards[0].Keys is null) return;
        ReleaseDates(progress);
        for (int i = shards.Count - 1; i >= 0; i--) shards[i].Forget();
    }

    /// <summary>Asks the present owner of each slot, because a slot may have moved with its held dates.</summary>
    private void ReleaseDates(string progress)
    {
        (long began, bool hasTold) = (clock.GetTimestamp(), false);
        for ((long slot, byte[] after) = (target.Slots.Slots.First(), []); slot < Slot.Count;)
        {
            RespValue reply = target.Run(new RespCommand(null, "IMPORT", "RELEASE", slot, after));
            if (reply.Items is not [var nextSlot, var lastKey])
            {
                throw new TransferException(
                    $"the import has stopped, but its keys do not expire yet: {reply.Error?.TrimEnd('.')}. Run the command again");
            }

            (slot, after) = (nextSlot.Number!.Value, lastKey.Bytes);
            if (hasTold || clock.GetElapsedTime(began) < SilentRelease) continue;
            tell(progress);
            hasTold = true;
        }
    }

    private ImportState AwaitAnswer(TargetShard first)
    {
        long request = first.RequestFinish();
        ImportState last = first.State;
        for (int idle = 0; idle < MaxIdlePolls; Task.Delay(PollPause, clock).Wait())
        {
            ImportState state = first.ReadState();
            if (!state.Exists || state.HasStopped) throw new TransferException("another command has already ended the import");
            (idle, last) = (state == last ? idle + 1 : 0, state);
            if (ImportNote.Parse(state.Note) is not { } note || note.AnsweredRequest < request) continue;
            if (note.IsComplete) return state;
            throw new TransferException(note.Obstacle.Length == 0
                ? $"clients still write to {note.Source}. Stop those clients, and run the command again"
                : $"some keys or indexes of {note.Source} cannot be migrated: {note.Obstacle}. "
                    + "Remove or change them in the source, and run the command again");
        }

        throw new TransferException("gache import --follow does not answer. Start it again, or abort the import with --abort");
    }
}
