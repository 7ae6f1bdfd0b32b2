using Gache.Commands;
using Gache.Commands.Types.Dumps;
using Gache.Rdb;
using Gache.Replication.Paging;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Time;
using Gache.Transfer.Follow;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files.AppendOnly;

/// <summary>A store in this process that runs the commands of an append-only file. No key expires in it.</summary>
internal sealed class ScratchStore : IDisposable
{
    private const int MaxEntryBytes = 4 * StoreLimits.MaxValueBytes;
    private const int MaxReplyBytes = 1 << 30;
    private const long EndlessWork = 1L << 56;

    private readonly KeyValueStore store = new();
    private readonly LostKeys lost = new();
    private readonly List<SourceCommand> passed = [];
    private readonly Rehearsal rehearsal;
    private readonly ReplyBuffer replies;
    private readonly Moment moment;

    /// <summary>Creates an empty store. The date is that of deliveries which name none, in milliseconds since 1970.</summary>
    public ScratchStore(long date)
    {
        ScratchSpace.Temporary.Attach(store);
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        rehearsal = new Rehearsal(store, MaxEntryBytes) { IsLong = true };
        replies = ReplyBuffer.Unbudgeted(rehearsal, MaxReplyBytes);
        moment = new Moment(StoreTime: 1, Date: 1) { RealDate = (ulong)date };
    }

    /// <summary>Adds a key of the base.</summary>
    public void Load(SourceKey key)
    {
        IEnumerable<KeyPart> parts = KeyPart.Split(
            TargetLimits.Highest.Check(key), (_, reason) => Run(SourceCommand.Removal(0, key.Name, reason)));
        foreach (SourceCommand command in parts.SelectMany(SourceCommand.Writing)) Run(command);
    }

    /// <summary>Runs a command in database 0. If it fails, the keys that it writes are lost.</summary>
    public void Run(SourceCommand command)
    {
        if (command is { Name: "SET" or "APPEND", Arguments: [var name, var key, { Length: > StoreLimits.MaxValueBytes } value, ..] })
        {
            Run(new SourceCommand(0, [name, key, [], .. command.Arguments[3..]]));
            foreach (byte[] piece in value.Chunk(KeyPart.MaxBytes)) Run(new SourceCommand(0, "APPEND"u8.ToArray(), key, piece));
            return;
        }

        passed.Clear();
        lost.Filter(command, TargetLimits.Highest, passed);
        string? error = null;
        foreach (SourceCommand one in passed) error ??= Execute(one);
        if (error is null || command.IsRemoval) return;
        foreach (SourceCommand removal in command.GiveUp($"{command.Name} cannot be applied to this key: {error}")) Run(removal);
    }

    /// <summary>Returns the key with a name; null if it does not exist. Call it after the last command.</summary>
    public SourceKey? Read(byte[] name)
    {
        if (lost.ReasonOf(0, name) is { } reason) return SourceKey.Bad(0, name, reason);
        store.Trim(waits: true); // the last key was read whole
        var keys = new AppliedKeys(store);
        keys.Begin(moment with { RealDate = 0 });
        keys.BeginCommand(slot: 0, outdated: null);
        keys.AllowWork(EndlessWork);
        var context = new CommandContext(keys, replies);
        return DumpedValue.Read(context, name) is { } value
            ? RdbItems.ToKey(new RdbKey(0, name, DumpedValue.DateOf(context.Keys.Find(name).Expiry, keys.Date), value))
            : null;
    }

    /// <inheritdoc/>
    public void Dispose() => store.Dispose();

    private string? Execute(SourceCommand command)
    {
        rehearsal.Begin(moment);
        rehearsal.BeginCommand(slot: 0, outdated: null);
        rehearsal.AllowWork(EndlessWork);
        replies.BeginReply(0, MaxReplyBytes);
        var context = new CommandContext(rehearsal, replies) { Rights = KeyRights.All, AllowsLongStrings = true };
        RespError? error = Imports.Replay(context, command.ToArgs(), rehearsal);
        CommandEnd end = rehearsal.EndCommand(out _);
        foreach (byte[] entry in rehearsal.End()) store.Apply(store.AppliedIndex + 1, entry);
        return end == CommandEnd.Done ? error?.Text : context.Refusal?.Text ?? "the command is too large";
    }
}
