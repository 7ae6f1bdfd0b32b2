using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;

namespace Gache.Node.Commands.Compat;

/// <summary>A plain read or write, as leaders of all versions take it.</summary>
internal sealed class KeyOperation(Permit permit, byte[]? write, ReadOnlyMemory<byte> key) : ShardOperation(permit, write, key)
{
    /// <inheritdoc/>
    public override bool KeepsOrderInShard => true;

    /// <summary>The error with which the operation ended; null if it was carried out, or declined by apply.</summary>
    public RespError? Error => Failure is { } failure ? RedisErrors.Of(failure)
        : Result.Kind == ShardResultKind.TooLarge ? RedisErrors.JoinedTooLarge
        : null;

    /// <summary>Drops a value that is not needed: a leader sends it all the same, unless reads are joined.</summary>
    /// <returns>The bytes that the operation holds.</returns>
    public long Trim()
    {
        if (SkipsValue) Result = Result with { Value = default };
        return Result.Value.Length;
    }

    /// <summary>Returns reads for keys of a call. If all keys of the call are in one slot, the reads see one state.</summary>
    public static IEnumerable<KeyOperation> ReadsOf(Permit permit, CommandCall call, IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        HashSet<ReadOnlyMemory<byte>> needValues = new(ByteKeys.Instance);
        foreach ((CommandRow row, RespArgs args) in call.Commands)
            foreach (int i in row.IgnoresValues ? default : row.Keys.In(args)) needValues.Add(args[i]);

        return keys.Select((key, i) =>
            new KeyOperation(permit, null, key) { IsJoined = i > 0 && call.IsOnOneSlot, SkipsValue = !needValues.Contains(key) });
    }
}
