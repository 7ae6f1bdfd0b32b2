using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Commands.Scripts;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.WriteLimits;

namespace Gache.Commands;

/// <summary>A command with its arguments.</summary>
/// <param name="Row">The command.</param>
/// <param name="Args">Its arguments.</param>
public readonly record struct Invocation(CommandRow Row, RespArgs Args)
{
    /// <summary>The database of its keys.</summary>
    public int Database { get; init; }

    /// <summary>The script that the client's node has found for the command; null if the command has none.</summary>
    public Script? Script { get; init; }

    /// <summary>Returns the stored key that an argument names.</summary>
    public ReadOnlyMemory<byte> KeyAt(int index) => Databases.KeyOf(Database, Args[index]);

    /// <summary>The owner of the database.</summary>
    public Scope Scope => Scope.OfDatabase(Database);
}

/// <summary>A key that a client watches.</summary>
/// <param name="Key">The key, with the prefix of its database.</param>
/// <param name="Version">Its version when the client began to watch it.</param>
public readonly record struct WatchedKey(ReadOnlyMemory<byte> Key, KeyVersion Version);

/// <summary>A single command, or the commands of a transaction. It takes effect as a whole and gets one reply.</summary>
public sealed class CommandCall
{
    private readonly Invocation[] commands;
    private WatchedKey[] watched;
    private CallOptions options;
    private bool hasOneKey;

    /// <summary>Creates the call.</summary>
    /// <param name="commands">The commands. Each has a function, and its script if it needs one.</param>
    /// <param name="watched">Watched keys; null for none.</param>
    public CommandCall(Invocation[] commands, WatchedKey[]? watched = null)
    {
        (this.commands, this.watched) = (commands, watched ?? []);
        Examine();
    }

    /// <summary>The commands.</summary>
    public ImmutableArray<Invocation> Commands => ImmutableCollectionsMarshal.AsImmutableArray(commands);

    /// <summary>The watched keys. A transaction does nothing if one has changed; a single command only reports that.</summary>
    public ImmutableArray<WatchedKey> Watched => ImmutableCollectionsMarshal.AsImmutableArray(watched);

    /// <summary>True if the reply is an array of the commands' replies, or null if a watched key has changed.</summary>
    public bool IsTransaction { get; init; }

    /// <summary>The options of the client's connection and node.</summary>
    public required CallOptions Options { get => options; init => options = value; }

    /// <summary>The first stored key that the call names; empty if it names none.</summary>
    public ReadOnlyMemory<byte> FirstKey { get; private set; }

    /// <summary>The <see cref="FirstKey"/> if the call names no other key and reaches nothing else; otherwise empty.</summary>
    public ReadOnlyMemory<byte> OnlyKey => hasOneKey ? FirstKey : default;

    /// <summary>The slot of the first key. It chooses the shard.</summary>
    public int Slot { get; private set; }

    /// <summary>True if all keys of the call are surely in one slot.</summary>
    public bool IsOnOneSlot { get; private set; }

    /// <summary>True if the keys that the call names are in one slot. A script may reach others.</summary>
    public bool NamesOneSlot { get; private set; }

    /// <summary>True if no command changes keys.</summary>
    public bool IsReadOnly { get; private set; }

    /// <summary>True if each command only reads keys, or is a script. Only its run shows whether a script writes.</summary>
    /// <remarks>The other commands of the scripts' group are those that only nodes send, such as a part of a search.</remarks>
    public bool MayOnlyRead => Array.TrueForAll(commands, static one =>
        one.Row.Group == CommandGroup.Scripts ? one.Row.Script != ScriptArgument.None : one.Row.OnlyReadsKeys(one.Args));

    /// <summary>True if a command publishes a message. Scripts do not count.</summary>
    public bool Publishes { get; private set; }

    /// <summary>The number of arguments of all commands, with their names.</summary>
    public int Arguments { get; private set; }

    /// <summary>The size of the call in bytes.</summary>
    public int Bytes { get => field + (Options.Rights?.Bytes ?? 0); private set; }

    /// <summary>How long the call has run, in its longest try. The wait for disks and other nodes does not count.</summary>
    public long RunMicroseconds { get; set; }

