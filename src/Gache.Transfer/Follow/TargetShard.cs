using System.Globalization;
using Gache.Commands;
using Gache.Store.Migration;
using Gache.Store.Slots;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Follow;

/// <summary>One shard of gache, with the state of its import and the next batch. Each call may be repeated without harm.</summary>
internal sealed class TargetShard
{
    /// <summary>The advice if an import cannot go on.</summary>
    public const string StartAnew = "To copy all keys again, run gache import --abort, and then import with --follow --mirror";

    private const string Remedies = "If you can fix the cause, run the command again. " + StartAnew;

    /// <summary>A node does not repeat a long batch whose leaders were lost. The batch might be the cause, so this is bounded.</summary>
    private const int MaxRepeatsAfterLostLeader = 3;

    /// <summary>A batch of this size takes the leader some milliseconds, so it does not stop the shard.</summary>
    private const int FullBatchBytes = 128 * 1024;

    /// <summary>A choice among many long members takes the leader some time, so a batch has fewer such commands.</summary>
    private const int BytesOfChoice = 1024;

    private readonly RespSession session;
    private readonly int slot;
    private readonly List<SourceCommand> batch = [];
    private TargetLimits limits = TargetLimits.Highest;
    private long batchBytes;

    private TargetShard(RespSession session, int slot, ImportedKeys? keys)
    {
        (this.session, this.slot, Keys) = (session, slot, keys);
        (State, string served) = Ask("STATE");
        Slots = SlotSet.TryParse(served, out SlotSet slots) && slots.Contains(slot)
            ? slots.Except(session.Slots.Complement())
            : throw new TransferException($"{session.Name} does not report the slots of its shards");
    }

    /// <summary>The keys of the import; null if it has not named them, and so holds all keys.</summary>
    public ImportedKeys? Keys { get; }

    /// <summary>The slots that the shard served when it was found, without those that can have none of the login's keys.</summary>
    public SlotSet Slots { get; }

    /// <summary>The state after the last call.</summary>
    public ImportState State { get; private set; }

    /// <summary>The note of the next batch. <see cref="TakeOver"/> sets it.</summary>
    public ImportNote Note { get; private set; } = null!;

    /// <summary>True if the next batch should be committed at the end of the present transaction.</summary>
    public bool IsFull => batchBytes >= FullBatchBytes;

    /// <summary>Gets each key that a committed batch has lost, and the reason.</summary>
    public Action<LostKey, string>? OnLoss { get; set; }

    /// <summary>True if the next batch would change something.</summary>
    public bool HasChanges => batch.Count > 0 || Note.Encode() != State.Note;

    /// <summary>Asks for all shards with the state of one import, in the order of their slots.</summary>
    public static List<TargetShard> FindAll(RespSession session, ImportedKeys? keys)
    {
        List<TargetShard> shards = [];
        for (SlotSet left = session.Slots; left.Count > 0; left = left.Except(shards[^1].Slots))
            shards.Add(new TargetShard(session, left.Slots.First(), keys));

        return shards;
    }

    /// <summary>Returns all shards for each unfinished import.</summary>
    /// <param name="session">gache.</param>
    /// <param name="knowsNames">False below <see cref="Store.Commands.FeatureGates.NamedImports"/>.</param>
    public static List<List<TargetShard>> FindImports(RespSession session, out bool knowsNames)
    {
        List<TargetShard> unnamed = FindAll(session, keys: null);
        List<RespValue> lists = unnamed.ConvertAll(static shard => shard.Send("LIST", []));
        if (lists.ConvertAll(static list => list.Error).Find(static text => text is not (null or CommandErrors.Syntax)) is { } error)
            throw new TransferException($"{session.Name} refuses: {error}");
        knowsNames = lists.TrueForAll(static list => list.Error is null);
        IEnumerable<string> names = lists.SelectMany(static list => list.Items).Select(static name => name.Text).Distinct();
        IEnumerable<ImportedKeys> named = names.Select(name => ImportedKeys.Parse(session.Scope, name)).OfType<ImportedKeys>();
        List<List<TargetShard>> imports = [.. named.Select(one => FindAll(session, one))];
        return [.. imports.Append(unnamed).Where(static shards => shards.Exists(static shard => shard.State.Exists))];
    }

    /// <summary>Returns the keys that an import of a selection writes in gache.</summary>
    public static ImportedKeys KeysOf(RespSession session, KeySelection selection) =>
        new(session.Scope, selection.Database is { } database ? session.NumberOf(database) : null, selection.Prefix);

