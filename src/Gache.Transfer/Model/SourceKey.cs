using Gache.Primitives;
using Gache.Store;

namespace Gache.Transfer.Model;

/// <summary>A key of a file or a server, on its way to the other side.</summary>
/// <param name="Database">The number of its database.</param>
/// <param name="Name">The key.</param>
/// <param name="Type">Its type.</param>
/// <param name="ExpiresAt">Its expiry in milliseconds since 1970; null if it has none.</param>
/// <param name="Items">
/// Its content. Enumerate it at most once, and before the source's next key. That may throw a <see cref="BadKeyException"/>.
/// </param>
internal sealed record SourceKey(int Database, byte[] Name, ValueKind Type, long? ExpiresAt, IEnumerable<KeyItem> Items)
{
    /// <summary>The line of the file at which the key begins; 0 if it comes from a server.</summary>
    public long Line { get; init; }

    /// <summary>True if <see cref="ExpiresAt"/> was computed from a time to live.</summary>
    public bool IsExpiryEstimated { get; init; }

    /// <summary>True if the source does not know the date, and <see cref="ExpiresAt"/> follows from the present.</summary>
    public bool IsExpiryAssumed { get; init; }

    /// <summary>The date that <see cref="WithoutExpiredFields"/> got, in milliseconds since 1970; else 0.</summary>
    public long ReadAt { get; init; }

    /// <summary>A number that is the same for equal names.</summary>
    public uint HashOfName => Crc32C.Compute(Name);

    /// <summary>Returns a hash without the fields that have expired, and any other key as it is.</summary>
    /// <param name="now">The present date, in milliseconds since 1970.</param>
    /// <param name="onAllExpired">Called at the end of the items if all have expired.</param>
    public SourceKey WithoutExpiredFields(long now, Action onAllExpired)
    {
        return Type == ValueKind.Hash ? this with { ReadAt = now, Items = Living() } : this;

        IEnumerable<KeyItem> Living()
        {
            (long all, long expired) = (0, 0);
            foreach (KeyItem item in Items)
            {
                all++;
                if (item.ExpiresAt <= now) expired++;
                else yield return item;
            }

            if (all > 0 && expired == all) onAllExpired();
        }
    }

    /// <summary>Returns a key that cannot be moved. The reason is reported if somebody reads its items.</summary>
    public static SourceKey Bad(int database, byte[] name, string reason) => new(database, name, ValueKind.String, null, Failing(reason));

    private static IEnumerable<KeyItem> Failing(string reason) =>
        Enumerable.Range(0, 1).Select<int, KeyItem>(_ => throw new BadKeyException(reason));
}

/// <summary>Says why one key cannot be moved. The transfer goes on with the next key.</summary>
internal sealed class BadKeyException(string reason) : Exception(reason);

/// <summary>Says why the whole transfer cannot go on.</summary>
internal sealed class TransferException(string message, int exitCode = ToolExitCode.Failed) : Exception(message)
{
    /// <summary>The exit code of the command.</summary>
    public int ExitCode => exitCode;
}
