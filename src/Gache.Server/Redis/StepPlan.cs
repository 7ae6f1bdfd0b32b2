using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Http.Many;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Server.Redis;

/// <summary>Commands that run together, and their steps. The objects are used again for the next commands, of any connection.</summary>
/// <param name="maxValueBytes">The largest value in bytes.</param>
internal sealed class StepPlan(int maxValueBytes)
{
    private const int MostKept = 64; // steps that an unused plan keeps

    private readonly List<RedisStep> own = []; // the first ones are in use
    private int used;

    /// <summary>The commands.</summary>
    public List<PlannedCommand> Commands { get; } = [];

    /// <summary>The steps of all commands.</summary>
    public List<RedisStep> Steps { get; } = [];

    /// <summary>True if a command reads.</summary>
    public bool HasReads { get; private set; }

    /// <summary>True if a command writes.</summary>
    public bool HasWrites { get; private set; }

    /// <summary>Reads the keys of steps that this node can answer.</summary>
    public KeyReads Reads { get; } = new();

    /// <summary>The writes that have begun here, each at the index of its step.</summary>
    public ValueTask<WriteAnswer>[] Writes { get; set; } = [];

    /// <summary>The reason why the present command is refused; null if it is not.</summary>
    public string? Error { get; private set; }

    /// <summary>The permit for the present command.</summary>
    public Permit Permit { get; private set; } = null!;

    /// <summary>Begins the next command.</summary>
    public void Begin(Permit permit) => (Permit, Error) = (permit, null);

    /// <summary>Refuses the command.</summary>
    /// <returns>True, because the command needs no computing.</returns>
    public bool Refuse(string why)
    {
        Error = why;
        return true;
    }

    /// <summary>Adds a read.</summary>
    /// <param name="key">The key.</param>
    /// <param name="needsValue">False if the reply needs to know only whether the key exists, and until when.</param>
    public void Read(ReadOnlyMemory<byte> key, bool needsValue = true) => Add(Next().Read(Permit, key, needsValue));

    /// <summary>Adds a read for each argument. If all these keys are in one slot, the reads see one state.</summary>
    /// <param name="args">The command: its name, then keys.</param>
    /// <param name="needsValue">False if the reply needs to know only whether the keys exist, and until when.</param>
    public bool ReadAll(in RespArgs args, bool needsValue = true)
    {
        bool areJoined = IsOnKeysOfOneSlot(args) && !Planted.IsInFlow(PlantedFault.KeysOfSlotReadApart);
        if (areJoined && args.Length > ManyLimits.MaxJoinedBytes) return Refuse(RedisErrors.JoinedTooLarge);
        for (int i = 1; i < args.Count; i++)
        {
            Read(args[i], needsValue);
            if (areJoined && i > 1) Steps[^1].Join();
        }

        return true;
    }

    /// <summary>
    /// Adds the removal of each argument. If all these keys are in one slot, transactions remove them, as few as possible.
    /// </summary>
    /// <param name="args">The command: its name, then keys.</param>
    public bool RemoveAll(in RespArgs args)
    {
        if (!IsOnKeysOfOneSlot(args))
        {
            for (int i = 1; i < args.Count; i++) Write(CommandKind.Delete, args[i]);
            return true;
        }

        for (int from = 1; from < args.Count; from += TxnCommand.MaxOperations)
        {
            var removals = new TxnOperation[Math.Min(TxnCommand.MaxOperations, args.Count - from)];
            for (int i = 0; i < removals.Length; i++) removals[i] = new TxnOperation(TxnOperationKind.Delete, args[from + i]);
            Add(Next().Txn(Permit, new TxnCommand([], removals, []).Encode(), Slot.Of(args.Span(1)), mayMake: false));
        }

        return true;
    }

    /// <summary>Adds a change of a key.</summary>
    public bool Write(CommandKind kind, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value = default, WriteOptions? options = null)
    {
        if (value.Length > maxValueBytes) return Refuse(RedisErrors.ValueTooLarge(maxValueBytes));
        Add(Next().Write(Permit, kind, key, value, options));
        return true;
    }

    /// <summary>Adds one step that sets several keys, if all of them are in one slot.</summary>
    /// <param name="args">The command: its name, then keys and values in turn.</param>
    /// <param name="onlyIfNoneExists">True if nothing is set when one of the keys exists.</param>
    public bool SetAll(in RespArgs args, bool onlyIfNoneExists)
    {
        if (args.Count % 2 == 0) return Refuse(RedisErrors.WrongCount(args.Text(0)));
        int count = args.Count / 2;
        if (count > TxnCommand.MaxOperations || args.Length > TxnCommand.MaxBytes)
            return Refuse($"ERR at most {TxnCommand.MaxOperations} keys and {TxnCommand.MaxBytes} bytes can be set together");
        var sets = new TxnOperation[count];
        for (int i = 0; i < count; i++)
        {
            ReadOnlyMemory<byte> value = args[(2 * i) + 2];
            if (value.Length > maxValueBytes) return Refuse(RedisErrors.ValueTooLarge(maxValueBytes));
            sets[i] = new TxnOperation(TxnOperationKind.Set, args[(2 * i) + 1], value);
        }

        var txn = new TxnCommand(onlyIfNoneExists ? [.. sets.Select(one => new TxnCompare(one.Key, null, Exists: false))] : [], sets, []);
        if (onlyIfNoneExists && txn.Bytes > TxnCommand.MaxBytes) return Refuse($"ERR values and keys, which count twice here, have at most {TxnCommand.MaxBytes} bytes together");
        if (txn.Slot is not { } slot) return Refuse(RedisErrors.CrossSlot);
        Add(Next().Txn(Permit, txn.Encode(), slot));
        return true;
    }

    /// <summary>Removes all commands. Nothing may still be at work for them.</summary>
    public void Clear()
    {
        for (int i = 0; i < used; i++) own[i].Forget();
        if (own.Count > MostKept)
        {
            own.RemoveRange(MostKept, own.Count - MostKept);
            own.Capacity = MostKept;
        }

        (used, HasReads, HasWrites) = (0, false, false);
        Steps.Clear();
        Commands.Clear();
        Reads.Clear();
        if (Math.Max(Steps.Capacity, Commands.Capacity) > MostKept) (Steps.Capacity, Commands.Capacity, Writes) = (0, 0, []);
    }

    private static bool IsOnKeysOfOneSlot(in RespArgs args)
    {
        if (args.Count < 3) return false;
        int slot = Slot.Of(args.Span(1));
        for (int i = 2; i < args.Count; i++)
            if (Slot.Of(args.Span(i)) != slot) return false;

        return true;
    }

    private void Add(RedisStep step)
    {
        Steps.Add(step);
        if (step.IsRead) HasReads = true;
        else HasWrites = true;
    }

    private RedisStep Next()
    {
        if (used == own.Count) own.Add(new RedisStep());
        return own[used++];
    }
}

/// <summary>A command of a plan.</summary>
/// <param name="Command">The command; null if there is none with this name.</param>
/// <param name="Args">Its words.</param>
/// <param name="First">The index of its first step.</param>
/// <param name="Count">The number of its steps.</param>
/// <param name="Error">Why it is refused; null if it is not.</param>
internal readonly record struct PlannedCommand(RedisCommand? Command, RespArgs Args, int First, int Count, string? Error);
