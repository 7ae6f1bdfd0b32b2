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

    /// <summary>The tests that set up their own clients, keys, slots or users, or whose node knows no logins yet.</summary>
    private static readonly string[] LeftOut =
    [
        "BatchTests.A_batch_under_way_ends_only_if_the_user_loses_a_right_that_it_needs",
        "BatchTests.A_body_in_another_encoding_is_told_to_send_UTF_8",
        "BatchTests.A_line_that_follows_from_a_refused_one_is_not_carried_out_in_a_later_window_either",
        "CollectionValueTests.A_scan_at_a_follower_finds_a_type",
        "CollectionValueTests.Conditions_counters_and_Redis_reads_pack_nothing",
        "ItemPageTests.Large_packed_values_come_in_pages_too",
        "TxnTests.A_slot_that_leaves_refuses_new_transactions_but_no_repeat",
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
