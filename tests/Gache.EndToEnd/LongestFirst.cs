using Gache.EndToEnd.Shards;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(Gache.EndToEnd.LongestFirst))]

namespace Gache.EndToEnd;

/// <summary>Starts the upgrade tests first, so that a run does not end with one of them on an idle machine.</summary>
internal sealed class LongestFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<TCollection> OrderTestCollections<TCollection>(IReadOnlyCollection<TCollection> testCollections)
        where TCollection : ITestCollection =>
        [.. DefaultTestCollectionOrderer.Instance.OrderTestCollections(testCollections).OrderByDescending(one => IsLong(one))];

    private static bool IsLong(ITestCollection collection) =>
        collection.TestCollectionDisplayName.Contains(typeof(UpgradeTests).FullName!, StringComparison.Ordinal);
}
