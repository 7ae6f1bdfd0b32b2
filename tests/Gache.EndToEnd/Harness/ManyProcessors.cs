using Xunit.v3;

namespace Gache.EndToEnd.Harness;

/// <summary>Lets the processes of a third of the end-to-end tests see eight processors.</summary>
/// <remarks>
/// On two processors all Redis connections share one socket loop. A usual server has several, which hand answers to each other.
/// The name of the test decides, so a test that failed gets the same layout again.
/// </remarks>
internal static class ManyProcessors
{
    /// <summary>The variable that overrides the runtime's count.</summary>
    public const string Variable = "DOTNET_PROCESSOR_COUNT";

    /// <summary>The value of that variable.</summary>
    public const string Count = "8";

    /// <summary>True if the running test is of that third. Explicit tests measure, so they keep the machine's own count.</summary>
    public static bool AreForThisTest =>
        TestContext.Current.Test is IXunitTest { Explicit: false, TestMethod: var method }
        && method.TestClass.TestClassName.StartsWith("Gache.EndToEnd.", StringComparison.Ordinal)
        && method.MethodName.Sum(static letter => letter) % 3 == 0;
}
