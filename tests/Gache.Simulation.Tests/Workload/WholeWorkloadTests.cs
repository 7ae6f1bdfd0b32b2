using System.Reflection;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests.Workload;

/// <summary>The simulation cannot check what its clients never request. So they must request everything.</summary>
public class WholeWorkloadTests
{
    [ThoroughFact]
    public void Every_command_with_every_option_is_proposed_in_a_few_worlds()
    {
        var proposed = new ProposedOptions();
        WorldOptions[] worlds =
        [
            MixedWorld.Of((MixedSeedsTests.Most & ~Features.Growth) | Features.Upgrades),
            ShardSeedsTests.Options with { Features = Features.Upgrades | Features.ManyKeys },
            new() { Duration = TimeSpan.FromSeconds(5) }, // about every second world of one shard proposes a recovery
        ];

        // Upgraded clusters have JSON off, so documents need a new one.
        WorldOptions documents = MixedWorld.Of(Features.Search, seconds: 10) with { Faults = [], Logged = entry => proposed.See(entry) };
        Assert.Null(new World(seed: 1, documents).Run().Violation);
        foreach (ulong seed in SeedVariables.Range(18).TakeWhile(_ => !proposed.Seen.IsSupersetOf(ProposedOptions.All)))
            Assert.Null(new World(seed, worlds[seed % 3] with { Logged = entry => proposed.See(entry) }).Run().Violation);

        Assert.Empty(ProposedOptions.All.Except(proposed.Seen));
    }

    /// <summary>The other test reads encoded options, so each option must be visible there.</summary>
    [Fact]
    public void Every_option_of_a_write_is_visible_in_its_encoding()
    {
        IEnumerable<WriteOptions> each = typeof(WriteOptions).GetProperties().Where(property => property.PropertyType != typeof(Condition)).Select(property => With(new WriteOptions(), property))
            .Concat(typeof(Condition).GetProperties().Select(property => new WriteOptions { Condition = With(new Condition(), property) }));
        string[][] parts = [.. each.Select(options => ProposedOptions.PartsOf(options).ToArray())];
        Assert.All(parts, of => Assert.Single(of));
        Assert.Equal(parts.Length, parts.Select(of => of[0]).Distinct().Count());
    }

    private static T With<T>(T options, PropertyInfo property)
    {
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        property.SetValue(options, type switch
        {
            _ when type == typeof(bool) => true,
            _ when type == typeof(ulong) => 1ul,
            _ when type == typeof(ReadOnlyMemory<byte>) => new ReadOnlyMemory<byte>([1]),
            _ when type == typeof(ReadOnlyMemory<ulong>) => new ReadOnlyMemory<ulong>([1]),
            _ when type == typeof(CounterTerms) => new CounterTerms(1),
            _ => throw new NotSupportedException($"{property.DeclaringType!.Name}.{property.Name} has a type for which this test has no example"),
        });
        return options;
    }
}
