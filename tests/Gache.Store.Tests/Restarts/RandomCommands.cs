using System.Text;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Tests.Items;
using Gache.Store.Time;
using Gache.Store.Transactions;

namespace Gache.Store.Tests.Restarts;

/// <summary>Generates client commands of every kind and with every option, on few keys of few slots, so that they meet.</summary>
internal sealed class RandomCommands(Random dice)
{
    private const int KeysOfASlot = 40;
    private const int KeptForRepeats = 40;

    private static readonly string[] Tags = ["{a}", "{b}", "{c}", "{d}", "\0gache/1/{a}", "\0gache/15/{b}"];

    private readonly List<byte[]> keyed = [];
    private int numbered;

    /// <summary>Returns a slot that some of the keys belong to.</summary>
    public int NextSlot() => Slot.Of(Bytes(Pick(Tags)));

    /// <summary>Returns a command that sets a key which expires soon.</summary>
    public byte[] NextShortLived() => StoreDriver.Encode(CommandKind.Set, NextKey(Pick(Tags)), "v"u8, new WriteOptions { TtlMilliseconds = NextTtl() });

    /// <summary>Returns an entry of several writes.</summary>
    public byte[] NextJoined(KeyValueStore store) =>
        JoinedWrites.Encode([.. Enumerable.Range(0, dice.Next(60)).Select(_ => NextOnKey(store)).Where(one => JoinedWrites.MayHold(one))]);

    /// <summary>Returns a command that sets a JSON document, at a key that may hold any type.</summary>
    public byte[] NextDocument() =>
        StoreDriver.Encode(CommandKind.SetDocument, NextKey(Pick(Tags)), Bytes($"\"{new string('d', Chance(4) ? 3_000 : 3)}\""), null);

    /// <summary>Returns a random command, or repeats an earlier one with its idempotency key.</summary>
    /// <param name="store">The store, whose present revisions some conditions name.</param>
    /// <param name="now">The time that the command will get.</param>
    public byte[] Next(KeyValueStore store, ulong now)
    {
        if (keyed.Count > 0 && Chance(3)) return [.. Pick(keyed)];
        byte[] command = dice.Next(20) switch
        {
            0 => Command.EncodeTime(0),
            1 => NextRange(),
            < 6 => NextTxn(store),
            < 10 => NextEffects(store, now, isLarge: false).Single(),
            _ => NextOnKey(store),
        };
        if (Command.IsKeyed(command)) keyed.Add([.. command]);
        if (keyed.Count > KeptForRepeats) keyed.RemoveAt(0);
        return command;
    }

    /// <summary>Rehearses a few commands. Sometimes their entry is dropped, as when the leader loses its term.</summary>
    public byte[][] NextEffects(KeyValueStore store, ulong time, bool isLarge)
    {
        var now = new Moment(time, Date: 1_000_000 + time - (ulong)dice.Next(50)); // the date may go back
        var rehearsal = new Rehearsal(store, maxEntryBytes: isLarge ? 8 << 10 : 8 << 20) { IsLong = isLarge, FlushedAtOnce = 8 };
        bool mayFlush = isLarge && store.FeatureLevel >= FeatureGates.FlushInTransaction;
        rehearsal.Begin(now);
        for (int commands = isLarge ? 1 : dice.Next(1, 5); commands > 0; commands--)
        {
            rehearsal.BeginCommand(NextSlot(), null);
            for (int changes = isLarge || Chance(10) ? 40 : dice.Next(1, 4); changes > 0; changes--)
            {
                byte[] key = NextKey(Pick(Tags));
                ExpiryKind kind = Pick(Enum.GetValues<ExpiryKind>());
                var expiry = new Expiry(kind, kind == ExpiryKind.AtDate ? rehearsal.Date + NextTtl() : NextTtl()) { Pauses = Chance(2) };
                if (mayFlush && Chance(40)) rehearsal.FlushInTransaction(new DatabaseFlush(0, 0, store.ServedSlots()));
                if (Chance(4)) ChangeFields(rehearsal, key, expiry);
                else if (Chance(3)) ChangeCollection(rehearsal, key, expiry);
                else if (Chance(4)) rehearsal.Remove(key);
                else if (Chance(3)) rehearsal.SetExpiry(key, expiry);
                else rehearsal.Put(key, NextValue(), expiry);
            }

            if (Chance(8)) rehearsal.Refuse(CommandEnd.Failed);
            rehearsal.EndCommand(out _);
        }

        return rehearsal.End() is [_, ..] entries && !Chance(4) ? entries : [EffectsEntry.EncodeEmpty(now)];
    }

