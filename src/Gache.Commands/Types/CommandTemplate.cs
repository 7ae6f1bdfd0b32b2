using System.Text;
using Gache.Store;

namespace Gache.Commands.Types;

/// <summary>A Redis command that lacks only its key.</summary>
/// <param name="Name">The name of the command.</param>
/// <param name="Arguments">The arguments behind the key.</param>
public sealed record CommandTemplate(string Name, params IReadOnlyList<string> Arguments)
{
    /// <summary>The argument before the key; null if there is none.</summary>
    public string? Subcommand { get; init; }

    /// <summary>Returns the name and all arguments of the command on a key.</summary>
    public byte[][] For(byte[] key)
    {
        int keyAt = Subcommand is null ? 1 : 2;
        byte[][] command = new byte[keyAt + 1 + Arguments.Count][];
        command[0] = Encoding.UTF8.GetBytes(Name);
        if (Subcommand is not null) command[1] = Encoding.UTF8.GetBytes(Subcommand);
        command[keyAt] = key;
        for (int i = 0; i < Arguments.Count; i++) command[keyAt + 1 + i] = Encoding.UTF8.GetBytes(Arguments[i]);
        return command;
    }

    /// <summary>Returns the command on a stored key, in that key's database.</summary>
    public Invocation On(ReadOnlyMemory<byte> key)
    {
        (int database, ReadOnlyMemory<byte> name) = Databases.Split(key);
        byte[][] arguments = For(name.ToArray());
        return new(CommandTable.Find(arguments[0])!, RespArgs.Of([.. arguments])) { Database = database };
    }
}
