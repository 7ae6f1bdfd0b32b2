using System.Reflection;
using Gache.Tests;
using Xunit.v3;

[assembly: Gache.EndToEnd.ShortFormLimit]

namespace Gache.EndToEnd;

/// <summary>Runs fewer tests at a time in the short form.</summary>
/// <remarks>Its nodes compile code while they run, beside the unit tests. Too many of them would miss their own time limits.</remarks>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class ShortFormLimitAttribute : BeforeAfterTestAttribute
{
    private static readonly SemaphoreSlim Places = new(Thorough.IsOn ? int.MaxValue : Environment.ProcessorCount + 1);

    public override void Before(MethodInfo methodUnderTest, IXunitTest test) => Places.Wait(TestContext.Current.CancellationToken);

    public override void After(MethodInfo methodUnderTest, IXunitTest test) => Places.Release();
}