    /// <summary>Returns an entry that changes a few bytes of one large string, or stores it first.</summary>
    public byte[] NextRevision(KeyValueStore store, ulong time)
    {
        var rehearsal = new Rehearsal(store, maxEntryBytes: 8 << 20);
        var now = new Moment(time, Date: 1_000_000 + time);
        byte[] key = Bytes($"{Pick(Tags)}0"), value = new byte[dice.Next(3_000, 3_100)];
        value[dice.Next(value.Length)] = 1;
        rehearsal.Begin(now);
        rehearsal.BeginCommand(Slot.Of(key), null);
        rehearsal.Revise(key, value, Chance(3) ? new Expiry(ExpiryKind.After, NextTtl()) : Expiry.Keep);
        rehearsal.EndCommand(out _);
        return rehearsal.End() is [var entry] ? entry : EffectsEntry.EncodeEmpty(now);
    }

    private void ChangeCollection(Rehearsal rehearsal, byte[] key, Expiry expiry)
    {
        if ((rehearsal.Open(key, ValueKind.List) ?? rehearsal.Create(key, ValueKind.List, expiry)) is not { } list) return;
        for (int items = dice.Next(Chance(3) ? 40 : 4); items > 0; items--) list.Put([(byte)dice.Next(100)], NextValue());
        for (int runs = dice.Next(6); runs > 0; runs--)
            list.AddToRun([(byte)dice.Next(100, 110)], "300"u8);

        if (Chance(3)) list.RemoveRange(0, dice.NextInt64(list.Items + 1));
        list.Recount();
        if (Chance(3)) rehearsal.Copy(key, NextKey(Pick(Tags)), expiry, removesSource: Chance(2));
    }

    private void ChangeFields(Rehearsal rehearsal, byte[] key, Expiry expiry)
    {
        if ((rehearsal.Open(key, ValueKind.Hash) ?? rehearsal.Create(key, ValueKind.Hash, expiry)) is not { } hash) return;
        for (int fields = dice.Next(Chance(3) ? 40 : 4); fields > 0; fields--)
        {
            byte[] field = BitConverter.GetBytes(dice.NextInt64(100));
            if (hash.Put(field, [.. field, .. NextValue()])) hash.Count++;
            if (Chance(10)) continue;
            hash.SetExpiry(field, Chance(2) ? new(ExpiryKind.After, NextTtl()) : new(ExpiryKind.AtDate, rehearsal.Date + NextTtl()));
        }

        if (Chance(3)) rehearsal.Copy(key, NextKey(Pick(Tags)), expiry, removesSource: Chance(2));
    }

    private byte[] NextOnKey(KeyValueStore store)
    {
        CommandKind kind = Pick([CommandKind.Set, CommandKind.Put, CommandKind.Delete, CommandKind.Add, CommandKind.Touch]);
        byte[] key = NextKey(Pick(Tags));
        bool mayExpire = kind != CommandKind.Delete;
        ulong ttl = kind == CommandKind.Touch || (mayExpire && Chance(2)) ? NextTtl() : 0;
        var options = new WriteOptions
        {
            Condition = Chance(3) ? NextCondition(store, key) : null,
            Counter = kind == CommandKind.Add ? NextTerms() : null,
            TtlMilliseconds = ttl,
            TtlRuns = ttl != 0 && store.FeatureLevel >= FeatureGates.RunningTtls && Chance(2),
            KeepsTtl = mayExpire && ttl == 0 && Chance(2),
            IdempotencyKey = NextIdempotencyKey(),
        };
        byte[] command = StoreDriver.Encode(kind, key, kind is CommandKind.Set or CommandKind.Put ? NextValue() : [], options == new WriteOptions() ? null : options);
        return options.Condition is not null && Chance(3) ? WaitingCommand.TryOf(command) : command;
    }

