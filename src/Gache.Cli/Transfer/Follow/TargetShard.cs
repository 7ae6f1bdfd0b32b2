using Gache.Cli.Transfer.Model;
using Gache.Cli.Transfer.Resp;
using Gache.Commands;
using Gache.Store.Slots;

namespace Gache.Cli.Transfer.Follow;

/// <summary>One shard of gache, with the mark of its import and the next batch. Each call may be repeated without harm.</summary>
internal sealed class TargetShard
{
    /// <summary>The advice if an import cannot go on.</summary>
    public const string StartAnew = "To copy all keys anew, type gache import --abort, and then add --mirror to --follow";

    private const string Remedies = "If you can remove the cause, run the command again. " + StartAnew;

    /// <summary>A node does not repeat a long batch whose leaders were lost. The batch might be the cause, so this is bounded.</summary>
    private const int MaxRepeatsAfterLostLeader = 3;

    private readonly RespSession session;
    private readonly int slot;
    private readonly List<RespArgument> batch = [];

    private TargetShard(RespSession session, int slot)
    {
        (this.session, this.slot) = (session, slot);
        (Mark, string served) = Ask("STATE");
        Slots = SlotSet.TryParse(served, out SlotSet slots) && slots.Contains(slot)
            ? slots
            : throw new TransferException($"{session.Name} does not name the slots of its shards");
    }

    /// <summary>The slots that the shard served when it was found.</summary>
    public SlotSet Slots { get; }

    /// <summary>The mark after the last call.</summary>
    public ImportMark Mark { get; private set; }

    /// <summary>The note of the next batch. <see cref="TakeOver"/> sets it.</summary>
    public ImportNote Note { get; private set; } = null!;

    /// <summary>About the size of the next batch, in bytes.</summary>
    public long BatchBytes { get; private set; }

    /// <summary>True if the next batch would change something.</summary>
    public bool HasChanges => batch.Count > 0 || Note.Encode() != Mark.Note;

    /// <summary>Asks for all shards, in the order of their slots.</summary>
    public static List<TargetShard> FindAll(RespSession session)
    {
        List<TargetShard> shards = [];
        for (SlotSet left = SlotSet.All; left.Count > 0; left = left.Except(shards[^1].Slots))
            shards.Add(new TargetShard(session, left.Slots.First()));

        return shards;
    }

    /// <summary>Returns a digest that changes when slots move.</summary>
    public static string LayoutOf(List<TargetShard> shards) =>
        ImportNote.DigestOf(string.Join(' ', shards.Select(static one => one.Slots)));

    /// <summary>Makes this process the only one that may apply changes. Fails if the owner has changed since the last call.</summary>
    public void TakeOver(string owner, ImportNote note) => (Mark, Note) = (Ask("BEGIN", owner, Mark.Owner).Mark, note);

    /// <summary>Adds a command to the next batch.</summary>
    public void Add(SourceCommand command)
    {
        batch.AddRange(command.Database, command.Arguments.Length);
        foreach (byte[] argument in command.Arguments) batch.Add(argument);
        BatchBytes += command.Bytes;
    }

    /// <summary>Commits the batch together with the note.</summary>
    public void Commit()
    {
        Mark = Ask("APPLY", [Mark.Owner, Mark.Batch + 1, Note.Encode(), .. batch]).Mark;
        batch.Clear();
        BatchBytes = 0;
    }

    /// <summary>Reads the present mark, and leaves <see cref="Mark"/> as it is.</summary>
    public ImportMark ReadMark() => Ask("STATE").Mark;

    /// <summary>Asks the owner whether gache has all changes. Returns the number of the request.</summary>
    public long RequestFinish() => Ask("FINISH").Mark.FinishRequest;

    /// <summary>Removes the mark, if it has this owner. Null stands for any.</summary>
    public void End(string? owner) => _ = owner is null ? Ask("END") : Ask("END", owner);

    private (ImportMark Mark, string Slots) Ask(string operation, params ReadOnlySpan<RespArgument> rest)
    {
        var command = new RespCommand(null, ["IMPORT", operation, slot, .. rest]);
        RespValue reply = session.Run(command);
        for (int i = 0; i < MaxRepeatsAfterLostLeader && RespErrors.KindOf(reply.Error) == ErrorKind.EndedLeader; i++)
            reply = session.Run(command);

        if (reply.Items is [var mark, var slots]) return (ImportMark.Parse(mark.Bytes), slots.Text);
        ErrorKind? kind = RespErrors.KindOf(reply.Error);
        if (kind == ErrorKind.ImportEnded && operation == "APPLY") throw new ImportEndedException();
        throw new TransferException(kind switch
        {
            ErrorKind.ImportTakenOver => "another gache import --follow has taken the import over",
            ErrorKind.UnknownCommand => $"{session.Name} runs a version that cannot follow a server: upgrade it",
            ErrorKind.CrossShard => $"a change needs keys of several shards of gache, or slots have moved there. {StartAnew}",
            _ => $"{session.Name} refuses: {reply.Error?.TrimEnd('.')}{(operation == "APPLY" ? $". {Remedies}" : "")}",
        });
    }
}

/// <summary>Says that <c>--finish</c> or <c>--abort</c> has removed the mark of a shard.</summary>
internal sealed class ImportEndedException : Exception;
