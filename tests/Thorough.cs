using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Xunit.Sdk;
using Xunit.v3;

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>The thorough form of the tests, which CI runs. It repeats tests with more folders, worlds and sizes.</summary>
/// <remarks>Only a repetition may be left to it: each promise needs a test in the short form.</remarks>
internal static class Thorough
{
    /// <summary>The variable that turns it on. Long forms include it.</summary>
    public const string Variable = "GACHE_TEST_THOROUGH";

    /// <summary>True if this run is thorough.</summary>
    public static bool IsOn { get; } = IsOnWith(Environment.GetEnvironmentVariables());

    /// <summary>Returns true if a run with these variables is thorough.</summary>
    public static bool IsOnWith(IDictionary environment) =>
        environment[Variable] is string { Length: > 0 } and not "0" || TestDeadline.IsLongForm(isExplicit: false, environment);
}

/// <summary>A test that the short form leaves out.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ThoroughFactAttribute : Xunit.FactAttribute
{
    public ThoroughFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Explicit = !Thorough.IsOn;
}

/// <summary>A row of a theory that the short form leaves out.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class ThoroughDataAttribute(params object?[] data) : DataAttribute
{
    /// <summary>The arguments of the test.</summary>
    public object?[] Data => data;

    public override ValueTask<IReadOnlyCollection<Xunit.ITheoryDataRow>> GetData(
        MethodInfo testMethod, DisposalTracker disposalTracker) =>
        new([new Xunit.TheoryDataRow(data) { Explicit = !Thorough.IsOn }]);

    public override bool SupportsDiscoveryEnumeration() => true;
}
