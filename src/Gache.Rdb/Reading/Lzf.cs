namespace Gache.Rdb.Reading;

/// <summary>Unpacks one compressed string, piece by piece. It consists of runs: new bytes, or a copy from the last 8 KiB.</summary>
internal sealed class Lzf
{
    /// <summary>The longest copy has 264 bytes, and takes three.</summary>
    private const int MaxRatio = 88;

    /// <summary>The caller is asked again after this many runs, so that it can stop a long string.</summary>
    private const int RunsPerQuestion = 1_024;

    private readonly RdbInput input;
    private readonly long endOffset;
    private byte[] previous = [];
    private long unannounced; // the bytes behind the present run
    private int restOfRun;
    private int distance; // 0 for new bytes

    /// <summary>Begins a string whose lengths were just read.</summary>
    public Lzf(RdbInput input, long storedBytes, long length)
    {
        (this.input, endOffset, unannounced) = (input, input.Offset + storedBytes, length);
        if (length == 0 || length / MaxRatio > storedBytes) throw Damaged();
    }

    /// <summary>Unpacks the next piece. Each but the last must have at least 8 KiB.</summary>
    public void Fill(byte[] piece)
    {
        for (int at = 0, runs = 1; at < piece.Length; runs++)
        {
            if (runs % RunsPerQuestion == 0) input.Use(RunsPerQuestion * 32);
            if (restOfRun == 0) BeginRun();
            int count = Math.Min(restOfRun, piece.Length - at);
            if (distance > at + previous.Length) throw Damaged();
            if (distance == 0) input.Read(piece.AsSpan(at, count));
            else for (int i = at; i < at + count; i++) piece[i] = i >= distance ? piece[i - distance] : previous[^(distance - i)];
            (at, restOfRun) = (at + count, restOfRun - count);
        }

        previous = piece;
        if (unannounced + restOfRun == 0 && input.Offset != endOffset) throw Damaged();
    }

    private void BeginRun()
    {
        int first = input.ReadByte(), kind = first >> 5;
        restOfRun = kind == 0 ? first + 1 : kind + 2 + (kind == 7 ? input.ReadByte() : 0);
        distance = kind == 0 ? 0 : ((first & 0x1F) << 8) + input.ReadByte() + 1;
        unannounced -= restOfRun;
        if (unannounced < 0 || input.Offset > endOffset) throw Damaged();
    }

    private RdbException Damaged() => input.Damaged("a compressed string");
}
