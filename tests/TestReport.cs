using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Xunit.v3;

[assembly: Gache.Tests.TestReport.Times]

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>Notes slow tests and repeated rounds for the summary of <c>.ci/run</c>.</summary>
internal static class TestReport
{
    /// <summary>The variable that names the folder for the notes. Without it nothing is written.</summary>
    public const string Variable = "GACHE_TEST_REPORT";

    private static readonly string? Folder = Environment.GetEnvironmentVariable(Variable);
    private static readonly Lock Gate = new();
    private static long builtAt;

    /// <summary>Notes that the program is built. The first tests have waited for that, which does not make them slow.</summary>
    public static void EndBuild() => Volatile.Write(ref builtAt, Stopwatch.GetTimestamp());

    /// <summary>Notes that the running test plays a round again.</summary>
    public static void AddRepeat() => Add("repeats", Xunit.TestContext.Current.Test?.TestDisplayName ?? "a fixture");

    private static void Add(string kind, string line)
    {
        if (string.IsNullOrEmpty(Folder)) return;
        lock (Gate) File.AppendAllLines(Path.Combine(Folder, $"{Environment.ProcessId}.{kind}"), [line.ReplaceLineEndings(" ")]);
    }

    /// <summary>Notes the seconds and the name of each test that takes a second or more.</summary>
    [AttributeUsage(AttributeTargets.Assembly)]
    internal sealed class TimesAttribute : BeforeAfterTestAttribute
    {
        private static readonly ConcurrentDictionary<IXunitTest, long> Starts = new();

        public override void Before(MethodInfo methodUnderTest, IXunitTest test) => Starts[test] = Stopwatch.GetTimestamp();

        public override void After(MethodInfo methodUnderTest, IXunitTest test)
        {
            if (!Starts.TryRemove(test, out long began)) return;
            long seconds = (long)Stopwatch.GetElapsedTime(Math.Max(began, Volatile.Read(ref builtAt))).TotalSeconds;
            if (seconds > 0) Add("times", $"{seconds} s {test.TestDisplayName}");
        }
    }
}
