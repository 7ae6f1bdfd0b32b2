using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Xunit.TestCollectionOrderer(typeof(Gache.Tests.StartsFirstAttribute.Orderer))]

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>Marks a class whose tests take long or mostly wait. It starts first, so that no run ends with it on an idle machine.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class StartsFirstAttribute : Attribute
{
    /// <summary>Puts the marked classes before all others.</summary>
    internal sealed class Orderer : ITestCollectionOrderer
    {
        public IReadOnlyCollection<TCollection> OrderTestCollections<TCollection>(IReadOnlyCollection<TCollection> testCollections)
            where TCollection : ITestCollection
        {
            // A collection does not know its class, but it is named after it.
            string[] marked =
            [
                .. typeof(Orderer).Assembly.GetTypes().Where(type => type.IsDefined(typeof(StartsFirstAttribute)))
                    .Select(type => type.FullName!),
            ];
            return
            [
                .. DefaultTestCollectionOrderer.Instance.OrderTestCollections(testCollections)
                    .OrderByDescending(one => marked.Any(name => one.TestCollectionDisplayName.Contains(name, StringComparison.Ordinal))),
            ];
        }
    }
}
