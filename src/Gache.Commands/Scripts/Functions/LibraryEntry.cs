using Gache.Primitives;

namespace Gache.Commands.Scripts.Functions;

/// <summary>A function as <c>FUNCTION LIST</c> shows it.</summary>
/// <param name="Name">The name. Its case does not count.</param>
/// <param name="Description">The description; null if it has none.</param>
/// <param name="FlagBits">A bit for each of its flags, in the order of <see cref="Script.KnownFlags"/>.</param>
public sealed record FunctionEntry(string Name, byte[]? Description, byte FlagBits)
{
    /// <summary>The names of the flags.</summary>
    public IEnumerable<string> Flags => Script.KnownFlags.Where((_, bit) => (FlagBits & (1 << bit)) != 0);

    /// <summary>True if the function has the flag <c>no-writes</c>.</summary>
    internal bool IsReadOnly => (FlagBits & 1) != 0;
}

/// <summary>A library without its text.</summary>
/// <remarks>
/// Format: the name, the length of the text (4), and the number of functions (4). Each has its name, its flags (1), and whether a
/// description follows (1). Names and descriptions have their length first (4).
/// </remarks>
/// <param name="Name">The name.</param>
/// <param name="TextBytes">The length of the text.</param>
/// <param name="Functions">The functions, in the order of their registration.</param>
public sealed record LibraryEntry(string Name, uint TextBytes, IReadOnlyList<FunctionEntry> Functions)
{
    /// <summary>The length of the encoded entry.</summary>
    public long EncodedBytes => 12 + Name.Length + Functions.Sum(static one => 6L + one.Name.Length + (4 + one.Description?.Length ?? 0));

    /// <summary>Reads entries up to the first wrong one. Clients of a node without the cluster's key can store any bytes.</summary>
    public static IReadOnlyList<LibraryEntry> ReadAll(ReadOnlySpan<byte> bytes)
    {
        List<LibraryEntry> all = [];
        for (var reader = new ByteReader(bytes); reader.Remaining > 0;)
        {
            List<FunctionEntry> functions = [];
            var library = new LibraryEntry(reader.ReadText(), reader.ReadUInt32(), functions);
            for (uint left = reader.ReadUInt32(); left > 0 && reader.IsValid; left--)
            {
                (string name, byte flags) = (reader.ReadText(), reader.ReadByte());
                if (LibraryHead.ErrorOfName(name) is not null) return all;
                functions.Add(new FunctionEntry(name, reader.ReadBoolean() ? reader.ReadBlob().ToArray() : null, flags));
            }

            if (!reader.IsValid || LibraryHead.ErrorOfName(library.Name) is not null) break;
            all.Add(library);
        }

        return all;
    }

    /// <summary>Encodes entries.</summary>
    internal static ReadOnlyMemory<byte> Encode(IEnumerable<LibraryEntry> libraries)
    {
        var writer = new ByteWriter();
        foreach (LibraryEntry library in libraries)
        {
            writer.WriteText(library.Name);
            writer.WriteUInt32(library.TextBytes);
            writer.WriteUInt32((uint)library.Functions.Count);
            foreach (FunctionEntry function in library.Functions)
            {
                writer.WriteText(function.Name);
                writer.WriteByte(function.FlagBits);
                writer.WriteBoolean(function.Description is not null);
                if (function.Description is not null) writer.WriteBlob(function.Description);
            }
        }

        return writer.WrittenMemory;
    }
}
