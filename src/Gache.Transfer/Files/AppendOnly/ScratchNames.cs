using System.IO.Hashing;
using Gache.Primitives;
using Gache.Store;
using Gache.Transfer.Follow;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files.AppendOnly;

/// <summary>Gives the keys of all databases a name in one database of the <see cref="ScratchStore"/>, however long they are.</summary>
/// <remarks>
/// Such a name begins with the number of a table. A database starts with the table of its own number. A flush gives it a new table, and
/// <c>SWAPDB</c> exchanges two. So neither has to find any key.
/// </remarks>
internal sealed class ScratchNames
{
    private readonly Dictionary<int, long> tables = []; // those that have changed since the last FLUSHALL
    private long flushes;
    private long lastFlushOfAll;

    /// <summary>The table and the real name of each key that a command uses, by its name in the store.</summary>
    public Dictionary<byte[], (long Table, byte[] Name)> Used { get; } = new(ByteKeys.Instance);

    /// <summary>Returns the name of a key in the store.</summary>
    public static byte[] NameOf(long table, byte[] name) =>
        (byte[])[.. KeyItem.Digits(table), (byte)':', .. name] is { Length: <= StoreLimits.MaxKeyBytes } whole
            ? whole
            : [.. KeyItem.Digits(table), (byte)'#', .. XxHash128.Hash(name)];

    /// <summary>Returns the database that has a table now; null if the table was flushed.</summary>
    public int? DatabaseOf(long table)
    {
        foreach ((int database, long own) in tables)
            if (own == table) return database;

        return TableOf((int)table) == table ? (int)table : null;
    }

    /// <summary>Returns to the state before the first command. The used keys stay.</summary>
    public void Rewind()
    {
        tables.Clear();
        (flushes, lastFlushOfAll) = (0, 0);
    }

    /// <summary>Follows a command on whole databases. Returns false for any other.</summary>
    public bool TryChangeDatabases(SourceCommand command)
    {
        if (command.Name == "FLUSHALL")
        {
            tables.Clear();
            lastFlushOfAll = ++flushes;
        }
        else if (command.Name == "FLUSHDB")
        {
            tables[command.Database] = (++flushes << 32) | (uint)command.Database;
        }
        else if (command.Name == "SWAPDB")
        {
            (int one, int other) = ((int)command.NumberAt(1), (int)command.NumberAt(2));
            (tables[one], tables[other]) = (TableOf(other), TableOf(one));
        }

        return command.IsFlush || command.Name == "SWAPDB";
    }

    /// <summary>Returns a command on keys as the store must run it, and adds its keys to <see cref="Used"/>.</summary>
    public SourceCommand Translate(SourceCommand command)
    {
        List<CommandKey> keys = command.FindKeys();
        if (command.Name == "MOVE") return new SourceCommand(0, "RENAMENX"u8.ToArray(), Use(keys[0]), Use(keys[1]));
        if (command.Name == "COPY") return new SourceCommand(0, command.Arguments[0], Use(keys[0]), Use(keys[1]), "REPLACE"u8.ToArray());
        byte[][] arguments = [.. command.Arguments];
        foreach (CommandKey key in keys) arguments[key.Index] = Use(key);
        for (int i = 2; command.HasPatterns && i + 1 < arguments.Length; i++)
        {
            if (command.Has(i, "STORE")) i++;
            else if ((command.Has(i, "BY") || command.Has(i, "GET")) && !command.Has(++i, "#"))
                arguments[i] = NameOf(TableOf(command.Database), arguments[i]);
        }

        return new SourceCommand(0, arguments);
    }

    private long TableOf(int database) => tables.GetValueOrDefault(database, (lastFlushOfAll << 32) | (uint)database);

    private byte[] Use(CommandKey key)
    {
        byte[] name = NameOf(TableOf(key.Database), key.Name);
        Used.TryAdd(name, (TableOf(key.Database), key.Name));
        return name;
    }
}
