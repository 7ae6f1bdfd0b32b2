using Gache.Store;
using Gache.Store.Slots;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;
using Gache.Transfer.Servers;

namespace Gache.Transfer.Follow;

/// <summary>Puts the events of the primaries into batches for the shards of gache. A batch ends only between two transactions.</summary>
/// <param name="target">gache.</param>
/// <param name="shards">Its shards, which this process has taken over.</param>
/// <param name="selection">The keys.</param>
/// <param name="limits">Finds the commands that gache cannot take.</param>
/// <param name="report">Counts the keys.</param>
/// <param name="poll">Is called now and then during a long removal. It may commit.</param>
internal sealed class ChangeWriter(
    RespSession target, List<TargetShard> shards, KeySelection selection, TargetLimits limits, TransferReport report, Action poll)
{
    /// <summary>The message if a cluster has changed its shards.</summary>
    public const string SlotsMoved =
        "slots have moved in the source cluster. Wait until the resharding has finished, then run the command again";

    private const int MaxCommandBytes = 24 << 20;

    private long uncommittedKeys;

    /// <summary>The number of the source's commands that were added.</summary>
    public long Changes { get; private set; }

    /// <summary>Adds an event to the batches, and commits them if one is full. After an exception nothing may be committed.</summary>
    public void Add(SourcePrimary primary, SourceEvent next)
    {
        if (next is SourceEvent.Change change) AddChange(primary, change);
        else if (next is SourceEvent.SnapshotPart part) AddPart(primary, part);
        else if (next is SourceEvent.SnapshotLoss(var loss)) ShardOf(primary, loss.Database, loss.Arguments[1]).Add(loss);
        else BeginSnapshot(primary);
        if (shards.Exists(static shard => shard.IsFull)) Commit();
    }

    /// <summary>Commits all batches.</summary>
    public void Commit()
    {
        foreach (TargetShard shard in shards.Where(static shard => shard.HasChanges)) shard.Commit();
        report.Count(KeyOutcome.Copied, uncommittedKeys);
        uncommittedKeys = 0;
    }

    private void BeginSnapshot(SourcePrimary primary)
    {
        primary.Poll(); // fails if it has become a replica, while the notes still have the id that its successor knows
        if (shards.Exists(shard => shard.Note.Positions.ContainsKey(primary.Name)))
            report.Tell(
                "the missed changes are no longer in the source's backlog, so all keys are copied again. "
                + "To avoid this, raise repl-backlog-size");
        foreach (TargetShard shard in shards) shard.Note.Positions.Remove(primary.Name);
        (primary.Position, primary.LastWriteOffset, shards[0].Note.IsComplete) = (null, 0, false);
        if (primary.CopiedKeys is not null) Remove(primary, selection, shards);
        report.Count(KeyOutcome.Copied, -(primary.CopiedKeys ?? 0));
        primary.CopiedKeys = 0;
    }

    private void AddPart(SourcePrimary primary, SourceEvent.SnapshotPart next)
    {
        next.Commands.ForEach(ShardOf(primary, next.Part.Key.Database, next.Part.Key.Name).Add);
        if (!next.Part.IsLast) return;
        primary.CopiedKeys++;
        uncommittedKeys++;
    }

    private void AddChange(SourcePrimary primary, SourceEvent.Change change)
    {
        // After a break, some shards may have this change already.
        long offset = change.Position.Offset, date = primary.DateOf(change.Position);
        List<TargetShard> behind = shards.FindAll(shard => (shard.Note.Positions.GetValueOrDefault(primary.Name)?.Offset ?? -1) < offset);

        // These commands commit by themselves. They may be repeated, but others of their transaction may not: a break needs a new copy.
        bool commits = change.Commands.Exists(static command => command.IsFlush || command.Name == "FUNCTION");
        if (commits && change.Commands.Count > 1) behind.ForEach(shard => shard.Note.Positions.Remove(primary.Name));
        foreach (SourceCommand command in change.Commands.SelectMany(whole => whole.Simplify(date)))
        {
            if (!TryAdd(primary, command, behind)) continue;
            Changes++;
            if (!command.MayBeExpiry) (primary.LastWriteOffset, shards[0].Note.IsComplete) = (offset, false);
        }

        foreach (TargetShard shard in behind) shard.Note.Positions[primary.Name] = change.Position;
        primary.Position = change.Position;
        if (commits) Commit();
    }

    /// <summary>Returns false if the command changes none of the selected keys.</summary>
    private bool TryAdd(SourcePrimary primary, SourceCommand command, List<TargetShard> behind)
    {
        if (command.Name == "FUNCTION") return TryChangeFunctions(command);
        if (command.ChangesOnlyIndexes) return false; // an event of its own has come before
        bool reachesOtherDatabases = command.Name is "FLUSHALL" or "MOVE" or "COPY" or "SWAPDB" or "EVAL" or "EVALSHA";
        if (!reachesOtherDatabases && !HasDatabase(command.Database)) return false;
        if (command.IsFlush)
        {
            Remove(primary, reachesOtherDatabases ? selection : selection with { Database = command.Database }, behind);
            return true;
        }

        List<CommandKey> keys = command.FindKeys();
        if (!keys.Exists(key => key.IsWritten && IsSelected(key))) return false;
        if (!keys.TrueForAll(IsSelected) || (command.HasPatterns && selection.Prefix is not []))
            throw command.Refusal("the command also uses keys outside --prefix or --db");
        if (!command.IsRemoval && FindFault(command, keys) is { } fault)
        {
            foreach (SourceCommand removal in command.GiveUp(fault))
                if (ShardOf(primary, removal.Database, removal.Arguments[1]) is var owner && behind.Contains(owner)) owner.Add(removal);

            return true;
        }

        TargetShard shard = ShardOf(primary, keys[0].Database, keys[0].Name);
        if (keys.Skip(1).Any(key => ShardOf(primary, key.Database, key.Name) != shard))
            throw command.Refusal("the command's keys belong to several shards of gache");
        if (behind.Contains(shard)) shard.Add(command);
        return true;

        bool IsSelected(CommandKey key) => HasDatabase(key.Database) && selection.HasPrefix(key.Name);
    }

    /// <summary>Returns the limit that a command surely breaks, or null. The shard finds the others, but each costs a batch.</summary>
    private string? FindFault(SourceCommand command, List<CommandKey> keys)
    {
        foreach (CommandKey key in keys)
        {
            if (limits.FaultOfName(key.Database, key.Name) is { } fault)
                return keys.Count == 1 ? fault : $"{command.Name} has used {LostKey.Of(key.Database, key.Name).Describe()}: {fault}";
        }

        if (command is { Name: "SET", Arguments: [_, _, var value, ..] } && limits.FaultOfString(value) is { } why) return why;
        if (command.Name != "RESTORE" && limits.FaultOfArgument(command.Arguments.Max(static one => one.Length)) is { } tooLarge)
            return tooLarge;
        return command.Bytes > MaxCommandBytes ? $"one {command.Name} command is larger than {MaxCommandBytes >> 20} MiB" : null;
    }

    /// <summary>Functions belong to no shard. So they are changed beside the batches, in a form that may be repeated.</summary>
    private bool TryChangeFunctions(SourceCommand command)
    {
        if (selection is not { Prefix: [], Database: null }) return false;
        Commit();
        shards[0].Commit(); // fails if this process no longer owns the import
        byte[][] all = command.Arguments;
        RespArgument[] arguments = command.Has(1, "LOAD") ? ["FUNCTION", "LOAD", "REPLACE", all[^1]]
            : command.Has(1, "RESTORE") && all.Length > 2 && !command.Has(3, "FLUSH") ? ["FUNCTION", "RESTORE", all[2], "REPLACE"]
            : [.. all];
        string? error = target.Run(new RespCommand(null, arguments)).Error;
        return error is null or "ERR Library not found" ? true : throw command.Refusal(error);
    }

    /// <summary>Removes the keys of a primary from some shards.</summary>
    private void Remove(SourcePrimary primary, KeySelection keys, List<TargetShard> from)
    {
        Commit();
        foreach (TargetShard shard in from)
            shard.Note.Lost.Forget(key => primary.Slots.Contains(key.Slot) && (keys.Database ?? key.Database) == key.Database);

        if (keys.Database is { } database && target.NumberOf(database) >= Databases.Count) return;
        foreach (KeyPage page in new KeyScanner(target).Scan(keys))
        {
            foreach (byte[] name in page.Names.Where(one => primary.Slots.Contains(Slot.Of(one))))
            {
                TargetShard shard = ShardOf(primary, page.Place.Database, name);
                if (from.Contains(shard)) shard.Add(SourceCommand.Removal(page.Place.Database, name));
            }

            Commit();
            poll();
        }
    }

    private bool HasDatabase(int database) => (selection.Database ?? database) == database;

    private TargetShard ShardOf(SourcePrimary primary, int database, byte[] name)
    {
        if (!primary.Slots.Contains(Slot.Of(name))) throw new TransferException(SlotsMoved);
        int slot = Databases.SlotOf(target.StoredDatabaseOf(database), name);
        return shards.Find(shard => shard.Slots.Contains(slot))!;
    }
}
