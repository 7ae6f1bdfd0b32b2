using System.Collections;
using System.Globalization;
using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Xunit.TestFramework(typeof(Gache.Tests.TestDeadline))]

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>Gives every test a timeout. A test that hangs fails with its name, and the others go on.</summary>
internal sealed class TestDeadline(string? configFile) : XunitTestFramework(configFile)
{
    /// <summary>The variable that sets another deadline, in seconds. 0 means none.</summary>
    public const string Variable = "GACHE_TEST_DEADLINE";

    // The first end-to-end tests in a new clone also wait for a native build. That alone can take seven minutes on a busy machine.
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
        private readonly IDictionary environment = Environment.GetEnvironmentVariables();

        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod, ITestFrameworkDiscoveryOptions discoveryOptions, Func<ITestCase, ValueTask<bool>> discoveryCallback)
        {
            if (!OlderVersions.AreOn && testMethod.FactAttributes.OfType<OlderVersionsFactAttribute>().Any()) return new(true);
            bool runsSideBySide = testMethod.Method.IsDefined(typeof(SideBySideAttribute));
            foreach (var fact in testMethod.FactAttributes.OfType<Xunit.FactAttribute>())
            {
                if (fact.Timeout == 0) fact.Timeout = (int)For(fact.Explicit, environment).TotalMilliseconds;
                if (fact.Explicit && !runsSideBySide) fact.DisableParallelization = true; // most of them measure
            }

            return base.FindTestsForMethod(testMethod, discoveryOptions, discoveryCallback);
        }
    }
}

/// <summary>Marks an explicit test that measures nothing, so that it may run beside others.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SideBySideAttribute : Attribute;
