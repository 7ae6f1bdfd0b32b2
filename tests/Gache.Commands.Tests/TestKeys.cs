using System.Text;
using Gache.Commands.Scripts;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Time;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>A store on which commands are rehearsed and applied, with clocks that a test moves.</summary>
internal sealed class TestKeys : IDisposable
{
    private const int MaxEntryBytes = (14 << 20) + (64 << 10); // as in a server
    private const int MaxReplyBytes = 16 << 20;

    private readonly Random random = new(1);

    /// <summary>Creates an empty store of a feature level.</summary>
    public TestKeys(uint level = FeatureLevels.Latest) => Apply(FeatureLevels.Encode(level));

    /// <summary>The store.</summary>
    public KeyValueStore Store { get; } = new();

    /// <summary>The moment of the next command.</summary>
    public Moment Now { get; set; } = new(StoreTime: 1_000, Date: 1_800_000_000_000);

    /// <summary>The largest value.</summary>
    public int MaxValueBytes { get; init; } = 1 << 20;

    /// <summary>True if commands run as long ones.</summary>
    public bool IsLong { get; set; }

    /// <inheritdoc cref="CommandContext.AllowsLongStrings"/>
    public bool AllowsLongStrings { get; init; }

    /// <summary>False if memory is above its limit.</summary>
    public bool HasSpace { get; set; } = true;

    /// <summary>True if memory is only a little above its limit.</summary>
    public bool HasReserve { get; set; }

    /// <summary>The limit of the node; null for the one that follows from <see cref="HasSpace"/> and <see cref="HasReserve"/>.</summary>
    public Limit? Limit { get; set; }

    /// <summary>True if a disk is nearly full.</summary>
    public bool IsDiskLow { get; set; }

    /// <summary>The limits that follow from these properties.</summary>
    public BatchLimits WriteLimits => new(
        Limit ?? (HasSpace ? BatchLimits.None.Node : new(LimitKind.Data, (HasReserve ? 112L : 125) << 20, 100 << 20, 25 << 20)), IsDiskLow)
    {
        HasDiskReserve = Limit?.Kind == LimitKind.Disk,
    };

    /// <summary>The credit of the connection that sends the next commands.</summary>
    public WorkerCredit? Credit { get; set; }

    /// <summary>The measured limits of commands; null if only their work is counted.</summary>
    public CommandLimits? Limits { get; init; }

    /// <summary>The caller's rights for keys that a command does not name.</summary>
    public KeyRights Rights { get; set; } = KeyRights.All;

    /// <summary>The size of the last call's log entry; 0 if it had none.</summary>
    public int LoggedBytes { get; private set; }

    /// <summary>The counted work of the last call.</summary>
    public long Work { get; private set; }

    /// <summary>The last log entry that a call has made.</summary>
    public byte[] LastEntry { get; private set; } = [];

    /// <summary>Runs commands and checks their replies, given as "command => reply | command => reply".</summary>
    public void Play(string story)
    {
        foreach (string[] step in story.Split(" | ").Select(static step => step.Split(" => ")))
            Assert.Equal((step[0], step[1]), (step[0], Ask(step[0])));
    }

    /// <summary>Runs a command without spaces in its words. Returns the lines of its reply, without the lengths of strings.</summary>
    public string Ask(string line) => Ask(line.Split(' '));

    /// <summary>Runs a command. Returns the lines of its reply, without the lengths of strings.</summary>
    public string Ask(params string[] words)
    {
        (CommandEnd end, string reply) = Run(RandomLines.ArgsOf(words));
        Assert.Equal(CommandEnd.Done, end);
        string[] lines = reply[..^2].Split("\r\n");
        return string.Join(' ', lines.Where(static line => line == "$-1" || !line.StartsWith('$')));
    }

