using Gache.Primitives;

namespace Gache.Store.Commands;

/// <summary>Several commands of moves in one entry. Apply takes each by itself, and one that it refuses does not stop the others.</summary>
/// <remarks>
/// The body is the encoded commands, each behind its length (4 bytes). Each is a <see cref="SlotCommand"/> or has links.
/// The answer's body has the <see cref="ApplyStatus"/> of each. The first command says whether the entry needs space.
/// </remarks>
public static class BundleCommand
{
    private const int FirstAt = Command.HeadBytes + sizeof(uint);

    /// <summary>Encodes a bundle of at least one command.</summary>
    public static byte[] Encode(IReadOnlyList<byte[]> commands)
    {
        ArgumentNullException.ThrowIfNull(commands);
        var writer = new ByteWriter(Command.HeadBytes + commands.Sum(static command => sizeof(uint) + command.Length));
        Command.WriteHead(writer, CommandKind.Bundle);
        foreach (byte[] command in commands) writer.WriteBlob(command);
        return writer.Written.ToArray();
    }

    /// <summary>Returns the commands of a bundle. Any other command is returned alone.</summary>
    public static IReadOnlyList<ReadOnlyMemory<byte>> CommandsOf(ReadOnlyMemory<byte> command)
    {
        if ((CommandKind)command.Span[0] != CommandKind.Bundle) return [command];
        List<ReadOnlyMemory<byte>> commands = [];
        var reader = new ByteReader(command.Span[Command.HeadBytes..]);
        while (reader.Remaining > 0 && reader.ReadBlob().Length is > 0 and var length)
            commands.Add(command.Slice(command.Length - reader.Remaining - length, length));

        return commands;
    }

    /// <summary>Returns the bytes that begin with the first command of a bundle. Any other command is returned as it is.</summary>
    internal static ReadOnlySpan<byte> FirstOf(ReadOnlySpan<byte> command) =>
        (CommandKind)command[0] == CommandKind.Bundle ? command[FirstAt..] : command;
}
