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

    /// <summary>The tests that use clients without a login, store keys by themselves, or have a node that knows no logins yet.</summary>
    private static readonly string[] LeftOut =
    [
        "BatchTests.A_body_in_another_encoding_is_told_to_send_UTF_8",
        "CollectionValueTests.A_scan_at_a_follower_finds_a_type",
        "ItemPageTests.Large_packed_values_come_in_pages_too",
        "WatchTests.A_browser_whose_watch_cannot_begin_yet_is_told_to_reconnect",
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