    /// <summary>Runs commands as one call.</summary>
    public (CommandEnd End, string Reply) Run(params RespArgs[] commands)
    {
        var keys = new Rehearsal(Store, MaxEntryBytes) { IsLong = IsLong, Limits = Limits, WriteLimits = WriteLimits };
        var reply = ReplyBuffer.Unbudgeted(keys, MaxReplyBytes);
        var call = new CommandCall([.. commands.Select(InvocationOf)])
        {
            Options = new(false, MaxValueBytes, MaxReplyBytes) { Rights = Rights },
        };
        keys.Begin(Now);
        keys.BeginCommand(call.Slot, outdated: null, call.OnlyKey);
        keys.Credit = Credit;
        call.Execute(new CommandContext(keys, reply) { Random = random, AllowsLongStrings = AllowsLongStrings });
        CommandEnd end = keys.EndCommand(out bool hasChanged);
        Assert.False(hasChanged && call.IsReadOnly);
        if (end == CommandEnd.Done) Credit?.Note(keys.CreditChange);
        Work = keys.Work;
        byte[][] effects = keys.End();
        foreach (byte[] entry in effects) Apply(LastEntry = entry);
        LoggedBytes = effects.Sum(static entry => entry.Length);
        return (end, Encoding.Latin1.GetString(reply.Written.Span));
    }

    /// <summary>Runs each command as a call of its own in one rehearsal, and refuses some. Returns the other replies.</summary>
    /// <param name="commands">The commands.</param>
    /// <param name="defersKeys">False to let the rehearsal store each record at once.</param>
    public List<string> RunInOneEntry(IEnumerable<(RespArgs Args, bool IsRefused)> commands, bool defersKeys = true)
    {
        var keys = new Rehearsal(Store, MaxEntryBytes) { WriteLimits = WriteLimits };
        List<string> replies = [];
        keys.Begin(Now);
        foreach ((RespArgs args, bool isRefused) in commands)
        {
            var reply = ReplyBuffer.Unbudgeted(keys, MaxReplyBytes);
            var call = new CommandCall([InvocationOf(args)]) { Options = new(false, MaxValueBytes, MaxReplyBytes) };
            keys.BeginCommand(call.Slot, outdated: null, defersKeys ? call.OnlyKey : default);
            call.Execute(new CommandContext(keys, reply) { Random = random });
            if (isRefused) keys.Refuse(CommandEnd.Failed);
            if (keys.EndCommand(out _) == CommandEnd.Done) replies.Add(Encoding.Latin1.GetString(reply.Written.Span));
        }

        foreach (byte[] entry in keys.End()) Apply(LastEntry = entry);
        return replies;
    }

    /// <summary>Stores a hash or a list of any size as one packed value, as earlier versions did.</summary>
    public void StorePacked(string key, ReadOnlySpan<byte> packed)
    {
        var keys = new Rehearsal(Store, MaxEntryBytes) { IsLong = true };
        keys.Begin(Now);
        keys.BeginCommand(slot: 0, outdated: null);
        keys.PutPacked(Encoding.Latin1.GetBytes(key), packed, Expiry.Never);
        Assert.Equal(CommandEnd.Done, keys.EndCommand(out _));
        foreach (byte[] entry in keys.End()) Apply(entry);
    }

    /// <summary>Returns the decision about a plain write.</summary>
    public CommandEnd Decide(byte[] command) => WriteLimits.Decide(new PlainCost(Store).Of(command, WriteLimits), null);

    /// <summary>Applies a log entry.</summary>
    public ApplyResult Apply(byte[] entry) => Store.Apply(Store.AppliedIndex + 1, entry);

    /// <summary>Moves both clocks. They differ if time passes without a leader.</summary>
    public void Pass(ulong storeMilliseconds, ulong dateMilliseconds)
    {
        Now = new Moment(Now.StoreTime + storeMilliseconds, Now.Date + dateMilliseconds);
        Apply(EffectsEntry.EncodeEmpty(Now));
    }

    /// <inheritdoc/>
    public void Dispose() => Store.Dispose();

    private static Invocation InvocationOf(RespArgs args) => new(CommandTable.Find(args.Span(0))!, args)
    {
        Script = args.Is(0, "EVAL"u8) ? Script.Compile(args[1].ToArray()) : null,
    };
}
