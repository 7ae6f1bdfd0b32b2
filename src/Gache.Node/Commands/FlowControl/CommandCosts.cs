using Gache.Commands;
using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Node.Commands.FlowControl;

/// <summary>Estimates the costs of one client's next commands from its last ones.</summary>
/// <param name="scripts">The run times of scripts, which all clients share.</param>
internal sealed class CommandCosts(ScriptTimes scripts)
{
    private (long Last, long Before) runMicroseconds; // of one command that is neither fast nor a script, in two requests

    /// <summary>The expected size of one reply.</summary>
    public long ReplyBytes { get; private set; }

    /// <summary>Adds a command to a turn.</summary>
    public void AddTo(ref TurnSize size, CommandRow row, in RespArgs args)
    {
        // One of the two times may include a pause of the leader's thread.
        long time = IsScript(row, args) ? scripts.Of(args.Span(1))
            : IsFast(row) ? 0
            : Math.Min(runMicroseconds.Last, runMicroseconds.Before);
        size.Add(time, args.Length + ReplyBytes, row.IsWrite);
    }

    /// <summary>Adds all commands of a call to a turn.</summary>
    public void AddTo(ref TurnSize size, CommandCall call)
    {
        for (int i = 0; i < call.Commands.Length; i++) AddTo(ref size, call.Commands[i].Row, call.Commands[i].Args);
        if (call.Commands.Length == 0) size.Add(0, call.Bytes, !call.IsReadOnly);
    }

    /// <summary>Learns from the operations that have got a reply.</summary>
    public void Learn(List<CommandOperation> operations)
    {
        var sums = default(Sums);
        foreach (CommandOperation operation in operations)
            if (operation is { IsDone: true, Call: { } call }) Note(ref sums, call, operation.Result.Value.Length);

        Learn(sums);
    }

    /// <summary>Learns from the calls that have got a reply.</summary>
    public void Learn(ReadOnlySpan<CommandCall> calls, ReadOnlySpan<ShardResult> ends)
    {
        var sums = default(Sums);
        for (int i = 0; i < calls.Length; i++) Note(ref sums, calls[i], ends[i].Value.Length);
        Learn(sums);
    }

    /// <summary>Records that commands were plain. Their shortcut copies no large replies.</summary>
    public void ForgetReplies() => ReplyBytes = 0;

    private static bool IsScript(CommandRow row, in RespArgs args) => row.Script != ScriptArgument.None && args.Count > 1;

    private static bool IsFast(CommandRow row) => row.Plain is not null || row.Has(CommandTraits.Fast);

    private void Note(ref Sums sums, CommandCall call, int replyBytes)
    {
        int count = call.Commands.Length, slow = 0; // only the time of the whole call is known
        if (count == 0 || replyBytes == 0) return;
        (sums.Bytes, sums.Answered) = (sums.Bytes + replyBytes, sums.Answered + count);
        for (int i = 0; i < count; i++) slow += IsFast(call.Commands[i].Row) ? 0 : 1;
        for (int i = 0; i < count && slow > 0; i++)
        {
            (CommandRow row, RespArgs args) = call.Commands[i];
            if (IsScript(row, args)) scripts.Learn(args.Span(1), call.RunMicroseconds / slow);
            else if (!IsFast(row)) (sums.Time, sums.Timed) = (sums.Time + (call.RunMicroseconds / slow), sums.Timed + 1);
        }
    }

    private void Learn(in Sums sums)
    {
        if (sums.Timed > 0) runMicroseconds = (sums.Time / sums.Timed, runMicroseconds.Last);
        if (sums.Answered > 0) ReplyBytes = sums.Bytes / sums.Answered;
    }

    /// <summary>The time of the commands that are timed, and the bytes of the replies to those that are answered.</summary>
    private record struct Sums(long Time, int Timed, long Bytes, int Answered);
}

/// <summary>The usual run times of scripts and functions, in microseconds. Any thread may use it.</summary>
/// <remarks>Two scripts may share a place in the table, and two threads may lose an update. That only makes an estimate worse.</remarks>
internal sealed class ScriptTimes
{
    /// <summary>The time of a script that has not run yet. It is high, so that new scripts cannot fill the leader's queue.</summary>
    private const int UnknownMicroseconds = 500;

    /// <summary>One run raises the estimate by at most the estimate plus this. A run may include a pause of its thread.</summary>
    private const int RiseMicroseconds = 50;

    private const int MaxHashedBytes = 4_096;

    private readonly int[] times = new int[4_096]; // 0 for unknown

    /// <summary>Returns the time of a script, which is given by its text, its hash or the name of its function.</summary>
    public int Of(ReadOnlySpan<byte> script) => times[PlaceOf(script)] is > 0 and var known ? known : UnknownMicroseconds;

    /// <summary>Records a run.</summary>
    public void Learn(ReadOnlySpan<byte> script, long microseconds)
    {
        ref int time = ref times[PlaceOf(script)];
        long next = time == 0 || microseconds < time ? microseconds : Math.Min(microseconds, (2L * time) + RiseMicroseconds);
        time = (int)Math.Clamp(next, 1, int.MaxValue);
    }

    /// <summary>Long scripts of one library often begin with the same functions, so only their ends count.</summary>
    private uint PlaceOf(ReadOnlySpan<byte> script) =>
        Crc32C.Compute(script[Math.Max(0, script.Length - MaxHashedBytes)..]) % (uint)times.Length;
}
