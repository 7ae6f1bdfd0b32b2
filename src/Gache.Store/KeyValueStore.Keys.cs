using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Items;

namespace Gache.Store;

/// <summary>Commands on one key.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>Returns true if a string with these bytes is stored as a <see cref="StringRecord"/>.</summary>
    internal bool NeedsStringRecord(ReadOnlySpan<byte> value) => PackedValue.HasMagic(value) && FeatureLevel >= DataLevels.OpaqueStrings;

    private ApplyResult ApplyToKey(int slot, in CommandView view)
    {
        if (!ownership.IsServed(slot)) return new ApplyResult(ApplyStatus.NotServed, Revision, false);
        if (HasHiddenKeys) ExpireIfOver(slot, view.Key);
        ApplyResult answer = view.Kind == CommandKind.SetDocument ? SetDocument(slot, view.Key, view.Value)
            : view.Options.IsEmpty ? Write(slot, view)
            : WriteWithOptions(slot, view);
        if (table.Dues.Version != scheduledVersion) ScheduleChanged(slot);
        return answer;
    }

    private ApplyResult SetDocument(int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> text)
    {
        bool exists = table.Blocks.TryFind(slot, key, out BlockRecord present);
        if (exists && new ValueRef(present, ledger).Document.IsEmpty) return new(ApplyStatus.ConditionFailed, present.Revision, true);
        ulong revision = ++Revision;
        TellHead(slot, key, table.SetDocument(slot, key, revision, text, exists ? present.Due : 0));
        NoteChange(slot, key);
        if (!exists) Notify(KeyEvents.New, "new"u8, slot, key);
        Notify(KeyEvents.Modules, "json.set"u8, slot, key);
        return new ApplyResult(ApplyStatus.Done, revision, exists);
    }

    private ApplyResult WriteWithOptions(int slot, in CommandView view)
    {
        Invariant.Holds(WriteOptionsView.TryParse(view.Options, out WriteOptionsView options), $"entry {AppliedIndex} has options that cannot be read");
        if (TryAnswerRepeat(slot, options.Idempotency, view.Number, out ApplyResult answer)) return answer;
        answer = WriteIf(slot, view, options);
        if (options.Idempotency.IsEmpty) return answer.Status == ApplyStatus.NotANumber ? WithKindOf(slot, view.Key, answer) : answer;
        if (options.IsTry && answer.Status == ApplyStatus.ConditionFailed) return answer; // the command is tried again, so this is not its last answer
        Remember(slot, options.Idempotency, view.Number, answer);
        return answer;
    }

    /// <summary>
    /// Adds the kind of the key's value to an answer. An answer that is kept for repeats must not have it: that is state (P5).
    /// </summary>
    private ApplyResult WithKindOf(int slot, ReadOnlySpan<byte> key, in ApplyResult answer) =>
        table.Blocks.TryFind(slot, key, out BlockRecord record)
            ? answer with { Number = (long)new ValueRef(record, ledger).Kind }
            : answer;

    private ApplyResult WriteIf(int slot, in CommandView view, in WriteOptionsView options)
    {
        bool exists = table.Blocks.TryFind(slot, view.Key, out BlockRecord present);
        ulong revision = exists ? present.Revision : 0;
        if (!options.Condition.Holds(exists, revision)) return new ApplyResult(ApplyStatus.ConditionFailed, revision, exists);
        ulong newDue = options.Ttl != 0 ? DueAfter(slot, options.Ttl, options.TtlRuns) : options.KeepsTtl && exists ? present.Due : 0;
        return view.Kind switch
        {
            CommandKind.Touch when !exists => new ApplyResult(ApplyStatus.KeyNotFound, 0, false),
            CommandKind.Touch => Touch(slot, view.Key, present, newDue),
            CommandKind.Add => Add(slot, view.Key, exists, present, options.Counter!.Value, exists ? present.Due : newDue),
            _ => Write(slot, view, newDue, setsTtl: options.Ttl != 0),
        };
    }

    /// <summary>Changes only the expiry time of a key. Its value and revision stay the same, so conditions and fencing tokens stay valid.</summary>
    private ApplyResult Touch(int slot, ReadOnlySpan<byte> key, BlockRecord present, ulong newDue)
    {
        ulong revision = present.Revision;
        table.SetDue(slot, key, newDue);
        Reads?.Note(key, Revision);
        TellTouched(slot, key);
        NoteChange(slot, key);
        Notify(KeyEvents.Generic, "expire"u8, slot, key);
        return new ApplyResult(ApplyStatus.Done, revision, true);
    }

    private ApplyResult Add(int slot, ReadOnlySpan<byte> key, bool exists, BlockRecord present, CounterTerms terms, ulong newDue)
    {
        long number = 0;
        if (exists && !DecimalText.TryParse(present.NumberText, out number))
            return new ApplyResult(ApplyStatus.NotANumber, present.Revision, true);
        if (!terms.TryAdd(number, out long sum) && !Planted.Is(PlantedFault.BoundIgnored))
            return new ApplyResult(ApplyStatus.OutOfRange, exists ? present.Revision : 0, exists);

        Span<byte> text = stackalloc byte[DecimalText.MaxBytes];
        ReadOnlySpan<byte> value = DecimalText.Format(sum, text);
        table.Set(slot, key, ++Revision, value, newDue);
        NoteChange(slot, key);
        Tell(KeyChangeKind.Put, slot, key, value);
        ulong revision = Revision;
        if (Events != KeyEvents.None) NotifyOfString("incrby"u8, slot, key, exists, setsTtl: !exists && newDue != 0);
        return new ApplyResult(ApplyStatus.Done, revision, exists, sum);
    }

    private ApplyResult Write(int slot, in CommandView view, ulong newDue = 0, bool setsTtl = false, bool notifies = true)
    {
        bool existed;
        CollectionSize? size = null;
        DropItemsOf(slot, view.Key);
        if (view.Kind == CommandKind.Delete)
        {
            existed = table.Remove(slot, view.Key);
            if (existed) Revision++; // a delete of a missing key takes no revision, so a retry changes nothing
        }
        else if (NeedsStringRecord(view.Value))
        {
            existed = table.SetStringRecord(slot, view.Key, ++Revision, view.Value, newDue);
            size = new(ValueKind.String, view.Value.Length);
        }
        else
        {
            existed = table.Set(slot, view.Key, ++Revision, view.Value, newDue);
        }

        NoteChange(slot, view.Key);
        if (view.Kind != CommandKind.Delete) Tell(KeyChangeKind.Put, slot, view.Key, view.Value, size);
        else if (existed) Tell(KeyChangeKind.Delete, slot, view.Key);
        ulong revision = Revision;
        if (Events != KeyEvents.None && notifies)
        {
            if (view.Kind != CommandKind.Delete) NotifyOfString("set"u8, slot, view.Key, existed, setsTtl);
            else if (existed) Notify(KeyEvents.Generic, "del"u8, slot, view.Key);
        }

        return new ApplyResult(ApplyStatus.Done, revision, existed);
    }
}
