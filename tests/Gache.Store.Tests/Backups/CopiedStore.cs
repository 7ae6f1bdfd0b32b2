using Gache.Primitives;
using Gache.Store.Backups;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Backups;

/// <summary>Takes backups of a store and loads them.</summary>
internal static class CopiedStore
{
    public static readonly ShardId Shard = new(0xA);

    private static readonly DateTimeOffset Begun = new(2026, 12, 21, 3, 0, 0, TimeSpan.Zero);

    /// <summary>Returns a whole backup.</summary>
    /// <param name="store">The state.</param>
    /// <param name="wanted">The slots. Null means all.</param>
    /// <param name="between">Called between two pages.</param>
    /// <param name="now">The store time.</param>
    /// <param name="maxKeptBytes">The limit for old records.</param>
    public static byte[] Copy(KeyValueStore store, SlotSet? wanted = null, Action<int>? between = null, ulong now = 0,
        long maxKeptBytes = 64 << 20)
    {
        var copier = new SlotCopier(wanted ?? SlotSet.All, Shard, maxKeptBytes);
        var backup = new BackupWriter(new ClusterId(0xC), Begun);
        using var file = new MemoryStream();
        for (int page = 0; copier.CopyNext(store, now, backup) == CopyState.More; page++)
        {
            file.Write(backup.Pending.Span);
            backup.Clear();
            between?.Invoke(page);
        }

        copier.Abandon();
        backup.WriteEnd();
        file.Write(backup.Pending.Span);
        Assert.Equal(backup.Length, file.Length);
        return file.ToArray();
    }

    /// <summary>Reads a backup to its end.</summary>
    /// <exception cref="BackupDamagedException">It is damaged.</exception>
    public static async Task<BackupReader> ReadAsync(Stream backup, Action<BackupFrameKind, BackupReader>? take = null)
    {
        BackupReader reader = await BackupReader.OpenAsync(backup, CancellationToken.None);
        while (true)
        {
            BackupFrameKind kind = await reader.ReadAsync(CancellationToken.None);
            if (kind == BackupFrameKind.End) return reader;
            take?.Invoke(kind, reader);
        }
    }

    /// <summary>Returns a store with the data of a backup.</summary>
    public static async Task<KeyValueStore> LoadAsync(byte[] backup, DateTimeOffset restored = default)
    {
        var store = new KeyValueStore();
        var loader = new BackupLoader(store, SlotSet.All, restored);
        await ReadAsync(new MemoryStream(backup), loader.Take);
        return store;
    }
}