    private byte[] NextTxn(KeyValueStore store)
    {
        string[] tags = Chance(2) ? [Pick(Tags), Pick(Tags)] : [Pick(Tags)];
        TxnCompare[] compare = Several(2, () => NextCompare(store, NextKey(Pick(tags))));
        TxnOperation[] then = Several(4, () => NextOperation(Pick(tags)));
        TxnOperation[] otherwise = Several(3, () => NextOperation(Pick(tags)));
        return new TxnCommand(compare, [NextOperation(Pick(tags)), .. then], otherwise, NextIdempotencyKey()).Encode();
    }

    private TxnCompare NextCompare(KeyValueStore store, byte[] key) => Chance(2) ? new TxnCompare(key, RevisionOf(store, key)) : new TxnCompare(key, null, Chance(2));

    private TxnOperation NextOperation(string tag)
    {
        TxnOperationKind kind = Pick(Enum.GetValues<TxnOperationKind>());
        bool mayExpire = kind is TxnOperationKind.Set or TxnOperationKind.Add;
        ulong ttl = kind == TxnOperationKind.Touch || (mayExpire && Chance(2)) ? NextTtl() : 0;
        return new TxnOperation(
            kind, NextKey(tag), kind == TxnOperationKind.Set ? NextValue() : default, kind == TxnOperationKind.Add ? NextTerms() : default,
            ttl, KeepsTtl: kind == TxnOperationKind.Set && ttl == 0 && Chance(2));
    }

    private byte[] NextRange()
    {
        bool isOfAll = Chance(4);
        int slot = NextSlot();
        string prefix = isOfAll ? Pick(["{", "\0", ""]) : Pick(Tags);
        return new DeleteRangeCommand(
            Bytes(prefix), new ScanPosition(isOfAll ? 0 : slot, default), isOfAll ? Slot.Count - 1 : slot, dice.Next(1, 12), dice.Next(1, 4)).Encode();
    }

    private Condition NextCondition(KeyValueStore store, byte[] key) => dice.Next(4) switch
    {
        0 => new Condition { MustExist = true },
        1 => new Condition { MustNotExist = true },
        2 => new Condition { AnyOf = new[] { RevisionOf(store, key), (ulong)dice.Next(100) } },
        _ => new Condition { NoneOf = new[] { RevisionOf(store, key) } },
    };

    private ulong RevisionOf(KeyValueStore store, byte[] key) => Chance(3) || !store.TryGet(key, out ValueRef value) ? (ulong)dice.Next(1, 100) : value.Revision;

    private CounterTerms NextTerms() => Chance(2) ? new CounterTerms(dice.Next(-3, 9)) : new CounterTerms(dice.Next(-3, 9), Min: 0, Max: 20);

    private byte[] NextIdempotencyKey() => !Chance(3) ? []
        : Chance(2) ? Bytes($"once{dice.Next(20)}")
        : Bytes($"gache:{dice.Next(2):x20}:{++numbered}:{Math.Max(1, numbered - dice.Next(8))}");

    /// <summary>Returns a value. Some have the bytes of a packed list, which are a list or a string by the store's level.</summary>
    private byte[] NextValue()
    {
        byte[] value = Chance(20) ? StoreDriver.Value(3_000, dice.Next(5)) : Bytes($"{dice.Next(12)}");
        if (value[^1] % 4 != 3) return value;
        var list = new ByteWriter();
        PackedValue.WriteHead(list, ValueKind.List);
        list.WriteBlob(value);
        return list.Written.ToArray();
    }

    private byte[] NextKey(string tag) => Bytes($"{tag}{dice.Next(KeysOfASlot)}");

    private ulong NextTtl() => (ulong)dice.Next(1, 400);

    private T[] Several<T>(int most, Func<T> next) => [.. Enumerable.Range(0, dice.Next(most + 1)).Select(_ => next())];

    private bool Chance(int oneIn) => dice.Next(oneIn) == 0;

    private T Pick<T>(IReadOnlyList<T> from) => from[dice.Next(from.Count)];

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
