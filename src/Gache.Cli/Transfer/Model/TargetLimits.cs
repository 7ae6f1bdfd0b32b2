using Gache.Store;

namespace Gache.Cli.Transfer.Model;

/// <summary>Finds the keys that gache cannot store, so that a dry run names the same ones as an import.</summary>
/// <param name="maxValueBytes">The cluster's <c>--max-value</c>.</param>
internal sealed class TargetLimits(long maxValueBytes)
{
    /// <summary>A script passes fewer than 8,000 arguments to a command.</summary>
    private const int MaxEntryFields = 3_990;

    /// <summary>Returns the key with items that throw a <see cref="BadKeyException"/> where the key breaks a limit.</summary>
    public SourceKey Check(SourceKey key) => key with { Items = CheckedItems(key) };

    private static string? FaultOfName(SourceKey key) => key switch
    {
        { Database: >= Databases.Count } => $"gache has only the databases 0 to {Databases.Count - 1}",
        _ when key.Name.Length > Databases.MaxNameBytes(key.Database) =>
            $"the key has {key.Name.Length} bytes, and gache takes at most {Databases.MaxNameBytes(key.Database)}",
        { Database: 0 } when ReservedKeys.IsReserved(key.Name) => "gache keeps its own data under this prefix",
        _ => null,
    };

    private IEnumerable<KeyItem> CheckedItems(SourceKey key)
    {
        if (FaultOfName(key) is { } fault) throw new BadKeyException(fault);
        bool isString = key.Type == KeyType.String;
        long maxBytes = isString && maxValueBytes == StoreLimits.MaxValueBytes ? StoreLimits.MaxStringBytes : maxValueBytes;
        long stringBytes = 0;
        foreach (KeyItem item in key.Items)
        {
            if (item.Values.Length / 2 > MaxEntryFields) throw new BadKeyException($"an entry has more than {MaxEntryFields} fields");
            long bytes = 0;
            if (item.Kind == KeyItemKind.Entry) bytes = item.Values.Skip(1).Sum(static value => (long)value.Length);
            else foreach (byte[] value in item.Values) bytes = Math.Max(bytes, value.Length);
            bool isFirst = stringBytes == 0;
            if (isString) bytes = stringBytes += bytes;
            if (bytes > maxBytes)
            {
                bool fitsNoNode = bytes > (isString ? StoreLimits.MaxStringBytes : StoreLimits.MaxValueBytes);
                string advice = fitsNoNode ? "split it" : "start the nodes with a larger --max-value";
                throw new BadKeyException(
                    $"a value has {bytes} bytes{(isFirst ? "" : " or more")}, and the cluster takes at most {maxBytes}: {advice}");
            }

            if (isString && isFirst && PackedValue.Is(item.Values[0]))
                throw new BadKeyException("the string has the form in which gache packs a hash or a list");
            yield return item;
        }
    }
}
