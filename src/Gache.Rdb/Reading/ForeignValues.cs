namespace Gache.Rdb.Reading;

/// <summary>Passes over the values that have no items here, so that the keys behind them can be read.</summary>
internal static class ForeignValues
{
    private const string NameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    /// <summary>Passes over a value or the state of a module. Returns the name of its type: nine characters of six bits.</summary>
    public static string SkipModule(RdbInput input, ulong id, Action<byte[]>? onText = null)
    {
        SkipTagged(input, onText);
        return string.Concat(Enumerable.Range(1, 9).Select(place => NameCharacters[(int)(id >> (64 - (6 * place))) & 0x3F]));
    }

    /// <summary>Passes over the data that modules have attached to a key.</summary>
    public static void SkipAttachments(RdbInput input)
    {
        for (long left = input.ReadCount(); left > 0; left--)
        {
            input.Take(4); // the name
            SkipTagged(input);
        }
    }

    /// <summary>Passes over an array of Redis 8.8. Returns the name of the type.</summary>
    public static string SkipArray(RdbInput input)
    {
        const int Text = 0, Integer = 1, Float = 2, ShortText = 3;
        long left = input.ReadCount();
        if (input.ReadNumber() != 0) input.ReadNumber(); // the place of the next insertion
        for (; left > 0; left--)
        {
            input.ReadNumber(); // the index
            long tag = input.ReadCount();
            if (tag is Text or ShortText) input.SkipString();
            else input.Take(tag is Integer or Float ? 8 : throw input.Damaged("an array"));
        }

        return "array";
    }

    /// <summary>Passes over a compressed bitmap of Redis 8.12. Returns the name of the type.</summary>
    public static string SkipBitmap(RdbInput input)
    {
        input.ReadNumber(); // the length as a string
        input.SkipString();
        return "bitmap";
    }

    /// <summary>Passes over a set of Redis 8.12 whose members expire. Returns the name of the type.</summary>
    public static string SkipSetWithDates(RdbInput input, RdbCode code)
    {
        bool isPacked = code == RdbCode.SetListpackWithDates;
        input.ReadInt64(); // the earliest date
        for (long left = isPacked ? 1 : input.ReadCount(); left > 0; left--)
        {
            if (!isPacked) input.ReadNumber(); // the member's date
            input.SkipString();
        }

        return "set with expiring members";
    }

    /// <summary>Passes over a rate limiter of Redis 8.12, which is one date. Returns the name of the type.</summary>
    public static string SkipRateLimiter(RdbInput input)
    {
        input.ReadNumber();
        return "gcra";
    }

    /// <summary>Passes over a path hash of Valkey 9.2: paths, each with fields and values. Returns the name of the type.</summary>
    public static string SkipPathHash(RdbInput input)
    {
        for (long paths = input.ReadCount(); paths > 0; paths--)
        {
            input.SkipString();
            for (long fields = input.ReadCount(); fields > 0; fields--)
            {
                input.SkipString();
                input.SkipString();
            }
        }

        return "path hash";
    }

    /// <summary>Passes over the rest of a module's data.</summary>
    public static void SkipTagged(RdbInput input, Action<byte[]>? onText = null)
    {
        const int End = 0, Signed = 1, Unsigned = 2, Float = 3, Double = 4, Text = 5;
        for (long tag; (tag = input.ReadCount()) != End;)
        {
            if (tag is Signed or Unsigned) input.ReadNumber();
            else if (tag == Text && onText is not null) onText(input.ReadPieces().Last());
            else if (tag == Text) input.SkipString();
            else input.Take(tag == Float ? 4 : tag == Double ? 8 : throw input.Damaged("the data of a module"));
        }
    }
}
