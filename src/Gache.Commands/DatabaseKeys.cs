using System.Runtime.CompilerServices;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands;

/// <summary>The keys of one database, by the names that its clients use. The members are those of <see cref="Keyspace"/>.</summary>
/// <param name="Stored">The keys of all databases.</param>
/// <param name="Database">Any of the <see cref="Databases"/>.</param>
public readonly record struct DatabaseKeys(Keyspace Stored, int Database)
{
    /// <inheritdoc cref="Keyspace.Date"/>
    public ulong Date => Stored.Date;

    /// <inheritdoc cref="Keyspace.IsRefused"/>
    public bool IsRefused => Stored.IsRefused;

    /// <summary>Returns the keys of another database.</summary>
    public DatabaseKeys In(int database) => new(Stored, database);

    /// <inheritdoc cref="Keyspace.Find"/>
    public StoredKey Find(ReadOnlyMemory<byte> key) => Stored.Find(Stored.KeyOf(Database, key));

    /// <inheritdoc cref="Keyspace.TryFindValue"/>
    public bool TryFindValue(ReadOnlyMemory<byte> key, out ReadOnlySpan<byte> value, out bool hasHead) =>
        Stored.TryFindValue(Stored.KeyOf(Database, key), out value, out hasHead);

    /// <summary>Reads ahead for a command whose arguments are all keys. Call it before each of them, from the index 1 on.</summary>
    public void ReadAhead(in RespArgs args, int index)
    {
        if (index % KeyValueStore.MaxExpected == 1 && args.Count - index > 1 && !IsRefused) Expect(args, index);
    }

    /// <inheritdoc cref="Keyspace.MemoryOf"/>
    public long? MemoryOf(ReadOnlyMemory<byte> key) => Stored.MemoryOf(Stored.KeyOf(Database, key));

    /// <inheritdoc cref="Keyspace.Put"/>
    public void Put(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) =>
        Stored.Put(Stored.KeyOf(Database, key), value, expiry);

    /// <inheritdoc cref="Keyspace.PutPacked"/>
    public void PutPacked(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) =>
        Stored.PutPacked(Stored.KeyOf(Database, key), value, expiry);

    /// <inheritdoc cref="Keyspace.Revise"/>
    public void Revise(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) =>
        Stored.Revise(Stored.KeyOf(Database, key), value, expiry);

    /// <inheritdoc cref="Keyspace.TryPatch"/>
    public bool TryPatch(ReadOnlyMemory<byte> key, int offset, ReadOnlySpan<byte> part) =>
        Stored.TryPatch(Stored.KeyOf(Database, key), offset, part);

    /// <inheritdoc cref="Keyspace.PutDocument"/>
    public void PutDocument(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> text, Expiry expiry) =>
        Stored.PutDocument(Stored.KeyOf(Database, key), text, expiry);

    /// <inheritdoc cref="Keyspace.SpliceDocument"/>
    public void SpliceDocument(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> splice) =>
        Stored.SpliceDocument(Stored.KeyOf(Database, key), splice);

    /// <inheritdoc cref="Keyspace.SetExpiry"/>
    public void SetExpiry(ReadOnlyMemory<byte> key, Expiry expiry) => Stored.SetExpiry(Stored.KeyOf(Database, key), expiry);

    /// <inheritdoc cref="Keyspace.Remove"/>
    public bool Remove(ReadOnlyMemory<byte> key) => Stored.Remove(Stored.KeyOf(Database, key));

    /// <inheritdoc cref="Keyspace.Open(ReadOnlyMemory{byte}, ValueKind)"/>
    public Collection? Open(ReadOnlyMemory<byte> key, ValueKind kind) => Stored.Open(Stored.KeyOf(Database, key), kind);

    /// <inheritdoc cref="Keyspace.Create"/>
    public Collection? Create(ReadOnlyMemory<byte> key, ValueKind kind, Expiry expiry) =>
        Stored.Create(Stored.KeyOf(Database, key), kind, expiry);

    /// <summary>Gives the content of a key to a key of any database (see <see cref="Keyspace.Copy"/>).</summary>
    public void Copy(ReadOnlyMemory<byte> source, DatabaseKeys targets, ReadOnlyMemory<byte> target, Expiry expiry, bool removesSource) =>
        Stored.Copy(Stored.KeyOf(Database, source), Stored.KeyOf(targets.Database, target), expiry, removesSource);

    /// <inheritdoc cref="Keyspace.Notify"/>
    public void Notify(KeyEvents kind, ReadOnlySpan<byte> name, ReadOnlyMemory<byte> key)
    {
        if (Stored.Events != KeyEvents.None) Stored.Notify(kind, name, Stored.KeyOf(Database, key));
    }

    /// <summary>Notifies of a result that has replaced a key. An empty result has removed the key, which is a <c>del</c>.</summary>
    public void NotifyOfResult(KeyEvents kind, ReadOnlySpan<byte> name, ReadOnlyMemory<byte> key)
    {
        if (Stored.Events == KeyEvents.None) return;
        if (Find(key).Exists) Notify(kind, name, key);
        else Notify(KeyEvents.Generic, "del"u8, key);
    }

    /// <summary>Removes a key, and notifies of that with <c>del</c>. Returns true if it existed.</summary>
    public bool Delete(ReadOnlyMemory<byte> key)
    {
        if (!Remove(key)) return false;
        Notify(KeyEvents.Generic, "del"u8, key);
        return true;
    }

    /// <inheritdoc cref="Keyspace.Spend"/>
    public void Spend(long bytes) => Stored.Spend(bytes);

    private void Expect(in RespArgs args, int first)
    {
        var keys = default(InlineArray16<ReadOnlyMemory<byte>>);
        int count = Math.Min(KeyValueStore.MaxExpected, args.Count - first);
        for (int i = 0; i < count; i++) keys[i] = Stored.KeyOf(Database, args[first + i]);
        Stored.Expect(keys[..count]);
    }
}
