using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Changes;

namespace Gache.Store.Effects;

/// <summary>Messages of channels, and keyspace notifications. They keep their order, and follow the command's changes of keys.</summary>
public sealed partial class Rehearsal
{
    private const int WorkOfMessage = 1_024;
    private const int MaxMessagesBytes = 512 << 20;
    private const KeyEvents OfCollections = KeyEvents.Lists | KeyEvents.Sets | KeyEvents.Hashes | KeyEvents.SortedSets;

    private Dictionary<ReadOnlyMemory<byte>, bool>? existedAtLastEvent; // or before the present command, for a key without an event

    /// <inheritdoc/>
    public override void Publish(ReadOnlySpan<byte> topic, ReadOnlySpan<byte> message)
    {
        if (WriteLimits.IsDiskLow) Refuse(CommandEnd.NoSpace); // a message needs no memory, but it is in the log
        AddMessage(FirstSlot, topic, message);
    }

    /// <inheritdoc/>
    public override void Notify(KeyEvents kind, ReadOnlySpan<byte> name, ReadOnlyMemory<byte> key)
    {
        if (Events == KeyEvents.None || !TryReach(key, out int slot)) return;
        bool exists = TryFind(slot, key, out _);
        existedAtLastEvent ??= new(ByteKeys.Instance);
        bool existed = existedAtLastEvent.GetValueOrDefault(key, exists);
        existedAtLastEvent[key] = exists;
        if (exists && !existed && kind != KeyEvents.New) AddEvent(KeyEvents.New, "new"u8, slot, key.Span);
        if (existed || !name.SequenceEqual("del"u8)) AddEvent(kind, name, slot, key.Span);
        if (existed && !exists && (kind & OfCollections) != 0) AddEvent(KeyEvents.Generic, "del"u8, slot, key.Span);
    }

    private void NoteExistence(int slot, ReadOnlyMemory<byte> key)
    {
        if ((existedAtLastEvent ??= new(ByteKeys.Instance)).ContainsKey(key)) return;
        existedAtLastEvent[key] = table.Blocks.TryFind(slot, key.Span, out BlockRecord record) && !IsOver(slot, record);
    }

    /// <summary>Unlike a message, an event is taken when disk space is short. A removal must work then.</summary>
    private void AddEvent(KeyEvents kind, ReadOnlySpan<byte> name, int slot, ReadOnlySpan<byte> key)
    {
        KeyEvents wanted = Store.EventsOf(key);
        if ((wanted & kind) != 0) AddMessage(slot, EventTopic.Write(wanted, name, stackalloc byte[EventTopic.MaxBytes]), key);
    }

    private void AddMessage(int slot, ReadOnlySpan<byte> topic, ReadOnlySpan<byte> message)
    {
        Spend(WorkOfMessage + (4L * (topic.Length + message.Length)));
        long bytes = (long)messages.Length + message.Length;
        if (bytes > (mayFillGroup ? MaxMessagesBytes : MaxEntryBytes)) Refuse(CommandEnd.TooLarge);
        if (bytes > MaxEntryBytes) MayAllocate(2 * bytes); // their buffer may double
        if (!IsRefused) new KeyEffect(EffectKind.Publish, topic) { Slot = slot, Value = message }.WriteTo(messages);
    }
}
