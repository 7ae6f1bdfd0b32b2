using System.Reflection;
using Gache.Server.Tests.Many;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Applications;

/// <summary>Runs the tests of the HTTP key API a second time, inside an application. Its shard refuses any other key.</summary>
public sealed class RepeatedHttpTests
{
    private static readonly Type[] Classes =
    [
        typeof(KeyTests), typeof(ValueTests), typeof(ConditionTests), typeof(CounterTests), typeof(ExpiryTests), typeof(WaitTests),
        typeof(IdempotencyTests), typeof(WatchTests), typeof(BatchTests), typeof(TxnTests), typeof(ListKeysTests),
        typeof(OrderedListingTests), typeof(CollectionValueTests), typeof(ItemPageTests),
    ];

    /// <summary>The tests that depend on the slots of their keys, or that set up stores or logins by themselves.</summary>
    private static readonly string[] LeftOut =
    [
    ];

    public static TheoryData<string> Names =>
        [.. Classes.SelectMany(TestsOf).Select(static test => $"{test.DeclaringType!.Name}.{test.Name}").Except(LeftOut)];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_test_passes_inside_an_application(string name)
    {
        Type type = Classes.Single(one => name.StartsWith($"{one.Name}.", StringComparison.Ordinal));
        MethodInfo test = type.GetMethod(name[(type.Name.Length + 1)..])!;

        // The tests are shared between the two kinds of application. One row of a theory is enough.
        InsideApplication.Scope = Scope.Of(name.Length % 2 == 0 ? 7 : Databases.OneSlotFlag + 7);
        await (Task)test.Invoke(Activator.CreateInstance(type), test.GetCustomAttributes<InlineDataAttribute>().LastOrDefault()?.Data)!;
    }

    private static IEnumerable<MethodInfo> TestsOf(Type type) => type.GetMethods()
        .Where(static test => test.ReturnType == typeof(Task))
        .Where(static test => test.IsDefined(test.GetParameters() is [] ? typeof(FactAttribute) : typeof(InlineDataAttribute)));
}
