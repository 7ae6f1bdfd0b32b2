using Gache.Store.Changes;
using Gache.Store.Commands;

namespace Gache.Store;

/// <summary>Keyspace notifications of the changes that apply decides by itself. A rehearsal puts its own among its effects.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The keyspace notifications that this shard publishes. It is replicated state, because each takes a revision.</summary>
    public KeyEvents Events { get; private set; }

    /// <summary>Changes up to this revision may be from below feature level 4, where a shard publishes no notifications.</summary>
    /// <remarks>It is no replicated state, and only falls. Any thread may read it.</remarks>
    public ulong LastRevisionWithoutEvents
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    } = ulong.MaxValue;

    private void NoteLevel()
    {
        if (FeatureLevel >= FeatureLevels.Fourth) LastRevisionWithoutEvents = Math.Min(LastRevisionWithoutEvents, Revision);
    }

    /// <summary>Publishes an event if its class is on. That raises <see cref="Revision"/>, so call it after the change is told.</summary>
    private void Notify(KeyEvents kind, ReadOnlySpan<byte> name, int slot, ReadOnlySpan<byte> key)
    {
        if ((Events & kind) == 0 || Databases.Of(key) == Databases.None) return;
        Publish(slot, EventTopic.Write(Events, name, stackalloc byte[EventTopic.MaxBytes]), key);
    }

    private void NotifyOfString(ReadOnlySpan<byte> name, int slot, ReadOnlySpan<byte> key, bool existed, bool setsTtl)
    {
        if (!existed) Notify(KeyEvents.New, "new"u8, slot, key);
        Notify(KeyEvents.Strings, name, slot, key);
        if (setsTtl) Notify(KeyEvents.Generic, "expire"u8, slot, key);
    }
}
