using System.Reflection;
using System.Runtime.CompilerServices;
using Xunit.Sdk;
using Xunit.v3;

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>The long form that builds and runs the released programs before the latest one. Other runs do not list its tests.</summary>
internal static class OlderVersions
{
    /// <summary>The variable that turns it on.</summary>
    public const string Variable = "GACHE_OLDER_VERSIONS";

    /// <summary>True if this run includes the older programs.</summary>
    public static bool AreOn { get; } = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } and not "0";
}

/// <summary>A test that needs an older released program.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class OlderVersionsFactAttribute(
    [CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
    : Xunit.FactAttribute(sourceFilePath, sourceLineNumber);

/// <summary>A row of a theory that needs an older released program.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class OlderVersionsDataAttribute(params object?[] data) : DataAttribute
{
    /// <summary>The arguments of the test.</summary>
    public object?[] Data => data;

    public override ValueTask<IReadOnlyCollection<Xunit.ITheoryDataRow>> GetData(
        MethodInfo testMethod, DisposalTracker disposalTracker) =>
        new(OlderVersions.AreOn ? [new Xunit.TheoryDataRow(data)] : []);

    public override bool SupportsDiscoveryEnumeration() => true;
}
