using Gache.Rdb;
using Gache.Transfer.Follow;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Files.AppendOnly;

/// <summary>One file that Redis has written with <c>appendonly yes</c>. It has keys as RDB, or commands, or both.</summary>
/// <param name="name">Its name in messages.</param>
/// <param name="file">Its bytes, perhaps with gzip. They must seek.</param>
internal sealed class AppendOnlyFile(string name, Stream file)
{
    private long commandsAt;
    private long? commandBytes; // of whole transactions; a running server may append more

    /// <summary>Its name in messages.</summary>
    public string Name => name;

    /// <summary>True if the RDB says that it is the base of a folder. It is known after <see cref="CheckKeys"/>.</summary>
    public bool IsBase { get; private set; }

    /// <summary>True if commands follow the RDB. It is known after the first reading of the commands.</summary>
    public bool HasCommands => commandBytes > 0;

    /// <summary>The offset of an unfinished command or transaction at the end, or null. It is known at the same time.</summary>
    public long? CutAt { get; private set; }

    /// <summary>Returns true if a file begins with a command or a timestamp, or with RDB that says that commands follow.</summary>
    public static bool Recognizes(ReadOnlySpan<byte> head)
    {
        if (!RdbReader.Recognizes(head)) return head is [(byte)'*', >= (byte)'1' and <= (byte)'9', ..] || head.StartsWith("#TS:"u8);
        return HasNote(head, "aof-preamble"u8) || HasNote(head, "aof-base"u8);

        static bool HasNote(ReadOnlySpan<byte> head, ReadOnlySpan<byte> note) =>
            head.IndexOf(note) is > 0 and int at && head[(at + note.Length)..] is [0xC0, 1, ..]; // the number 1
    }

    /// <summary>Returns a reader of the RDB at the start; null if there is none.</summary>
    public RdbKeys? OpenKeys() => Rewind() is var start && RdbReader.Recognizes(start.Head) ? new RdbKeys(start.Whole, name) : null;

    /// <summary>Reads the RDB to find damage, and the start of the commands.</summary>
    /// <exception cref="TransferException">It is damaged.</exception>
    public void CheckKeys()
    {
        if (OpenKeys() is not { } keys) return;
        _ = keys.ReadAll().LongCount();
        (commandsAt, IsBase) = (keys.Offset, keys.Notes.GetValueOrDefault("aof-base") == 1);
    }

    /// <summary>Hands over the commands of all whole transactions. Each call has the same ones.</summary>
    /// <exception cref="TransferException">The file is damaged.</exception>
    public void ReadCommands(Action<SourceCommand> take)
    {
        if (commandBytes == 0) return;
        using var input = new RespLink(Rewind().Whole);
        var reader = new TransactionReader(input, database: 0);
        long end = commandsAt;
        try
        {
            while (input.ReadBytes < commandsAt) _ = input.ReadRaw(commandsAt - input.ReadBytes);
            for (; commandBytes is null || end - commandsAt < commandBytes; end = input.ReadBytes) reader.Read().ForEach(take);
        }
        catch (EndOfStreamException) when (commandBytes is null)
        {
            (commandBytes, CutAt) = (end - commandsAt, input.ReadBytes > end ? end : null);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            throw new TransferException(
                $"{name} cannot be read at byte {end}: {FileStart.ReasonOf(failure)}. "
                + "To truncate the file at that point, run redis-check-aof --fix on a copy");
        }
    }

    private FileStart Rewind()
    {
        file.Position = 0;
        return FileStart.Read(file);
    }
}
