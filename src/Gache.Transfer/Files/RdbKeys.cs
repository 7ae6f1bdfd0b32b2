using System.Globalization;
using Gache.Rdb;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Reads the keys of an RDB file or snapshot. Keys and fields keep their dates, also those that have passed.</summary>
/// <param name="file">The bytes. They need not seek. Up to 64 KiB behind their end may be taken from the stream.</param>
/// <param name="name">The source's name in messages.</param>
internal sealed class RdbKeys(Stream file, string name)
{
    private readonly RdbReader reader = new(file);

    /// <summary>The code of the libraries of functions so far. Servers write them before the first key.</summary>
    public List<byte[]> Libraries { get; } = [];

    /// <summary>The search indexes so far, or null.</summary>
    public RdbSearchIndexes? Indexes { get; private set; }

    /// <summary>The writer's notes so far that are numbers, such as <c>repl-stream-db</c>.</summary>
    public Dictionary<string, long> Notes { get; } = [];

    /// <summary>Gets the number of keys that the file announces for each database.</summary>
    public Action<long>? OnKeyCount { get; init; }

    /// <summary>The number of bytes that were decoded.</summary>
    public long Offset => reader.Offset;

    /// <summary>Returns the keys. One of a type that gache lacks throws a <see cref="BadKeyException"/> from its items.</summary>
    /// <exception cref="TransferException">The rest cannot be read. The items of a key may throw this, too.</exception>
    public IEnumerable<SourceKey> ReadAll()
    {
        foreach (RdbRecord record in Guard(reader.ReadAll()))
        {
            if (record is RdbKey key) yield return RdbItems.ToKey(key with { Value = key.Value with { Items = Guard(key.Value.Items) } });
            else if (record is RdbLibrary library) Libraries.Add(library.Code);
            else if (record is RdbSearchIndexes indexes) Indexes = indexes;
            else if (record is RdbKeyCount count) OnKeyCount?.Invoke(count.Keys);
            else if (record is RdbNote note && long.TryParse(note.Value, CultureInfo.InvariantCulture, out long number))
                Notes[note.Name] = number;
        }
    }

    /// <summary>Returns the first bytes behind the end. Call it after the last key.</summary>
    public byte[] ReadRest(int maxBytes) => Try(reader.ReadRest, maxBytes);

    private IEnumerable<T> Guard<T>(IEnumerable<T> all)
    {
        using IEnumerator<T> source = all.GetEnumerator();
        while (Try(static source => source.MoveNext(), source)) yield return source.Current;
    }

    private TResult Try<T, TResult>(Func<T, TResult> read, T argument)
    {
        try
        {
            return read(argument);
        }
        catch (RdbException fault)
        {
            throw new TransferException($"{name} cannot be read {fault.Message}");
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            throw new TransferException($"{name} cannot be read at byte {reader.Offset}: {FileStart.ReasonOf(failure)}");
        }
    }
}
