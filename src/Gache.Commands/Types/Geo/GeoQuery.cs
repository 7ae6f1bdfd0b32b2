using Gache.Commands.Types.SortedSets;

namespace Gache.Commands.Types.Geo;

/// <summary>The ways in which a search names its middle and its size.</summary>
internal enum GeoForm
{
    /// <summary>A position and a radius follow the key.</summary>
    Position,

    /// <summary>A member and a radius follow the key.</summary>
    Member,

    /// <summary>Keywords name both.</summary>
    Keywords,
}

/// <summary>Reads the arguments of a search. A method that returns false has written the error.</summary>
/// <param name="context">Takes the error.</param>
/// <param name="args">The command.</param>
/// <param name="set">The searched key.</param>
internal sealed class GeoQuery(CommandContext context, RespArgs args, SortedSetItems set)
{
    private const int WorkOfOption = 256;

    private int at; // the next argument
    private GeoPoint center;
    private (double Width, double Height) half;
    private bool? isFromMember, isBox;
    private double unit;
    private long count;

    /// <summary>The area.</summary>
    public GeoArea Area => new(center, half.Width * unit, half.Height * unit, isBox is true);

    /// <summary>The meters of the client's unit.</summary>
    public double UnitMeters => unit;

    /// <summary>The most members of the result.</summary>
    public long Most => count > 0 ? count : long.MaxValue;

    /// <summary>True if the search ends when it has <see cref="Most"/> members.</summary>
    public bool TakesAny { get; private set; }

    /// <summary>True if the farthest member comes first; null if the result is not sorted.</summary>
    public bool? IsDescending { get; private set; }

    /// <summary>True if the reply has distances.</summary>
    public bool WithDistance { get; private set; }

    /// <summary>True if the reply has scores.</summary>
    public bool WithScore { get; private set; }

    /// <summary>True if the reply has positions.</summary>
    public bool WithPosition { get; private set; }

    /// <summary>The number of values that the reply has beside each name.</summary>
    public int Details => (WithDistance ? 1 : 0) + (WithScore ? 1 : 0) + (WithPosition ? 1 : 0);

    /// <summary>The index of the key that gets the result; 0 if there is none.</summary>
    public int TargetAt { get; private set; }

    /// <summary>True if the target's scores are distances.</summary>
    public bool StoresDistances { get; private set; }

    /// <summary>Returns the index of the searched key.</summary>
    public static int SourceAt(GeoForm form, bool mayStore) => form == GeoForm.Keywords && mayStore ? 2 : 1;

    /// <summary>Returns the keys of a search that has the option <c>STORE</c>, given the index of its first option.</summary>
    public static KeyIndexes KeysOf(in RespArgs args, int first)
    {
        KeyIndexes keys = new(1, 2);
        for (int i = first; i + 1 < args.Count; i++)
            if (args.Is(i, "STORE"u8) || args.Is(i, "STOREDIST"u8)) keys = new(++i, i + 1, Before: 1);

        return keys;
    }

    /// <summary>Reads all arguments behind the searched key.</summary>
    public bool TryRead(GeoForm form, bool mayStore)
    {
        at = SourceAt(form, mayStore) + 1;
        if (form == GeoForm.Keywords) TargetAt = mayStore ? 1 : 0;
        else if (form == GeoForm.Member && set.Count == 0) at += 3; // Redis does not look at the radius then
        else if (!(form == GeoForm.Member ? TryReadMember() : TryReadPosition()) || !TryReadRadius()) return false;

        while (at < args.Count)
        {
            context.Keys.Spend(WorkOfOption);
            if (context.Keys.IsRefused || !TryReadOption(form, mayStore)) return false;
        }

        if (count > 0 && !TakesAny) IsDescending ??= false;
        return context.Passes(ErrorOfCombination(form == GeoForm.Keywords));
    }

    private string? ErrorOfCombination(bool hasKeywords)
    {
        string store = hasKeywords ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
        return TargetAt > 0 && Details > 0 ? $"ERR {store} is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            : hasKeywords && isFromMember is null ? $"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {args.Text(0)}"
            : hasKeywords && isBox is null ? $"ERR exactly one of BYRADIUS and BYBOX can be specified for {args.Text(0)}"
            : TakesAny && count == 0 ? "ERR the ANY argument requires COUNT argument"
            : null;
    }

    private bool TryReadOption(GeoForm form, bool mayStore)
    {
        if (Take("WITHDIST"u8)) WithDistance = true;
        else if (Take("WITHHASH"u8)) WithScore = true;
        else if (Take("WITHCOORD"u8)) WithPosition = true;
        else if (Take("ANY"u8)) TakesAny = true;
        else if (Take("ASC"u8)) IsDescending = false;
        else if (Take("DESC"u8)) IsDescending = true;
        else if (Take("COUNT"u8, 1)) return TryReadCount();
        else if (form == GeoForm.Keywords && mayStore && Take("STOREDIST"u8)) StoresDistances = true;
        else if (form == GeoForm.Keywords) return TryReadKeyword();
        else if (mayStore && Take("STORE"u8, 1)) (TargetAt, StoresDistances) = (at++, false);
        else if (mayStore && Take("STOREDIST"u8, 1)) (TargetAt, StoresDistances) = (at++, true);
        else return context.Fail(CommandErrors.Syntax);
        return true;
    }

    private bool TryReadKeyword() =>
        isFromMember is not false && Take("FROMMEMBER"u8, 1) ? TryReadMember()
        : isFromMember is not true && Take("FROMLONLAT"u8, 2) ? TryReadPosition()
        : isBox is not true && Take("BYRADIUS"u8, 2) ? TryReadRadius()
        : isBox is not false && Take("BYBOX"u8, 3) ? TryReadBox()
        : context.Fail(CommandErrors.Syntax);

    /// <summary>Passes a keyword, if it is the next argument and enough values follow.</summary>
    private bool Take(ReadOnlySpan<byte> keyword, int values = 0)
    {
        bool isNext = at + values < args.Count && args.Is(at, keyword);
        if (isNext) at++;
        return isNext;
    }

    private bool TryReadCount() => Numbers.TryParse(args.Span(at++), out count)
        ? count > 0 || context.Fail("ERR COUNT must be > 0")
        : context.Fail(CommandErrors.NotANumber);

    private bool TryReadMember()
    {
        double? score = set.ScoreOf(args.Span(at++));
        (isFromMember, center) = (true, GeoPoint.Of(score ?? 0));
        return score is not null || set.Count == 0 || context.Fail("ERR could not decode requested zset member");
    }

    private bool TryReadPosition()
    {
        (isFromMember, at) = (false, at + 2);
        return GeoPoint.TryRead(context, args, at - 2, out center);
    }

    private bool TryReadRadius()
    {
        if (!TryReadLength("radius", out double radius)) return false;
        (isBox, half) = (false, (radius, radius));
        return radius < 0 ? context.Fail("ERR radius cannot be negative") : TryReadUnit();
    }

    private bool TryReadBox()
    {
        if (!TryReadLength("width", out double width) || !TryReadLength("height", out double height)) return false;
        (isBox, half) = (true, (width / 2, height / 2));
        return width < 0 || height < 0 ? context.Fail("ERR height or width cannot be negative") : TryReadUnit();
    }

    private bool TryReadUnit() => GeoCommands.TryReadUnit(context, args, at++, out unit);

    private bool TryReadLength(string name, out double length) =>
        Scores.TryParse(context.Keys, args.Span(at++), out length) || context.Fail($"ERR need numeric {name}");
}