    /// <summary>True if the call was a long read at a follower, so that its run time has held no other client.</summary>
    public bool HasRunAtFollower { get; set; }

    /// <summary>True if a script of the call has used a command that a follower cannot run, even in a try that was undone.</summary>
    public bool NeedsLeader { get; set; }

    /// <summary>The address of the client of a long request, for the log; null if it is not known.</summary>
    public string? Client { get; set; }

    /// <summary>True if the call may be split if its keys belong to several shards.</summary>
    public bool CanBeSplit => !IsTransaction && !IsOnOneSlot && Commands[0].Row.Merge switch
    {
        ReplyMerge.None => false,
        ReplyMerge.Ok => Options.SplitsMset && HasValidPairs(Commands[0].Args),
        _ => true,
    };

    /// <summary>Drops what the call of a single command refers to. Only <see cref="Renew"/> may follow.</summary>
    public void Forget()
    {
        (commands[0], options, FirstKey, Client) = (default, default, default, null);
        if (watched.Length > 0) watched = [];
    }

    /// <summary>Gives a call another command after <see cref="Forget"/>. A new object would be in no cache of the processor.</summary>
    public void Renew(in Invocation command, in CallOptions itsOptions, WatchedKey[]? itsWatched)
    {
        commands[0] = command;
        options = itsOptions;
        if (itsWatched is not null) watched = itsWatched;
        (RunMicroseconds, HasRunAtFollower, NeedsLeader) = (0, false, false);
        Examine();
    }

    /// <summary>Returns a copy with another <see cref="CallOptions.Arrival"/>.</summary>
    public CommandCall WithArrival(long arrival) =>
        new(commands, watched) { IsTransaction = IsTransaction, Options = Options with { Arrival = arrival } };

    /// <summary>Lists the stored keys that the call names. A key may come several times.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Keys()
    {
        foreach (Invocation one in Commands)
            foreach (int i in one.Row.Keys.In(one.Args)) yield return one.KeyAt(i);

        foreach (WatchedKey one in Watched) yield return one.Key;
    }

    /// <summary>Executes the commands, and writes the reply. This is the only place that calls a command's function.</summary>
    /// <returns>True if a watched key had changed, or if a single command has changed one.</returns>
    public bool Execute(CommandContext context)
    {
        context.MaxValueBytes = Math.Min(Options.MaxValueBytes, StoreLimits.MaxValueBytes);
        context.Reply.IsVersion3 = Options.IsVersion3;
        (context.Rights, context.Kinds, context.NeedsLeader) = (Options.Rights ?? KeyRights.None, null, false);
        if (context.Stored.IsLong) context.Stored.ReadAhead(Keys());
        bool hasWatchedChanged = HasWatchedChanged(context.Stored);
        if (IsTransaction && hasWatchedChanged)
        {
            context.Reply.NullArray();
            return true;
        }

        if (IsTransaction) context.Reply.Array(commands.Length);
        for (int i = 0; i < commands.Length && !context.Keys.IsRefused; i++)
        {
            ref readonly Invocation command = ref commands[i];
            if (context.Keys.Database != command.Database) context.Keys = context.Keys.In(command.Database);
            if (context.Script != command.Script) context.Script = command.Script;
            context.Stored.FreeReadData();
            (int errors, int from) = (context.Reply.Errors, context.Replies.Length);
            if (context.HasJson || !command.Row.NeedsJson) command.Row.Run!(context, command.Args);
            else context.Refuse(MissingCommands.ErrorOf(command.Args, isTurnedOff: true)); // since the client's node has checked it
            if (command.Row is { IsWrite: true, Script: ScriptArgument.None }) context.ReadByScripts?.NoteWrite();
            if (context.Reply.Errors > errors && context.IsErrorAt(from))
                context.Kinds = ReplyKinds.Add(context.Kinds, IsTransaction ? i : ReplyKinds.WholeReply, context.Reply.LastError!);
        }

        context.EndCall();
        NeedsLeader |= context.NeedsLeader;
        return hasWatchedChanged || (!IsTransaction && HasWatchedChanged(context.Stored));
    }

