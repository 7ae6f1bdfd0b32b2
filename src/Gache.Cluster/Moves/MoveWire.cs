using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Links;

namespace Gache.Cluster.Moves;

/// <summary>The answer of a slot's target to its source.</summary>
internal enum MoveAnswer : byte
{
    /// <summary>There was no answer that can be read.</summary>
    None,

    /// <summary>The command is committed in the target's log.</summary>
    Done,

    /// <summary>The target owns the slot at this epoch, or owned it and went on to a later one.</summary>
    Owned,

    /// <summary>Not now, because the target does not lead its shard or has no memory. Ask again.</summary>
    Later,

    /// <summary>The stream is broken, or the import differs from what was handed over. Begin again with a higher stream number.</summary>
    BeginAnew,

    /// <summary>The target owns the slot, but was recovered since the requested epoch. It may never have had what the source handed over.</summary>
    OwnedByRecovery,

    /// <summary>The target never owned the slot, and never will at this epoch: it dropped the import of a shard that was lost. The source may serve the slot again.</summary>
    Dropped,

    /// <summary>The target still has the copy that it once handed over, because the shard that has the slot since then was recovered (<see cref="OwnedByRecovery"/>).</summary>
    HasCopy,
}

/// <summary>A call of a source to the target of one slot.</summary>
internal readonly record struct MoveCall(CallKind Kind, ReadOnlyMemory<byte> Body);

/// <summary>Encodes the calls of a move: the id of the shard that is called, then a command. A target must commit it; a source is only asked whether it did.</summary>
internal static class MoveWire
{
    public static byte[] Encode(ShardId target, ReadOnlySpan<byte> command)
    {
        byte[] body = GC.AllocateUninitializedArray<byte>(ShardId.Size + command.Length);
        var writer = new ByteWriter(ShardId.Size);
        writer.WriteUInt128(target.Value);
        writer.Written.CopyTo(body);
        command.CopyTo(body.AsSpan(ShardId.Size));
        return body;
    }

    /// <summary>Reads a call.</summary>
    /// <returns>False if the body has no command that belongs to this kind of call.</returns>
    public static bool TryParse(CallKind kind, ReadOnlySpan<byte> body, out ShardId target, out SlotCommand command)
    {
        var reader = new ByteReader(body);
        target = new ShardId(reader.ReadUInt128());
        command = default;
        return reader.IsValid && SlotCommand.TryParse(body[ShardId.Size..], out command) && command.Kind == CommandOf(kind);
    }

    /// <summary>Encodes a <see cref="CallKind.ImportBundle"/>: the kind and the body of each call. Its answer has a byte for each.</summary>
    public static ReadOnlyMemory<byte> EncodeBundle(IReadOnlyList<MoveCall> calls)
    {
        var writer = new ByteWriter(calls.Sum(static call => 1 + sizeof(uint) + call.Body.Length));
        foreach (MoveCall call in calls)
        {
            writer.WriteByte((byte)call.Kind);
            writer.WriteBlob(call.Body.Span);
        }

        return writer.WrittenMemory;
    }

    /// <summary>Reads a bundle. Returns no calls if it is malformed.</summary>
    public static IReadOnlyList<MoveCall> ParseBundle(ReadOnlyMemory<byte> body)
    {
        List<MoveCall> calls = [];
        var reader = new ByteReader(body.Span);
        while (reader.IsValid && reader.Remaining > 0 && calls.Count < KeyValueStore.MaxImports)
        {
            (var kind, int length) = ((CallKind)reader.ReadByte(), reader.ReadBlob().Length);
            calls.Add(new MoveCall(kind, body.Slice(body.Length - reader.Remaining - length, length)));
        }

        return reader.IsValid && reader.Remaining == 0 ? calls : [];
    }

    /// <summary>Reads a <see cref="CallKind.ImportLinks"/>. Returns false if the body has no command with links.</summary>
    public static bool TryParseLinks(ReadOnlySpan<byte> body, out ShardId target)
    {
        var reader = new ByteReader(body);
        target = new ShardId(reader.ReadUInt128());
        return reader.IsValid && SlotLink.ParseCommand(body[ShardId.Size..]) is not null;
    }

    /// <summary>Returns the answer to a call, or to one of the <paramref name="count"/> calls of a bundle.</summary>
    public static MoveAnswer AnswerOf(in CallResult result, int index = 0, int count = 1) =>
        result.Outcome == CallOutcome.Answered && result.Body.Length == count && result.Body.Span[index] <= (byte)MoveAnswer.HasCopy
            ? (MoveAnswer)result.Body.Span[index]
            : MoveAnswer.None;

    private static CommandKind CommandOf(CallKind kind) => kind switch
    {
        CallKind.ImportBegin => CommandKind.BeginImport,
        CallKind.ImportChunk => CommandKind.Import,
        CallKind.ImportOwn => CommandKind.TakeOver,
        CallKind.ImportDrop => CommandKind.DropImport,
        CallKind.SlotLeft => CommandKind.Release,
        _ => 0,
    };
}
