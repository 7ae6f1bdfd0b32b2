using System.Runtime.CompilerServices;
using Gache.Replication.History;
using Xunit;

namespace Gache.Replication.Tests.History;

/// <summary>A history uses its freed chunks again, but keeps none from the collector (P10).</summary>
public sealed class HistorySpaceTests
{
    private readonly HistorySpace space = new(file: null);

    [Fact]
    public void A_history_that_grows_again_takes_all_chunks_that_are_still_in_memory()
    {
        HashSet<byte[]> first = [.. Enumerable.Range(0, 20).Select(_ => space.Take(HistorySpace.ChunkBytes))];
        foreach (byte[] chunk in first) space.GiveBack(chunk);
        Assert.Equal(0, space.InMemory);

        Assert.True(first.SetEquals(Enumerable.Range(0, 20).Select(_ => space.Take(HistorySpace.ChunkBytes))));
        Assert.True(first.Add(space.Take(HistorySpace.ChunkBytes)));
    }

    [Fact]
    public void A_full_collection_frees_the_chunks_that_were_given_back()
    {
        WeakReference chunk = TakeAndGiveBack();
        GC.Collect();
        Assert.Equal((false, HistorySpace.ChunkBytes), (chunk.IsAlive, space.Take(HistorySpace.ChunkBytes).Length));
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // its variable would keep the chunk alive
    private WeakReference TakeAndGiveBack()
    {
        byte[] chunk = space.Take(HistorySpace.ChunkBytes);
        space.GiveBack(chunk);
        return new WeakReference(chunk);
    }
}
