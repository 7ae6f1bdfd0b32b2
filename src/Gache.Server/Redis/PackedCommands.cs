using Gache.Server.Access;

namespace Gache.Server.Redis;

/// <summary>Commands on small hashes and lists. Each change writes the whole value again.</summary>
internal static class PackedCommands
{
    private const Rights Both = Rights.Read | Rights.Write;

    /// <summary>Reads a hash or a list, and writes the reply.</summary>
    private delegate void ReplyOfItems(RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs args);

    /// <summary>Returns the error if the arguments of a command are wrong for any value of the key; else null.</summary>
    private delegate string? CheckOfWords(in RespArgs args);

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Changing("HSET", CommandGroup.Hashes, "key field value…", -4, "sets fields and returns how many are new", SetFields),
        Changing("HMSET", CommandGroup.Hashes, "key field value…", -4, "sets fields", SetFields),
        Changing("HSETNX", CommandGroup.Hashes, "key field value", 4, "sets a field if it does not exist", SetFields) with
        {
            HasCondition = static _ => true,
        },
        Changing("HDEL", CommandGroup.Hashes, "key field…", -3, "removes fields", RemoveFields),
        Reading("HGET", CommandGroup.Hashes, "key field", 3, "returns the value of a field", static (RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs args) => ReplyItem(reply, items, new PackedFields(items, 1).IndexOf(args[2]))),
        Reading("HMGET", CommandGroup.Hashes, "key field…", -3, "returns the values of fields", static (RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs args) =>
        {
            long bytes = 0; // a command may name a large field again and again
            int[] places = new int[args.Count - 2];
            var fields = new PackedFields(items, places.Length);
            for (int i = 0; i < places.Length; i++)
            {
                places[i] = fields.IndexOf(args[i + 2]);
                bytes += places[i] < 0 ? 0 : items[places[i] + 1].Length;
            }

            if (bytes > Math.Max(PackedItems.LengthOf(items), Http.ApiSettings.LargestBufferBytes))
            {
                reply.Error("ERR the reply has more bytes than the whole hash: name each field once");
                return;
            }

            reply.Array(places.Length);
            foreach (int at in places) ReplyItem(reply, items, at);
        }),
        Reading("HGETALL", CommandGroup.Hashes, "key", 2, "returns all fields with their values", static (RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs _) =>
        {
            reply.Map(items.Count / 2);
            foreach (ReadOnlyMemory<byte> item in items) reply.Bulk(item.Span);
        }),
        Reading("HEXISTS", CommandGroup.Hashes, "key field", 3, "returns 1 if there is such a field", static (RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs args) => reply.Number(new PackedFields(items, 1).IndexOf(args[2]) < 0 ? 0 : 1)),
        Reading("HLEN", CommandGroup.Hashes, "key", 2, "counts the fields", static (RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs _) => reply.Number(items.Count / 2)),
        Changing("RPUSH", CommandGroup.Lists, "key item…", -3, "appends items and returns their number", Append),
        Reading("LRANGE", CommandGroup.Lists, "key first last", 4, "returns items by their places", ReplyRange, static (in RespArgs args) => Numbers.TryParse(args.Span(2), out _) && Numbers.TryParse(args.Span(3), out _) ? null : RedisErrors.NotANumber),
        Reading("LLEN", CommandGroup.Lists, "key", 2, "counts the items", static (RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs _) => reply.Number(items.Count)),
    ];

    private static RedisCommand Changing(string name, CommandGroup group, string words, int arity, string does, ComputeOnKeys compute) =>
        new(name, group, words, arity, does) { Needs = Both, Keys = KeyWords.One, Compute = compute };

    private static RedisCommand Reading(string name, CommandGroup group, string words, int arity, string does, ReplyOfItems answer, CheckOfWords? check = null)
    {
        PackedKind kind = group == CommandGroup.Hashes ? PackedKind.Hash : PackedKind.List;
        return new RedisCommand(name, group, words, arity, does)
        {
            Needs = Rights.Read,
            Keys = KeyWords.One,
            Plan = (StepPlan plan, in RespArgs args) =>
            {
                if (check?.Invoke(args) is { } wrong) return plan.Refuse(wrong);
                plan.Read(args[1]);
                return true;
            },
            Reply = (RespWriter reply, ReadOnlySpan<RedisStep> steps, in RespArgs args) =>
            {
                if (Items(reply, kind, steps[0].Result.Answer.Existed, steps[0].Result.Value) is { } items) answer(reply, items, args);
            },
            Compute = (ComputedKeys keys, in RespArgs args, RespWriter reply) =>
            {
                if (check?.Invoke(args) is { } wrong)
                {
                    reply.Error(wrong);
                    return;
                }

                KeyView view = keys.Find(args[1]);
                if (Items(reply, kind, view.Exists, view.Value) is { } items) answer(reply, items, args);
            },
        };
    }

    /// <summary>Returns the items of a value, none for a key that does not exist. If the value is of another kind, writes the error and returns null.</summary>
    private static List<ReadOnlyMemory<byte>>? Items(RespWriter reply, PackedKind kind, bool exists, ReadOnlyMemory<byte> value)
    {
        if (!exists) return [];
        if (PackedItems.Read(value, out List<ReadOnlyMemory<byte>> items) == kind) return items;
        reply.Error(RedisErrors.WrongType);
        return null;
    }

    private static void ReplyItem(RespWriter reply, List<ReadOnlyMemory<byte>> items, int at)
    {
        if (at < 0) reply.Null();
        else reply.Bulk(items[at + 1].Span);
    }

    private static void ReplyRange(RespWriter reply, List<ReadOnlyMemory<byte>> items, in RespArgs args)
    {
        if (!Numbers.TryParse(args.Span(2), out long first) || !Numbers.TryParse(args.Span(3), out long last)) return; // cannot happen, because the numbers were checked before
        first = Math.Max(0, first < 0 ? items.Count + first : first);
        last = Math.Min(items.Count - 1, last < 0 ? items.Count + last : last);
        int count = last < first ? 0 : (int)(last - first + 1);
        reply.Array(count);
        for (int i = 0; i < count; i++) reply.Bulk(items[(int)first + i].Span);
    }

    private static void SetFields(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        if (args.Count % 2 != 0)
        {
            reply.Error(RedisErrors.WrongCount(args.Text(0)));
            return;
        }

        KeyView view = keys.Find(args[1]);
        if (Items(reply, PackedKind.Hash, view.Exists, view.Value) is not { } items) return;
        bool onlyNew = args.Is(0, "HSETNX"u8);
        int added = 0;
        var fields = new PackedFields(items, (args.Count - 2) / 2);
        for (int i = 2; i < args.Count; i += 2)
        {
            int at = fields.IndexOf(args[i]);
            if (at >= 0 && onlyNew) continue;
            if (at >= 0)
            {
                items[at + 1] = args[i + 1];
                continue;
            }

            fields.Add(args[i], args[i + 1]);
            added++;
        }

        if ((!onlyNew || added > 0) && !TryStore(keys, args[1], view, PackedKind.Hash, items, reply)) return;
        if (args.Is(0, "HMSET"u8)) reply.Ok();
        else reply.Number(added);
    }

    private static void RemoveFields(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        KeyView view = keys.Find(args[1]);
        if (Items(reply, PackedKind.Hash, view.Exists, view.Value) is not { } items) return;
        var fields = new PackedFields(items, args.Count - 2);
        var removed = new HashSet<int>(); // a command may name a field again
        for (int i = 2; i < args.Count; i++)
        {
            int at = fields.IndexOf(args[i]);
            if (at >= 0) removed.Add(at);
        }

        if (removed.Count > 0 && 2 * removed.Count == items.Count) keys.Remove(args[1]);
        else if (removed.Count > 0) keys.Change(args[1], PackedItems.Write(PackedKind.Hash, [.. items.Where((_, i) => !removed.Contains(i - (i % 2)))]));
        reply.Number(removed.Count);
    }

    private static void Append(ComputedKeys keys, in RespArgs args, RespWriter reply)
    {
        KeyView view = keys.Find(args[1]);
        if (Items(reply, PackedKind.List, view.Exists, view.Value) is not { } items) return;
        for (int i = 2; i < args.Count; i++) items.Add(args[i]);
        if (TryStore(keys, args[1], view, PackedKind.List, items, reply)) reply.Number(items.Count);
    }

    private static bool TryStore(ComputedKeys keys, ReadOnlyMemory<byte> key, KeyView view, PackedKind kind, List<ReadOnlyMemory<byte>> items, RespWriter reply)
    {
        if (PackedItems.LengthOf(items) > keys.MaxValueBytes)
        {
            reply.Error($"{RedisErrors.ValueTooLarge(keys.MaxValueBytes)}; a hash or a list is one value");
            return false;
        }

        byte[] value = PackedItems.Write(kind, items);
        if (view.Exists) keys.Change(key, value);
        else keys.Set(key, value, null);
        return true;
    }
}
