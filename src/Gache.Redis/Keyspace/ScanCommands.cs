using System.Globalization;
using Gache.Commands;
using Gache.Commands.Types;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Slots;
using static Gache.Commands.CommandTraits;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Keyspace;

/// <summary>Commands that list or count a database's keys. <see cref="RedisSession.FindKeys"/> says which shards they cover.</summary>
internal static class ScanCommands
{
    /// <summary>RANDOMKEY chooses among this many keys, from a random slot on.</summary>
    private const int RandomChoices = 16;

    /// <summary>If those keys are all of one slot, it chooses among this many of that slot, so that it reaches the later ones.</summary>
    private const int RandomChoicesInSlot = 256;

    /// <summary>Stands for a type that no key has.</summary>
    private const ValueKind NoType = (ValueKind)byte.MaxValue;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("SCAN", "cursor [MATCH pattern] [COUNT keys] [TYPE type]", -2, "lists keys, page by page", ScanAsync) with
        {
            IsScriptInTransaction = false, // the cursors of a script mean something else
        },
        Of("KEYS", "pattern", 2, "lists all keys that match a pattern", ListAsync, Dangerous) with { RunsInParts = true },
        Of("RANDOMKEY", "", 1, "returns an arbitrary key", ChooseAsync),
        Of("DBSIZE", "", 1, "counts the keys", CountAsync, Fast) with { NeedsInManual = "`--observe` or `--read ''`" },
    ];

    /// <summary>Replies with the first keys of a slot. That needs the right to read all keys (P13).</summary>
    public static Task ListSlotAsync(RedisSession session, int slot, long maxKeys, RespWriter reply) =>
        ListAsync(session, new KeyListing(session, "*"u8.ToArray()) { OnlySlot = slot, MustBeWhole = true }, maxKeys, reply);

    /// <summary>Counts keys in the state that is applied at this node.</summary>
    public static async Task CountAppliedAsync(RedisSession session, Func<KeyValueStore, long> count, RespWriter reply)
    {
        RespError? wrong = session.Login.Identify(out Grant grant);
        Permit? permit = wrong is null ? grant.ForCommand(Rights.Observe) : null;
        if (wrong is null && permit is null) wrong = RedisErrors.Of(Refused.OfRole(grant, Rights.Observe));
        if (session.Host.FindShard(out RespError none) is not { } own || permit is null)
        {
            reply.Error(wrong ?? none);
            return;
        }

        Inspected<string> seen =
            await own.InspectOwnAsync(permit, (store, _) => count(store).ToString(CultureInfo.InvariantCulture)).ConfigureAwait(false);
        if (seen.Refusal is { } refusal) reply.Error(RedisErrors.Of(Declined.Of(refusal)));
        else reply.Number(long.Parse(seen.Seen!, CultureInfo.InvariantCulture));
    }

    private static RedisCommand Of(
        string name, string syntax, int arity, string summary, AnswerLater answer, CommandTraits traits = default) =>
        new(name, CommandGroup.Keys, syntax, arity, summary)
        {
            Applications = ForApplications,
            Later = answer, Traits = traits, NeedsInManual = "`--read`", IsScriptInTransaction = true,
        };

    private static async Task ScanAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (!ulong.TryParse(args.Span(1), NumberStyles.None, CultureInfo.InvariantCulture, out ulong cursor)
            || session.Host.Cursors.Find(session.Scope, cursor, out ulong unknown) is not { } from)
        {
            reply.Error("ERR invalid cursor");
            return;
        }

        RespError? error = ReadOptions(args, out byte[] pattern, out long count, out ValueKind? kind, out bool mustBeWhole);
        var listing = new KeyListing(session, pattern) { Kind = kind, MustBeWhole = mustBeWhole };
        ScanPosition next = from;
        if (error is null && unknown != 0)
        {
            await session.Host.Router.Yield(); // a lone member returns pages at once, and other clients need this thread
            (next, error) = await listing.ResumeAsync(cursor, from.Slot, unknown).ConfigureAwait(false);
        }
        else if (error is null)
        {
            (next, error) = await listing.ReadAsync(from, (int)Math.Min(count, ScanQuery.MaxKeysOfPage)).ConfigureAwait(false);
        }

        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        reply.Array(2);
        reply.Bulk(session.Host.Cursors.Add(next).ToString(CultureInfo.InvariantCulture));
        Write(reply, listing.Found);
    }

    /// <summary>Reads the options of SCAN. Returns the error, or null.</summary>
    private static string? ReadOptions(in RespArgs args, out byte[] pattern, out long count, out ValueKind? kind, out bool mustBeWhole)
    {
        (pattern, count, kind, mustBeWhole) = ("*"u8.ToArray(), 10, null, false);
        for (int i = 2; i < args.Count; i += 2)
        {
            if (i + 1 == args.Count) return CommandErrors.Syntax;
            if (args.Is(i, "MATCH"u8)) pattern = args.Span(i + 1).ToArray();
            else if (args.Is(i, "TYPE"u8)) kind = DataType.Find(args.Span(i + 1))?.Kind ?? NoType;
            else if (args.Is(i, "PARTIAL"u8) && args.Is(i + 1, "NO"u8)) mustBeWhole = true;
            else if (!args.Is(i, "COUNT"u8)) return CommandErrors.Syntax;
            else if (!Numbers.TryParse(args.Span(i + 1), out count)) return CommandErrors.NotANumber;
            else if (count < 1) return CommandErrors.Syntax;
        }

        return null;
    }

    private static Task ListAsync(RedisSession session, RespArgs args, RespWriter reply) =>
        ListAsync(session, new KeyListing(session, args.Span(1).ToArray()), long.MaxValue, reply);

    private static async Task ListAsync(RedisSession session, KeyListing listing, long maxKeys, RespWriter reply)
    {
        await session.Host.Router.Yield(); // a lone member returns pages at once, and other clients need this thread
        ApiSettings settings = session.Host.Settings;
        long endsAt = session.Host.NowMilliseconds + (long)session.Host.Live.Values.MaxCommandTime.TotalMilliseconds;
        List<byte[]> pages = []; // encoded, so they take no more memory than the reply
        var page = new ByteWriter();
        var writer = new RespWriter(page);
        int count = 0, bytes = 0;
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd && count < maxKeys; session.Deadline.Start())
        {
            int wanted = (int)Math.Min(maxKeys - count, ScanQuery.MaxKeysOfPage);
            (at, RespError? error) = await listing.ReadAsync(at, wanted).ConfigureAwait(false);
            foreach (ReadOnlyMemory<byte> key in listing.Found) writer.Bulk(key.Span);
            if (page.Length > 0) pages.Add(page.Written.ToArray());
            (count, bytes) = (count + listing.Found.Count, bytes + page.Length);
            listing.Found.Clear();
            page.Clear();
            if (bytes > settings.MaxReplyBytes) error ??= TooManyKeys(settings.MaxReplyBytes);
            if (!at.IsEnd && session.Host.NowMilliseconds > endsAt)
                error ??= new(ErrorKind.TooManyListedKeys, "ERR KEYS takes longer than --max-command-time: use SCAN");

            if (!at.IsEnd && !session.Deadline.MayStart()) error ??= RedisErrors.Late; // the deadline may have answered
            error ??= session.ReserveReply(bytes);
            if (error is null) continue;
            reply.Error(error);
            return;
        }

        if (pages.Count > 1) await session.Host.Router.Yield(); // this thread may have run the replica's step
        reply.EnsureCapacity(bytes);
        reply.Array(count);
        foreach (byte[] encoded in pages) reply.Raw(encoded);
    }

    private static RespError TooManyKeys(int maxBytes) =>
        new(ErrorKind.TooManyListedKeys, $"ERR the matching keys exceed {maxBytes} bytes in total: use SCAN, or give the node more memory");

    private static async Task ChooseAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        var listing = new KeyListing(session, "*"u8.ToArray());
        RespError? error = null;
        ScanPosition at = default;
        int pages = 0;
        foreach (int first in (int[])[session.Host.Random.Next(Slot.Count), 0]) // the slots from the random one on may be empty
        {
            if (listing.Found.Count == 0) at = new ScanPosition(first, default);
            while (!at.IsEnd && error is null && listing.Found.Count == 0)
            {
                if (++pages == 2) await session.Host.Router.Yield(); // a lone member returns pages at once, and others need this thread
                (at, error) = await listing.ReadAsync(at, RandomChoices).ConfigureAwait(false);
            }
        }

        if (error is null && listing.Found.Count > 0 && Databases.SlotOf(session.Database, listing.Found[0]) == at.Slot)
        {
            var rest = new KeyListing(session, "*"u8.ToArray()) { OnlySlot = at.Slot };
            (at, error) = await rest.ReadAsync(at, RandomChoicesInSlot - RandomChoices).ConfigureAwait(false);
            listing.Found.AddRange(rest.Found);
            if (error is null && !at.IsEnd) (listing, error) = await ChooseInSlotAsync(session, at.Slot, listing).ConfigureAwait(false);
        }

        if (error is not null) reply.Error(error);
        else if (listing.Found.Count == 0) reply.Null();
        else reply.Bulk(listing.Found[session.Host.Random.Next(listing.Found.Count)].Span);
    }

    /// <summary>Returns keys from a random place in a large slot, or else its first ones.</summary>
    private static async Task<(KeyListing, RespError?)> ChooseInSlotAsync(RedisSession session, int slot, KeyListing first)
    {
        if (session.Host.Router.LowestFeatureLevel(session.Host.Shard) < FeatureGates.PagesInsideSlots) return (first, null);
        var listing = new KeyListing(session, "*"u8.ToArray()) { OnlySlot = slot, Seed = (uint)session.Host.Random.Next() };
        (_, RespError? error) = await listing.ReadAsync(new ScanPosition(slot, default), RandomChoicesInSlot).ConfigureAwait(false);
        return (listing.Found.Count > 0 ? listing : first, error);
    }

    private static async Task CountAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        RedisHost server = session.Host;
        int database = session.Database;
        session.Login.Identify(out Grant grant);
        Rights role = grant.Scope.IsApplication ? Rights.None : Rights.Observe;
        if ((grant.ForCommand(role) ?? grant.ForAll(Rights.Read, [])) is not { } permit)
        {
            reply.Error(RedisErrors.Of(Refused.OfRole(grant, Rights.Observe)));
        }
        else if (grant.User.Rules is { HasKeyGlobs: true } && grant.ForAll(Rights.Read, []) is null)
        {
            await CountReadableAsync(session, reply).ConfigureAwait(false);
        }
        else if (session.SeenAs(grant).IsCluster)
        {
            var query = new CountQuery(database, SlotSet.All);
            await CountAppliedAsync(session, store => store.Count(query).Keys, reply).ConfigureAwait(false);
        }
        else if (server.Shard is not { } own)
        {
            reply.Error(RedisErrors.Starting);
        }
        else
        {
            long keys;
            RequestFailure? stop;
            do (keys, stop) = await KeyCount.OfAllShardsAsync(permit, server.Work, server.Router, own, database).ConfigureAwait(false);
            while (stop?.Refusal is { Code: RefusalCode.Busy } && session.Deadline.TryRenew());

            if (stop is null) reply.Number(keys);
            else reply.Error(RedisErrors.Of(stop.Declined));
        }
    }

    /// <summary>Counts only the keys that the client may read, as DBSIZE does in a transaction (P13).</summary>
    private static async Task CountReadableAsync(RedisSession session, RespWriter reply)
    {
        var listing = new KeyListing(session, "*"u8.ToArray());
        long count = 0;
        RespError? error = null;
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd && error is null; listing.Found.Clear())
        {
            (at, error) = await listing.ReadAsync(at, ScanQuery.MaxKeysOfPage).ConfigureAwait(false);
            count += listing.Found.Count;
            if (!at.IsEnd && !await listing.MayGoOnAsync().ConfigureAwait(false)) error ??= RedisErrors.Late;
        }

        if (error is null) reply.Number(count);
        else reply.Error(error);
    }

    private static void Write(RespWriter reply, List<ReadOnlyMemory<byte>> keys)
    {
        reply.Array(keys.Count);
        foreach (ReadOnlyMemory<byte> key in keys) reply.Bulk(key.Span);
    }
}
