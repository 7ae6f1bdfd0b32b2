using System.Text;
using Gache.Commands.Types.Documents;
using Gache.Commands.Types.Dumps;
using Gache.Commands.Types.Hashes;
using Gache.Commands.Types.Lists;
using Gache.Commands.Types.Sets;
using Gache.Commands.Types.SortedSets;
using Gache.Commands.Types.Streams;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types;

/// <summary>Describes a type of values to all code that takes keys of any type: generic commands, HTTP, import and export.</summary>
/// <remarks>Each type has one subclass, beside its commands. CONTRIBUTING.md says how to add one.</remarks>
public abstract class DataType
{
    private static readonly DataType[] ByKind = [.. Enum.GetValues<ValueKind>().Select(Create)];

    private readonly byte[] utf8Name;

    private protected DataType(ValueKind kind, string name) => (Kind, Name, utf8Name) = (kind, name, Encoding.UTF8.GetBytes(name));

    /// <summary>All types, in the order of their numbers.</summary>
    public static IReadOnlyList<DataType> All => ByKind;

    /// <summary>The number of the type in the store.</summary>
    public ValueKind Kind { get; }

    /// <summary>The name that <c>TYPE</c>, HTTP and exported files give.</summary>
    public string Name { get; }

    /// <summary>The <see cref="Name"/> in UTF-8.</summary>
    public ReadOnlySpan<byte> Utf8Name => utf8Name;

    /// <summary>The parts that an item has.</summary>
    public abstract ItemShape Shape { get; }

    /// <summary>The names of an item's parts in HTTP.</summary>
    public abstract IReadOnlyList<string> PartNames { get; }

    /// <summary>The meaning of the position in <see cref="PageCommand"/>.</summary>
    public abstract Paging Paging { get; }

    /// <summary>The command that counts the items of a collection, or the bytes of a single value.</summary>
    public abstract CommandTemplate SizeCommand { get; }

    /// <summary>The command that reads a whole key.</summary>
    public abstract CommandTemplate ReadCommand { get; }

    /// <summary>The command that creates a key or adds to it. The items follow its arguments. It has no subcommand.</summary>
    public abstract CommandTemplate AddCommand { get; }

    /// <summary>The type's rows of the <see cref="CommandTable"/>, in the order of the manual.</summary>
    internal abstract IEnumerable<CommandRow> Rows { get; }

    /// <summary>Returns the description of a type, which must be <see cref="ValueKinds.IsKnown">known</see>.</summary>
    public static DataType Of(ValueKind kind) => ByKind[(int)kind];

    /// <summary>Finds a type by its name, in upper or lower case. Returns null if gache lacks it.</summary>
    public static DataType? Find(ReadOnlySpan<byte> name)
    {
        foreach (DataType type in ByKind)
            if (Ascii.EqualsIgnoreCase(name, type.Utf8Name)) return type;

        return null;
    }

    /// <summary>Returns the command that reads a page of items for HTTP.</summary>
    /// <param name="position">The first item's rank, the cursor of a scan, or the first entry's id.</param>
    /// <param name="count">The number of items, at least 1.</param>
    public abstract CommandTemplate PageCommand(UInt128 position, uint count);

    /// <summary>Returns the reply to <c>OBJECT ENCODING</c>: the name of the form that Redis has for such a value.</summary>
    /// <param name="head">The head of the key; null if the key is one plain or packed value.</param>
    internal abstract ReadOnlySpan<byte> EncodingOf(CollectionHead? head);

    /// <summary>Reads a key of this type as the items of RDB.</summary>
    /// <param name="context">The running command.</param>
    /// <param name="found">The key.</param>
    /// <param name="items">Its items; null if it has no head, or is a document.</param>
    internal abstract RdbValue Dump(CommandContext context, StoredKey found, Collection? items);

    /// <summary>Creates a missing key from the items of a <see cref="CheckedPayload"/>. It leaves out items that have expired.</summary>
    /// <remarks>Only the code of each type writes heads and items, so no byte of a client becomes a head.</remarks>
    /// <param name="context">The running command.</param>
    /// <param name="key">The key.</param>
    /// <param name="items">The items. Enumerate them once.</param>
    /// <param name="isCreated">False if all items have expired.</param>
    /// <returns>False if the items break a rule of the type, for example with a name that comes twice.</returns>
    internal abstract bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated);

    private static DataType Create(ValueKind kind) => kind switch
    {
        ValueKind.String => new StringType(),
        ValueKind.Hash => new HashType(),
        ValueKind.List => new ListType(),
        ValueKind.Set => new SetType(),
        ValueKind.SortedSet => new SortedSetType(),
        ValueKind.Stream => new StreamType(),
        ValueKind.Json => new DocumentType(),
    };
}

/// <summary>The parts of an item. Types of the same shape share the code that reads and writes their replies and their JSON.</summary>
public enum ItemShape
{
    /// <summary>The key is no collection. Its value is its only item.</summary>
    Whole,

    /// <summary>One string.</summary>
    Element,

    /// <summary>A name and its value.</summary>
    Pair,

    /// <summary>A name and its score.</summary>
    Scored,

    /// <summary>An id, and any number of pairs.</summary>
    Entry,
}

/// <summary>The ways to read a key page by page.</summary>
public enum Paging
{
    /// <summary>The only page is one string.</summary>
    None,

    /// <summary>A page begins at a rank, as with <c>LRANGE</c>.</summary>
    ByRank,

    /// <summary>A page begins at a cursor, and names the next one, as with <c>HSCAN</c>.</summary>
    ByScan,

    /// <summary>A page begins at an entry's id, as with <c>XRANGE</c>.</summary>
    ById,
}