    /// <summary>Finds the slot, the size and the kind of the call.</summary>
    private void Examine()
    {
        (int bytes, int keys, bool reachesMore) = (0, watched.Length, false);
        (Slot, IsOnOneSlot, NamesOneSlot, IsReadOnly, Publishes, Arguments) = (-1, true, true, true, false, 0);
        foreach (ref readonly Invocation command in commands.AsSpan())
        {
            CommandRow row = command.Row;
            RespArgs args = command.Args;
            Arguments += args.Count;
            if (row.IsWrite)
            {
                Publishes |= row.Group == CommandGroup.Channels;
                IsReadOnly &= (row.AccessWith(args) & KeyAccess.Write) == 0;
            }

            if (row.ReachWith(args) is not Reach.NamedKeys and var reach)
                (reachesMore, IsOnOneSlot) = (true, IsOnOneSlot && reach != Reach.Shard);

            for (int i = 0; i < args.Count; i++) bytes += sizeof(uint) + args.LengthOf(i);
            foreach (int i in row.Keys.In(args))
            {
                keys++;
                if (NamesOneSlot) Meet(command.KeyAt(i));
            }
        }

        foreach (ref readonly WatchedKey one in watched.AsSpan())
        {
            bytes += sizeof(uint) + one.Key.Length + (2 * sizeof(ulong));
            Meet(one.Key);
        }

        (Bytes, IsOnOneSlot, hasOneKey) = (bytes, IsOnOneSlot && NamesOneSlot, keys == 1 && !reachesMore);
        if (Slot < 0 && commands.Length > 0) Slot = SlotWithoutKeys(commands[0]);
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // each call would clear the copies
    private static int SlotWithoutKeys(in Invocation command) => command.Row.SlotWithoutKeys?.Invoke(command) ?? command.Scope.Slot ?? 0;

    /// <summary>A wrong command stays whole. Otherwise one shard would refuse its part after another has written.</summary>
    private bool HasValidPairs(in RespArgs args)
    {
        for (int i = 2; i < args.Count; i += 2)
            if (args.Span(i).Length > Options.MaxValueBytes) return false;

        return args.Count % 2 == 1;
    }

    private bool HasWatchedChanged(Keyspace keys)
    {
        bool hasChanged = false;
        foreach (WatchedKey one in watched) hasChanged |= keys.HasChanged(one.Key, one.Version);
        return hasChanged;
    }

    private void Meet(ReadOnlyMemory<byte> key)
    {
        if (Slot < 0) (FirstKey, Slot) = (key, Store.Slots.Slot.Of(key.Span));
        else if (NamesOneSlot) NamesOneSlot = Store.Slots.Slot.Of(key.Span) == Slot;
    }
}

/// <summary>The options that a command gets from the client's connection and node, wherever it runs.</summary>
/// <param name="IsVersion3">True for replies in version 3 of the protocol.</param>
/// <param name="MaxValueBytes">The largest value.</param>
/// <param name="MaxReplyBytes">The largest reply.</param>
public readonly record struct CallOptions(bool IsVersion3, int MaxValueBytes, int MaxReplyBytes)
{
    /// <summary>The caller's rights, for commands that reach more than their named keys. Null allows them nothing.</summary>
    public KeyRights? Rights { get; init; }

    /// <summary>True if the client tracks keys, so that its node needs to know which ones the call has used.</summary>
    public bool ReportsKeys { get; init; }

    /// <summary>True if <c>MSET</c> may name keys of several shards. A client that sees one server cannot know the shards.</summary>
    public bool SplitsMset { get; init; }

    /// <summary>True if a lease may confirm the call, provided that it only reads. Otherwise a quorum must.</summary>
    public bool MayUseLease { get; init; }

    /// <summary>The credit of the client's connection; null if the call has no connection, or its node cannot tell the credit.</summary>
    public WorkerCredit? Credit { get; init; }

    /// <summary>The place in line of a call that has waited; otherwise 0.</summary>
    /// <remarks>For a blocking command, when it came to its node, in ticks of the date. For others, the last wake-up to yield to.</remarks>
    public long Arrival { get; init; }
}
