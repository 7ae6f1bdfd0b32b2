namespace Gache.Rdb.Reading;

/// <summary>Reads the encodings of hashes. A template is a list of field names that several hashes share.</summary>
internal sealed class HashDecoder(RdbInput input)
{
    private const int PackedNames = 0, PlainNames = 1;

    private Dictionary<long, List<byte[]>>? templates;

    /// <summary>Reads fields and values. In Valkey a date may follow each value, with -1 for none.</summary>
    public IEnumerable<RdbItem> ReadPlain(bool endsWithDates)
    {
        for (long left = input.ReadCount(); left > 0; left--)
            yield return new RdbField(input.ReadString(), input.ReadString(), endsWithDates ? DateOf(input.ReadInt64(), none: -1) : null);
    }

    /// <summary>Reads packed fields and values. A date may follow each value, with 0 for none.</summary>
    public IEnumerable<RdbItem> ReadPacked(PackedForm form, RdbCode code)
    {
        if (code == RdbCode.HashListpackWithDates) input.ReadInt64(); // the earliest date
        bool hasDates = code >= RdbCode.EarlyHashListpackWithDates;
        for (var list = new PackedList(input, form); list.HasMore();)
            yield return new RdbField(list.ReadBytes(), list.ReadBytes(), hasDates ? DateOf(list.ReadInteger(), none: 0) : null);
    }

    /// <summary>Reads fields that each follow a number: 0 for no date, and 1 for the earliest one.</summary>
    public IEnumerable<RdbItem> ReadWithDates(RdbCode code)
    {
        long earliest = code == RdbCode.HashWithDates ? input.ReadInt64() : 1;
        for (long left = input.ReadCount(); left > 0; left--)
        {
            long later = input.ReadCount();
            yield return new RdbField(input.ReadString(), input.ReadString(), later == 0 ? null : DateOf(earliest + later - 1, none: null));
        }
    }

    /// <summary>Reads a template, and keeps it for the rest of the file.</summary>
    public void ReadTemplate() => (templates ??= [])[input.ReadCount()] = ReadNames(PlainNames);

    /// <summary>Reads the values for a template. A payload has the template before them, and a file only its number.</summary>
    public IEnumerable<RdbItem> ReadByTemplate(RdbCode code)
    {
        List<byte[]>? names = code is RdbCode.HashListpackWithTemplate or RdbCode.HashWithTemplate ? ReadNames(input.ReadCount()) : null;
        PackedList? values = code <= RdbCode.HashListpackOfTemplate ? new PackedList(input, PackedForm.Listpack) : null;
        long? number = values?.ReadInteger();
        names ??= templates?.GetValueOrDefault(number ?? input.ReadCount()) ?? throw input.Damaged("the number of a template");
        foreach (byte[] name in names) yield return new RdbField(name, values?.ReadBytes() ?? input.ReadString());
        if (values?.HasMore() is true) throw input.Damaged("a hash");
    }

    private List<byte[]> ReadNames(long form)
    {
        List<byte[]> names = [];
        if (form is not (PackedNames or PlainNames)) throw input.Damaged("a template");
        if (form == PlainNames)
            for (long left = input.ReadCount(); left > 0; left--) names.Add(input.ReadString());
        else
            for (var list = new PackedList(input, PackedForm.Listpack); list.HasMore();) names.Add(list.ReadBytes());

        return names;
    }

    private long? DateOf(long date, long? none) => date == none ? null : date >= 0 ? date : throw input.Damaged("the expiry of a field");
}
