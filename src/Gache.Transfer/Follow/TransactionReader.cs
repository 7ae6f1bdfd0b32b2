using Gache.Transfer.Resp;

namespace Gache.Transfer.Follow;

/// <summary>Reads the commands that Redis sends to a replica, or writes to an append-only file.</summary>
/// <param name="input">The bytes.</param>
/// <param name="database">The database that is selected at their start.</param>
internal sealed class TransactionReader(RespLink input, int database)
{
    private const long MaxTransactionBytes = 1 << 30;

    /// <summary>The database that is selected behind the last transaction.</summary>
    public int Database { get; private set; } = database;

    /// <summary>About the memory that the last transaction takes, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Reads the next transaction or single command. Returns the commands in it that change data.</summary>
    /// <exception cref="EndOfStreamException">The bytes end before it does.</exception>
    /// <exception cref="IOException">It is damaged or too large.</exception>
    public List<SourceCommand> Read()
    {
        List<SourceCommand> commands = [];
        bool isInTransaction = false;
        Bytes = 0;
        do
        {
            if (input.Peek() == '#')
            {
                _ = input.ReadTextLine(); // an annotation of a file, such as a timestamp
                continue;
            }

            RespValue value = input.Peek() == '*' ? input.ReadUnasked(MaxTransactionBytes - Bytes) : default;
            if (value.Error == RespValue.TooLarge) throw new IOException("a command or a transaction is larger than 1 GiB");
            if (value.Items.Length == 0) throw new IOException("expected a Redis command, but found other data");
            var command = new SourceCommand(Database, [.. value.Items.Select(static item => item.Bytes)]);
            Bytes += command.Bytes;
            if (command.Name == "SELECT") Database = (int)command.NumberAt(1);
            else if (command.Name is "MULTI" or "EXEC") isInTransaction = command.Name == "MULTI";
            else if (!command.IsWithoutEffect) commands.Add(command);
        }
        while (isInTransaction);
        return commands;
    }
}
