using System.Buffers.Binary;
using Gache.Primitives;

namespace Gache.Store.Commands;

/// <summary>Reads an entry of small plain writes that a leader has proposed together. Each member then pays for one entry.</summary>
/// <remarks>
/// The body is the number of writes (2 bytes), and then each command behind its length (2). Only the entry's own time counts.
/// The writes are no transaction: apply takes each by itself, as if it had an entry of its own.
/// </remarks>
public ref struct JoinedWrites
{
    /// <summary>The most writes of an entry.</summary>
    public const int MaxCount = 256;

    /// <summary>The size of the largest write. Larger values may be read from their place in the log, so they keep their entry.</summary>
    public const int MaxWriteBytes = 1_024;

    /// <summary>The bytes of an entry without writes.</summary>
    public const int EmptyBytes = Command.HeadBytes + sizeof(ushort);

    /// <summary>The bytes that a write takes beside its command.</summary>
    public const int BytesOfWrite = sizeof(ushort);

    private ReadOnlySpan<byte> rest;

    /// <summary>The number of writes in the entry.</summary>
    public int Count { get; private init; }

    /// <summary>The command that <see cref="MoveNext"/> has reached.</summary>
    public ReadOnlySpan<byte> Current { get; private set; }

    /// <summary>Returns true if a command may be in such an entry. Members look for receipts and kept answers only in others.</summary>
    public static bool MayHold(ReadOnlySpan<byte> command) =>
        command.Length <= MaxWriteBytes && ((CommandKind)command[0]).IsOfKey() && !Command.IsTagged(command) && !Command.IsKeyed(command);

    /// <summary>Encodes an entry of commands that it <see cref="MayHold"/>.</summary>
    public static byte[] Encode(ReadOnlySpan<byte[]> commands)
    {
        Invariant.Holds(commands.Length <= MaxCount, $"an entry would have {commands.Length} writes");
        int bytes = EmptyBytes;
        foreach (byte[] command in commands) bytes += BytesOfWrite + command.Length;
        byte[] entry = GC.AllocateUninitializedArray<byte>(bytes);
        (entry[0], entry[1]) = ((byte)CommandKind.JoinedWrites, Command.Format);
        Command.StampTime(entry, 0);
        BinaryPrimitives.WriteUInt16LittleEndian(entry.AsSpan(Command.HeadBytes), (ushort)commands.Length);
        Span<byte> free = entry.AsSpan(EmptyBytes);
        foreach (byte[] command in commands)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(free, (ushort)command.Length);
            command.CopyTo(free[BytesOfWrite..]);
            free = free[(BytesOfWrite + command.Length)..];
        }

        return entry;
    }

    /// <summary>Returns the writes of a command of the log. A command of another kind has none.</summary>
    public static JoinedWrites Of(ReadOnlySpan<byte> command) => (CommandKind)command[0] != CommandKind.JoinedWrites
        ? default
        : new() { Count = BinaryPrimitives.ReadUInt16LittleEndian(command[Command.HeadBytes..]), rest = command[EmptyBytes..] };

    /// <summary>Lets <c>foreach</c> pass the writes.</summary>
    public readonly JoinedWrites GetEnumerator() => this;

    /// <summary>Goes to the next write. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        if (rest.IsEmpty) return false;
        Current = rest.Slice(BytesOfWrite, BinaryPrimitives.ReadUInt16LittleEndian(rest));
        rest = rest[(BytesOfWrite + Current.Length)..];
        return true;
    }
}
