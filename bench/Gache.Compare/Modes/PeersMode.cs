using System.Globalization;
using System.Text;
using Gache.Bench;
using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using static Gache.Compare.Subjects.Contestants;

namespace Gache.Compare.Modes;

/// <summary>Compares gache's HTTP API with etcd. <c>--only</c> chooses other contestants.</summary>
internal static class PeersMode
{
    private const int KeyCount = 10_000;
    private const int ValueBytes = 100;

    private static readonly (Part Part, int Callers)[] Works = [(Part.ParallelGet, 64), (Part.ParallelSet, 64), (Part.ParallelSet, 1)];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        CompareOptions chosen = options.OrOnly(One, Three, EtcdGrpcOne, EtcdGrpcThree);
        var contestants = new Contestants(bench, chosen, new KeySpace("gache:8000", "", ValueBytes), KeyCount);
        IReadOnlyList<ISubject> subjects = await contestants.StartAsync(stop).ConfigureAwait(false);
        Console.Error.WriteLine("bench/compare: setting the keys");
        foreach (ISubject subject in subjects) await FillAsync(subject, stop).ConfigureAwait(false);

        Measured[] cases =
        [
            .. from work in Works
               from subject in subjects.OrderBy(static subject => subject.Processes.Count)
               select new Measured(subject, work.Part, work.Callers),
        ];
        await Measured.RunRoundsAsync(cases, options, stop).ConfigureAwait(false);
        PerformancePage.Write(bench, options, "compare", Text(circumstances, subjects, cases));
        foreach (IDisposable subject in subjects.OfType<IDisposable>()) subject.Dispose();
    }

    private static async Task FillAsync(ISubject subject, CancellationToken stop)
    {
        LoadResult result = await subject.FillAsync(stop).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        if (result.Wrong == 0 && result.Right > 0) return;
        throw new CompareException($"{subject.Name} could not be filled: {string.Join("; ", result.WrongReasons.Concat(result.Failures))}");
    }

    private static string Text(string circumstances, IReadOnlyList<ISubject> subjects, Measured[] cases)
    {
        var text = new StringBuilder(circumstances);
        text.Append(CultureInfo.InvariantCulture, $" {KeyCount:N0} keys, values of {ValueBytes} bytes.\n\n");
        foreach (ISubject subject in subjects) text.Append(CultureInfo.InvariantCulture, $"- `{subject.Name}`: {subject.What}.\n");

        var table = new MarkdownTable("what", "callers", "who", "requests/s", "by etcd", "p50, ms", "p99, ms", "CPU a request, us");
        foreach (Measured each in cases)
        {
            string peer = each.Subject.Processes.Count == 1 ? EtcdGrpcOne : EtcdGrpcThree;
            Measured? etcd = Array.Find(cases, one => one.Subject.Name == peer && one.Part == each.Part && one.Callers == each.Callers);
            table.Add(
                each.Operation, $"{each.Callers}", each.Subject.Name, each.Rate.ShowMedian("N0"),
                etcd is null || etcd == each ? "" : each.RatioTo(etcd).Show("0.0"), each.Milliseconds(50).ShowMedian("0.00"),
                each.Milliseconds(99).ShowMedian("0.00"), each.ServerMicroseconds.ShowMedian("0"));
        }

        return text.Append('\n').Append(table).ToString();
    }
}
