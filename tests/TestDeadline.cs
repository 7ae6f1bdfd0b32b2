using System.Collections;
using System.Globalization;
using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Xunit.TestFramework(typeof(Gache.Tests.TestDeadline))]

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>Gives each test of this form a timeout. A test that hangs fails with its name, and the others go on.</summary>
internal sealed class TestDeadline(string? configFile) : XunitTestFramework(configFile)
{
    /// <summary>The variable that sets another deadline, in seconds. 0 means none.</summary>
    public const string Variable = "GACHE_TEST_DEADLINE";

    // The first thorough tests in a new clone also wait for a native build. That alone can take seven minutes on a busy machine.
    private static readonly TimeSpan Usual = TimeSpan.FromMinutes(20);

    private readonly string? configFile = configFile;

    /// <summary>Returns the time that a test may take; zero for no limit.</summary>
    /// <param name="isExplicit">Whether the test runs only when it is named.</param>
    /// <param name="environment">The variables of the process.</param>
    public static TimeSpan For(bool isExplicit, IDictionary environment)
    {
        if (environment[Variable] is string { Length: > 0 } seconds)
            return TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture));
        return IsLongForm(isExplicit, environment) ? TimeSpan.Zero : Usual;
    }

    /// <summary>Returns true for a test that runs only when it is named, and in a run whose variables choose a long form.</summary>
    public static bool IsLongForm(bool isExplicit, IDictionary environment) =>
        isExplicit || environment.Keys.Cast<string>().Any(ChoosesLongForm);

    protected override ITestFrameworkDiscoverer CreateDiscoverer(Assembly assembly) =>
        new Discoverer(new XunitTestAssembly(assembly, configFile));

    private static bool ChoosesLongForm(string variable) =>
        variable.StartsWith("GACHE_", StringComparison.Ordinal) && !variable.StartsWith("GACHE_TEST_", StringComparison.Ordinal);

    private sealed class Discoverer(IXunitTestAssembly assembly) : XunitTestFrameworkDiscoverer(assembly)
    {
        private static readonly HashSet<string> Options =
            [.. Environment.GetCommandLineArgs().Select(static argument => argument.TrimStart('-').Split('=', ':')[0])];

        // A test program and `dotnet test` have different names for their filters.
        private static readonly bool IsFiltered = Options.Overlaps(
            ["class", "method", "namespace", "filter", "filter-class", "filter-method", "filter-namespace", "filter-query"]);

        private readonly IDictionary environment = Environment.GetEnvironmentVariables();

        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod, ITestFrameworkDiscoveryOptions discoveryOptions, Func<ITestCase, ValueTask<bool>> discoveryCallback)
        {
            if (!IsListed(testMethod)) return new(true);

            // A theory whose rows are found only while it runs fails if its first attribute has no row for this form.
            discoveryOptions.SetValue(TestOptionsNames.Discovery.PreEnumerateTheories, true);
            bool runsSideBySide = testMethod.Method.IsDefined(typeof(SideBySideAttribute));
            foreach (var fact in testMethod.FactAttributes.OfType<Xunit.FactAttribute>())
            {
                bool isExplicit = fact.Explicit || Options.Contains("explicit"); // single rows of a theory may be explicit, too
                if (fact.Timeout == 0) fact.Timeout = (int)For(isExplicit, environment).TotalMilliseconds;
                if (fact.Explicit && !runsSideBySide) fact.DisableParallelization = true; // most of them measure
            }

            return base.FindTestsForMethod(testMethod, discoveryOptions, discoveryCallback);
        }

        /// <summary>Returns false for a test of another form. The runner would report it as skipped.</summary>
        private static bool IsListed(IXunitTestMethod test)
        {
            if (!OlderVersions.AreOn && test.FactAttributes.OfType<OlderVersionsFactAttribute>().Any()) return false;
            if (test.FactAttributes.Any(static fact => fact.Explicit)) return IsFiltered || Options.Contains("explicit");
            return Thorough.IsOn || Thorough.IsInShortForm(test.Method, IsFiltered);
        }
    }
}

/// <summary>Marks an explicit test that measures nothing, so that it may run beside others.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SideBySideAttribute : Attribute;
