using System.Globalization;
using Gache.Store;

namespace Gache.Rdb.Reading;

/// <summary>Turns each encoding of a value into items.</summary>
/// <param name="input">The file or the payload.</param>
/// <param name="isValkey">True if the encodings from 22 on have Valkey's meaning.</param>
internal sealed class ValueDecoder(RdbInput input, bool isValkey)
{
    private const int PlainNode = 1, PackedNode = 2;

    /// <summary>Decodes hashes, and knows the file's templates.</summary>
    public HashDecoder Hashes => field ??= new HashDecoder(input);

    /// <summary>Returns the score that a text stands for, or NaN.</summary>
    public static double ParseScore(ReadOnlySpan<byte> text) =>
        text.SequenceEqual("inf"u8) ? double.PositiveInfinity
        : text.SequenceEqual("-inf"u8) ? double.NegativeInfinity
        : double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double score) ? score
        : double.NaN;

    /// <summary>Begins the value that follows. Returns null if its encoding is unknown.</summary>
    public RdbValue? Open(RdbCode code) => code switch
    {
        RdbCode.HashWithWholeDates when isValkey => new(ValueKind.Hash, Hashes.ReadPlain(endsWithDates: true)),
        RdbCode.EarlyHashListpackWithDates when isValkey => new(null, [], ForeignValues.SkipPathHash(input)),
        > RdbCode.HashWithWholeDates when isValkey => null,
        RdbCode.String => new(ValueKind.String, ReadPieces()),
        RdbCode.List => new(ValueKind.List, ReadElements()),
        RdbCode.ListZiplist => new(ValueKind.List, ReadElements(PackedForm.Ziplist)),
        RdbCode.ListOfZiplists => new(ValueKind.List, ReadNodes(PackedForm.Ziplist)),
        RdbCode.ListOfListpacks => new(ValueKind.List, ReadNodes(PackedForm.Listpack)),
        RdbCode.Set => new(ValueKind.Set, ReadElements()),
        RdbCode.SetOfIntegers => new(ValueKind.Set, ReadElements(PackedForm.Intset)),
        RdbCode.SetListpack => new(ValueKind.Set, ReadElements(PackedForm.Listpack)),
        RdbCode.SortedSet or RdbCode.SortedSetWithTextScores => new(ValueKind.SortedSet, ReadMembers(isText: code != RdbCode.SortedSet)),
        RdbCode.SortedSetZiplist => new(ValueKind.SortedSet, ReadMembers(PackedForm.Ziplist)),
        RdbCode.SortedSetListpack => new(ValueKind.SortedSet, ReadMembers(PackedForm.Listpack)),
        RdbCode.Hash => new(ValueKind.Hash, Hashes.ReadPlain(endsWithDates: false)),
        RdbCode.HashZipmap => new(ValueKind.Hash, Hashes.ReadPacked(PackedForm.Zipmap, code)),
        RdbCode.HashZiplist => new(ValueKind.Hash, Hashes.ReadPacked(PackedForm.Ziplist, code)),
        RdbCode.HashListpack or RdbCode.EarlyHashListpackWithDates or RdbCode.HashListpackWithDates =>
            new(ValueKind.Hash, Hashes.ReadPacked(PackedForm.Listpack, code)),
        RdbCode.HashWithWholeDates or RdbCode.HashWithDates => new(ValueKind.Hash, Hashes.ReadWithDates(code)),
        >= RdbCode.HashListpackWithTemplate and <= RdbCode.HashOfTemplate => new(ValueKind.Hash, Hashes.ReadByTemplate(code)),
        RdbCode.Stream or RdbCode.StreamWithCounters or RdbCode.StreamWithActiveDates or RdbCode.StreamWithProducers
            or RdbCode.StreamWithReleases => new(ValueKind.Stream, new StreamDecoder(input, code).Read()),
        RdbCode.Module => JsonModule.Open(input),
        RdbCode.Array => new(null, [], ForeignValues.SkipArray(input)),
        RdbCode.Bitmap => new(null, [], ForeignValues.SkipBitmap(input)),
        RdbCode.SetListpackWithDates or RdbCode.SetWithDates => new(null, [], ForeignValues.SkipSetWithDates(input, code)),
        RdbCode.RateLimiter => new(null, [], ForeignValues.SkipRateLimiter(input)),
        _ => null,
    };

    private IEnumerable<RdbItem> ReadPieces()
    {
        foreach (byte[] piece in input.ReadPieces()) yield return new RdbElement(piece);
    }

    private IEnumerable<RdbItem> ReadElements()
    {
        for (long left = input.ReadCount(); left > 0; left--) yield return new RdbElement(input.ReadString());
    }

    private IEnumerable<RdbItem> ReadElements(PackedForm form)
    {
        for (var list = new PackedList(input, form); list.HasMore();) yield return new RdbElement(list.ReadBytes());
    }

    private IEnumerable<RdbItem> ReadNodes(PackedForm form)
    {
        for (long left = input.ReadCount(); left > 0; left--)
        {
            long node = form == PackedForm.Ziplist ? PackedNode : input.ReadCount();
            if (node == PlainNode) yield return new RdbElement(input.ReadString());
            else if (node != PackedNode) throw input.Damaged("a list");
            else foreach (RdbItem element in ReadElements(form)) yield return element;
        }
    }

    private IEnumerable<RdbItem> ReadMembers(bool isText)
    {
        for (long left = input.ReadCount(); left > 0; left--)
            yield return Member(input.ReadString(), isText ? ReadTextScore() : BitConverter.Int64BitsToDouble(input.ReadInt64()));
    }

    private IEnumerable<RdbItem> ReadMembers(PackedForm form)
    {
        for (var list = new PackedList(input, form); list.HasMore();) yield return Member(list.ReadBytes(), list.ReadScore());
    }

    private double ReadTextScore() => input.ReadByte() switch
    {
        253 => double.NaN,
        254 => double.PositiveInfinity,
        255 => double.NegativeInfinity,
        var length => ParseScore(input.Take(length)),
    };

    private RdbMember Member(byte[] name, double score) => double.IsNaN(score) ? throw input.Damaged("a score") : new(name, score);
}
