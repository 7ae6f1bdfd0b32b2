using Gache.Store.Changes;

namespace Gache.Store;

/// <summary>Keyspace notifications of the changes that apply decides by itself. A rehearsal puts its own among its effects.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The keyspace notifications that this shard publishes. It is replicated state, because each takes a revision.</summary>
    public KeyEvents Events { get; private set; }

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