    /// <summary>Returns a digest that changes when slots move.</summary>
    public static string LayoutOf(List<TargetShard> shards) =>
        ImportNote.DigestOf(string.Join(' ', shards.Select(static one => one.Slots)));

    /// <summary>Makes this process the only one that may apply changes. Fails if the owner has changed since the last call.</summary>
    public void TakeOver(string owner, ImportNote note, TargetLimits ofTarget) =>
        (State, Note, limits) = (Ask("BEGIN", owner, State.Owner).State, note, ofTarget);

    /// <summary>Adds a command to the next batch.</summary>
    public void Add(SourceCommand command)
    {
        batch.Add(command);
        batchBytes += command.Bytes + (command.ChoosesMembers ? BytesOfChoice : 0);
    }

    /// <summary>Commits the batch together with the note.</summary>
    public void Commit()
    {
        LostKeys before = Note.Lost;
        do Note.Lost = before.Copy();
        while (!TryCommit());
        batch.Clear();
        batchBytes = 0;
        foreach ((LostKey key, string reason) in Note.Lost.Added) OnLoss?.Invoke(key, reason);
    }

    /// <summary>Reads the present state, and leaves <see cref="State"/> as it is.</summary>
    public ImportState ReadState() => Ask("STATE").State;

    /// <summary>Asks the owner whether gache has all changes. Returns the number of the request.</summary>
    public long RequestFinish() => Ask("FINISH").State.FinishRequest;

    /// <summary>Stops the import, if it has this owner. Null stands for any. One without <see cref="Keys"/> loses its state.</summary>
    public void End(string? owner) => _ = owner is null ? Ask("END") : Ask("END", owner);

    /// <summary>Removes the state of an import that has stopped.</summary>
    public void Forget() => _ = Ask("FORGET");

    /// <summary>Returns false if the shard has refused the batch because of one command. The batch then has that given up.</summary>
    private bool TryCommit()
    {
        List<SourceCommand> passed = [];
        List<int> origins = [];
        for (int i = 0; i < batch.Count; i++)
        {
            Note.Lost.Filter(batch[i], limits, passed);
            while (origins.Count < passed.Count) origins.Add(i);
        }

        List<RespArgument> arguments = [State.Owner, State.Batch + 1, Note.Encode()];
        foreach (SourceCommand command in passed)
        {
            arguments.AddRange(session.NumberOf(command.Database), command.Arguments.Length);
            foreach (byte[] argument in command.Arguments) arguments.Add(argument);
        }

        RespValue reply = Send("APPLY", [.. arguments]);
        if (reply.Error?.Split(' ', 3) is [Imports.NoReplay, var digits, var reason]
            && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int index)
            && passed.ElementAtOrDefault(index) is { IsCopy: false, IsRemoval: false } refused)
        {
            batch.RemoveAt(origins[index]);
            batch.InsertRange(origins[index], refused.GiveUp(reason));
            return false;
        }

        State = Parse("APPLY", reply).State;
        return true;
    }

    private (ImportState State, string Slots) Ask(string operation, params ReadOnlySpan<RespArgument> rest) =>
        Parse(operation, Send(operation, rest));

    private RespValue Send(string operation, ReadOnlySpan<RespArgument> rest)
    {
        string place = string.Create(CultureInfo.InvariantCulture, $"{slot}{(Keys is null ? "" : "/")}{Keys?.Name}");
        var command = new RespCommand(null, ["IMPORT", operation, place, .. rest]);
        RespValue reply = session.Run(command);
        for (int i = 0; i < MaxRepeatsAfterLostLeader && RespErrors.KindOf(reply.Error) == ErrorKind.EndedLeader; i++)
            reply = session.Run(command);

        return reply;
    }

    private (ImportState State, string Slots) Parse(string operation, RespValue reply)
    {
        if (reply.Items is [var state, var slots]) return (ImportState.Parse(state.Bytes), slots.Text);
        ErrorKind? kind = RespErrors.KindOf(reply.Error);
        if (kind == ErrorKind.ImportEnded && operation == "APPLY") throw new ImportEndedException();
        throw new TransferException(kind switch
        {
            ErrorKind.ImportTakenOver => "another gache import --follow has taken over this import",
            ErrorKind.CrossShard => $"a replicated write uses keys in several gache shards, or slots have moved in gache. {StartAnew}",
            _ => $"{session.Name} refuses: {reply.Error?.TrimEnd('.')}{(operation == "APPLY" ? $". {Remedies}" : "")}",
        });
    }
}

/// <summary>Says that <c>--finish</c> or <c>--abort</c> has stopped the import at a shard.</summary>
internal sealed class ImportEndedException : Exception;
