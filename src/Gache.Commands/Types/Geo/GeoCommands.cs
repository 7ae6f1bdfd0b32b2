using System.Globalization;
using Gache.Commands.Types.SortedSets;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Geo;

/// <summary>Commands on sorted sets whose scores are positions on the earth (see <see cref="GeoCell"/>).</summary>
internal static class GeoCommands
{
    private const string Choice = "[ASC \\| DESC] [COUNT count [ANY]]";
    private const string Details = "[WITHCOORD] [WITHDIST] [WITHHASH]";
    private const string Area = "(FROMMEMBER member \\| FROMLONLAT longitude latitude) (BYRADIUS radius \\| BYBOX width height) unit";
    private const int MaxScoreDigits = 17;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("GEOADD", "key [NX \\| XX] [CH] longitude latitude member…", -5,
            "adds members with their coordinates to a sorted set", ReadWrite, Add) with
        {
            HasCondition = static args => args.HasFrom(2, "NX"u8),
        },
        Row("GEOPOS", "key [member…]", -2, "returns the positions of members", Read, GetPositions),
        Row("GEOHASH", "key [member…]", -2, "returns the positions of members as geohashes", Read, GetHashes),
        Row("GEODIST", "key member member [M \\| KM \\| FT \\| MI]", -4, "returns the distance between two members", Read, Measure),
        Search("GEOSEARCH", $"key {Area} {Choice} {Details}", -7, "returns the members in a circle or a box", GeoForm.Keywords, Read),
        Search("GEOSEARCHSTORE", $"target source {Area} {Choice} [STOREDIST]", -8,
            "stores the members in a circle or a box", GeoForm.Keywords, ReadWrite) with
        {
            Keys = KeyPositions.Two, AccessByPlace = (Write, Read),
        },
        .. Older("GEORADIUS", "longitude latitude", optionsAt: 6, GeoForm.Position),
        .. Older("GEORADIUSBYMEMBER", "member", optionsAt: 5, GeoForm.Member),
    ];

    private static ReadOnlySpan<byte> HashDigits => "0123456789bcdefghjkmnpqrstuvwxyz"u8;

    /// <summary>Reads a unit of length. If it is unknown, writes the error and returns false.</summary>
    public static bool TryReadUnit(CommandContext context, in RespArgs args, int at, out double meters)
    {
        meters = args.Is(at, "M"u8) ? 1 : args.Is(at, "KM"u8) ? 1_000 : args.Is(at, "FT"u8) ? 0.3048 : args.Is(at, "MI"u8) ? 1_609.34 : 0;
        return meters > 0 || context.Fail("ERR unsupported unit provided. please use M, KM, FT, MI");
    }

    /// <summary>Writes a distance with four digits behind the point.</summary>
    public static void WriteDistance(RespWriter reply, double distance)
    {
        Span<byte> text = stackalloc byte[Numbers.MaxRealBytes];
        ((long)Math.Round(distance * 10_000) * 0.0001m).TryFormat(text, out int length, "F4", CultureInfo.InvariantCulture);
        reply.Bulk(text[..length]);
    }

    private static CommandRow Row(string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run) =>
        SortedSetCommands.Row(name, syntax, arity, summary, access, run, CommandTraits.Geographic);

    private static CommandRow Search(string name, string syntax, int arity, string summary, GeoForm form, KeyAccess access) =>
        Row(name, syntax, arity, summary, access, (context, in args) => GeoSearch.Execute(context, args, form, access == ReadWrite));

    private static CommandRow[] Older(string name, string center, int optionsAt, GeoForm form)
    {
        string syntax = $"key {center} radius unit {Choice} {Details}";
        return
        [
            Search(name, $"{syntax} [STORE target \\| STOREDIST target]", -optionsAt,
                "returns or stores the members within a radius", form, ReadWrite) with
            {
                Keys = KeyPositions.One with { Find = args => GeoQuery.KeysOf(args, optionsAt) }, AccessByPlace = (Read, Write),
                AccessOf = args => GeoQuery.KeysOf(args, optionsAt).Count > 1 ? ReadWrite : Read,
            },
            Search($"{name}_RO", syntax, -optionsAt, "only returns it", form, Read),
        ];
    }

    /// <summary>Runs <c>ZADD</c> with a score in place of each position.</summary>
    private static void Add(CommandContext context, in RespArgs args)
    {
        (int first, bool onlyNew, bool onlyExisting) = (2, false, false);
        for (; args.Is(first, "NX"u8) || args.Is(first, "XX"u8) || args.Is(first, "CH"u8); first++)
            (onlyNew, onlyExisting) = (onlyNew || args.Is(first, "NX"u8), onlyExisting || args.Is(first, "XX"u8));

        (int members, int rest) = Math.DivRem(args.Count - first, 3);
        if (!context.Passes(rest != 0 || (onlyNew && onlyExisting) ? CommandErrors.Syntax : null)) return;
        long size = (long)members * MaxScoreDigits;
        for (int i = 0; i < args.Count; i++) size += args.Span(i).Length;
        context.Keys.Spend(size);
        byte[] bytes = context.Stored.NewArray<byte>(size);
        ArgPlace[] places = context.Stored.NewArray<ArgPlace>(args.Count - members);
        Span<byte> score = stackalloc byte[MaxScoreDigits];
        (int count, int end) = (0, 0);
        for (int i = 0; i < first && !context.Keys.IsRefused; i++) Append(args.Span(i));
        for (int i = first; i < args.Count && !context.Keys.IsRefused; i += 3)
        {
            context.Keys.Spend(GeoPoint.Work);
            if (!GeoPoint.TryRead(context, args, i, out GeoPoint point)) return;
            GeoCell.Of(point).FirstScore.TryFormat(score, out int digits, provider: CultureInfo.InvariantCulture);
            Append(score[..digits]);
            Append(args.Span(i + 2));
        }

        if (!context.Keys.IsRefused) SortedSetCommands.Add(context, new RespArgs(bytes, places, 0, count));

        void Append(ReadOnlySpan<byte> argument)
        {
            argument.CopyTo(bytes.AsSpan(end));
            places[count++] = new ArgPlace(end, argument.Length);
            end += argument.Length;
        }
    }

    private static void GetPositions(CommandContext context, in RespArgs args)
    {
        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        context.Reply.Array(args.Count - 2);
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            if (set.ScoreOf(args.Span(i)) is { } score) GeoPoint.Of(score).Reply(context);
            else context.Reply.NullArray();
        }
    }

    private static void GetHashes(CommandContext context, in RespArgs args)
    {
        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        context.Reply.Array(args.Count - 2);
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            context.Keys.Spend(GeoPoint.Work);
            if (set.ScoreOf(args.Span(i)) is { } score) WriteHash(context.Reply, GeoPoint.Of(score));
            else context.Reply.Null();
        }
    }

    /// <summary>Writes ten digits of five bits, and a zero. The map of geohashes reaches the poles.</summary>
    private static void WriteHash(RespWriter reply, GeoPoint point)
    {
        Span<byte> text = stackalloc byte[11];
        ulong bits = GeoCell.Of(point, maxLatitude: 90).FirstScore >> 2 << 5;
        for (int i = text.Length - 1; i >= 0; i--, bits >>= 5) text[i] = HashDigits[(int)(bits & 31)];
        reply.Bulk(text);
    }

    private static void Measure(CommandContext context, in RespArgs args)
    {
        double unit = 1;
        if (args.Count > 4 && !(args.Count == 5 ? TryReadUnit(context, args, 4, out unit) : context.Fail(CommandErrors.Syntax))) return;
        if (!SortedSetItems.TryOpen(context, args[1], out SortedSetItems set)) return;
        if (set.ScoreOf(args.Span(2)) is not { } from || set.ScoreOf(args.Span(3)) is not { } to) context.Reply.Null();
        else WriteDistance(context.Reply, GeoPoint.Of(from).MetersTo(GeoPoint.Of(to)) / unit);
    }
}
