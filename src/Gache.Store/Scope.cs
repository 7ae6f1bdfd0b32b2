using Gache.Primitives;

namespace Gache.Store;

/// <summary>The owner of keys, channels, clients and counters: one application, the ordinary users, or all of them (P13).</summary>
/// <remarks>A login gives one scope. The default value is <see cref="Ordinary"/>, so a forgotten scope shows no application.</remarks>
public readonly record struct Scope
{
    private const int AllId = -1;
    private const int GacheId = -2;

    private readonly int id;

    private Scope(int id) => this.id = id;

    /// <summary>The users who belong to no application.</summary>
    public static Scope Ordinary => default;

    /// <summary>Everybody. It has no keys or channels of its own: it is for reports and limits.</summary>
    public static Scope All => new(AllId);

    /// <summary>True if this is one application.</summary>
    public bool IsApplication => id > 0;

    /// <summary>The id of the application; 0 for any other scope.</summary>
    public int Application => Math.Max(id, 0);

    /// <summary>The scope that a client of this one sees in reports. An ordinary user needs a role for that, and sees all.</summary>
    public Scope Observed => id == 0 ? All : this;

    /// <summary>The slot of all its keys; null if they are spread over the slots.</summary>
    public int? Slot => Databases.SlotOfApplication(Application);

    /// <summary>Returns the scope of an application's id, or <see cref="Ordinary"/> for 0.</summary>
    public static Scope Of(int application)
    {
        Invariant.Holds(application >= 0, "the id of an application is not negative");
        return new(application);
    }

    /// <summary>Returns the owner of a database. Only <see cref="All"/> includes that of <see cref="Databases.None"/>.</summary>
    public static Scope OfDatabase(int database) => new(database == Databases.None ? GacheId : database / Databases.Count);

    /// <summary>Returns the owner of a stored key. Only <see cref="All"/> includes that of gache's own keys.</summary>
    public static Scope OfKey(ReadOnlySpan<byte> key) => OfDatabase(Databases.Of(key));

    /// <summary>Reads what <see cref="WriteTo"/> wrote.</summary>
    public static Scope Read(ref ByteReader reader) => new((int)reader.ReadUInt32());

    /// <summary>Writes the scope in four bytes. An application is its id.</summary>
    public void WriteTo(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteUInt32((uint)id);
    }

    /// <summary>Returns true if this is the other scope, or <see cref="All"/>.</summary>
    public bool Includes(Scope other) => id == AllId || id == other.id;

    /// <summary>Returns the database that the clients of this scope know by a number from 0 to 15.</summary>
    public int DatabaseOf(int number)
    {
        Invariant.Holds(id >= 0, "only an application and the ordinary users have databases");
        return Databases.Of(id, number);
    }

    /// <inheritdoc/>
    /// <remarks>The text that a record has by default would print <see cref="Observed"/>, and so never end.</remarks>
    public override string ToString() => FormattableString.Invariant($"scope {id}");
}
