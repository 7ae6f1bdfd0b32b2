using Gache.Commands;
using Gache.Store;

namespace Gache.Transfer.Model;

/// <summary>Finds the keys that gache cannot store, so that a dry run names the same ones as an import.</summary>
/// <param name="maxValueBytes">The cluster's <c>--max-value</c>.</param>
internal sealed class TargetLimits(long maxValueBytes)
{
    /// <summary>A script passes fewer than 8,000 arguments to a command.</summary>
    private const int MaxEntryFields = 3_990;

    /// <summary>The limits of a node with ample memory.</summary>
    public static TargetLimits Highest { get; } = new(StoreLimits.MaxValueBytes);

    /// <summary>Says whether the cluster has JSON turned on. It is asked at the first document.</summary>
    public Lazy<bool> TakesDocuments { get; init; } = new(value: true);

    /// <summary>False if a shard has a feature level at which some strings become a hash or a list.</summary>
    public bool HasOpaqueStrings { get; init; } = true;

    /// <summary>The database that takes all keys (<c>--to-db</c>); null if each key keeps its own.</summary>
    public int? Database { get; init; }

    /// <summary>Returns the key with items that throw a <see cref="BadKeyException"/> where the key breaks a limit.</summary>
    public SourceKey Check(SourceKey key) => key with { Items = CheckedItems(key) };

    /// <summary>Returns why gache can have no key with this name, or null.</summary>
    public string? FaultOfName(int database, byte[] name) => (Database ?? database) switch
    {
        < 0 or >= Databases.Count =>
            $"gache has only the databases 0 to {Databases.Count - 1}. To import this one, use --db {database} --to-db N",
        _ when name.Length > StoreLimits.MaxLongNameBytes =>
            $"the key has {name.Length} bytes, but gache accepts at most {StoreLimits.MaxLongNameBytes}",
        0 when ReservedKeys.IsReserved(name) => "this prefix is reserved for gache's own data",
        _ => null,
    };

    /// <summary>Returns why an argument of this length can be neither a key nor a value, or null.</summary>
    public string? FaultOfArgument(int bytes) => bytes > Math.Max(maxValueBytes, StoreLimits.MaxLongNameBytes)
        ? $"a value has {bytes} bytes, but the cluster accepts at most {maxValueBytes} in one write"
        : null;

    /// <summary>Returns why the cluster cannot store a string with these bytes, or null.</summary>
    public string? FaultOfString(byte[] value) => !HasOpaqueStrings && PackedValue.Is(value)
        ? "at its feature level, the cluster would take this string for a hash or a list: upgrade all nodes, and run gache cluster upgrade"
        : null;

    private IEnumerable<KeyItem> CheckedItems(SourceKey key)
    {
        if (FaultOfName(key.Database, key.Name) is { } fault) throw new BadKeyException(fault);
        if (key.Type == ValueKind.Json && !TakesDocuments.Value) throw new BadKeyException(MissingCommands.JsonIsOff);
        bool isString = key.Type == ValueKind.String;
        long maxBytes = isString && maxValueBytes >= StoreLimits.ValueBytesForLongStrings ? StoreLimits.MaxStringBytes : maxValueBytes;
        long stringBytes = 0;
        foreach (KeyItem item in key.Items)
        {
            if (item.Values.Length / 2 > MaxEntryFields) throw new BadKeyException($"a stream entry has more than {MaxEntryFields} fields");
            long bytes = 0;
            if (item.Kind == KeyItemKind.Entry) foreach (byte[] value in item.Values.AsSpan(1)) bytes += value.Length;
            else foreach (byte[] value in item.Values) bytes = Math.Max(bytes, value.Length);
            if (key.Type == ValueKind.Json) bytes = DocumentText.Of(item).Length;
            bool isFirst = stringBytes == 0;
            if (isString) bytes = stringBytes += bytes;
            if (bytes > maxBytes)
            {
                bool fitsNoNode = bytes > (isString ? StoreLimits.MaxStringBytes : StoreLimits.MaxValueBytes);
                string advice = fitsNoNode ? "split the value" : "start the nodes with a larger --max-value";
                throw new BadKeyException(
                    $"a value has {bytes} bytes{(isFirst ? "" : " or more")}, but the cluster accepts at most {maxBytes}: {advice}");
            }

            if (isString && isFirst && FaultOfString(item.Values[0]) is { } why) throw new BadKeyException(why);
            yield return item;
        }
    }
}
