using System.Globalization;
using System.Text;

namespace Gache.Compare.Report;

/// <summary>A failover as the clients of a job queue saw it. All times are milliseconds after the kill of the leader.</summary>
/// <param name="Enqueued">For each job, the time at which its push was acknowledged.</param>
/// <param name="Done">The jobs that the worker finished, with their times.</param>
/// <param name="Killed">The number of the killed node, from 0.</param>
/// <param name="Successor">The number of the next leader.</param>
internal sealed record QueueRecording(double[] Enqueued, (int Job, double At)[] Done, int Killed, int Successor)
{
    public int Lost => Enumerable.Range(0, Enqueued.Length).Except(Done.Select(static done => done.Job)).Count();

    public int Repeated => Done.Length - Done.DistinctBy(static done => done.Job).Count();

    /// <summary>The longest time after the kill in which no push was acknowledged.</summary>
    public (double From, double Length) Gap => Enqueued.Zip(Enqueued.Skip(1), static (from, to) => (From: from, Length: to - from))
        .Where(static gap => gap.From + gap.Length > 0).MaxBy(static gap => gap.Length);

    public string Summary => $"{Enqueued.Length} jobs enqueued, {Done.Length} done, {Lost} lost, {Repeated} done twice";
}

/// <summary>Draws the moments around the kill as SVG: a bar for each node, and a stroke for each job.</summary>
internal sealed class QueuePicture
{
    private const int Left = 130;
    private const int Right = 780;
    private const int RowHeight = 20;
    private const int NodesTop = 72;
    private const int RowDistance = 26;
    private const int JobsTop = 162;
    private const int AxisTop = 220;
    private const string Ink = "#1f2328";
    private const string Faint = "#59636e";
    private const string Grey = "#e4e8ec";
    private const string Blue = "#0969da";
    private const string Green = "#1a7f37";
    private const string Red = "#cf222e";

    private readonly StringBuilder svg = new();
    private readonly QueueRecording run;
    private readonly double gapEnd;
    private readonly int stepMilliseconds;

    private QueuePicture(QueueRecording run)
    {
        this.run = run;
        gapEnd = run.Gap.From + run.Gap.Length;
        stepMilliseconds = 100 * (int)Math.Ceiling(gapEnd / 150); // the axis has two steps before the kill, and three after it
    }

    /// <summary>Returns the text of the SVG file.</summary>
    public static string Draw(QueueRecording run) => new QueuePicture(run).Draw();

    private string Draw()
    {
        Add($"<svg xmlns='http://www.w3.org/2000/svg' width='820' height='280' viewBox='0 0 820 280' font-family='sans-serif'>");
        Add($"<rect x='0.5' y='0.5' width='819' height='279' rx='8' fill='#fff' stroke='#d1d9e0'/>");
        Add($"<text x='20' y='32' font-size='18' font-weight='bold' fill='{Ink}'>{run.Summary}</text>");
        for (int node = 0; node < 3; node++) DrawNode(node);
        DrawJobs(JobsTop, "job enqueued", Blue, run.Enqueued);
        DrawJobs(JobsTop + RowDistance, "job done", Green, run.Done.Select(static done => done.At));

        Add($"<rect x='{X(0):0.#}' y='66' width='{X(gapEnd) - X(0):0.#}' height='{AxisTop - 66}' fill='{Red}' opacity='0.12'/>");
        Add($"<path d='M{X(0):0.#} 48V{AxisTop}' stroke='{Red}' stroke-width='2'/>");
        Text(X(0) - 8, 60, Red, "kill -9 of the leader", "end");
        Text(X(0) + 8, 60, Red, string.Create(CultureInfo.InvariantCulture, $"the queue stands still for {run.Gap.Length:0} ms"));

        Add($"<path d='M{Left} {AxisTop}H{Right}' stroke='{Faint}'/>");
        for (int at = -2 * stepMilliseconds; at <= 3 * stepMilliseconds; at += stepMilliseconds)
            Text(X(at), AxisTop + 17, Faint, string.Create(CultureInfo.InvariantCulture, $"{at} ms"), "middle");

        Text(20, 266, Faint, "A real run on one machine. A producer and a worker send Redis commands to a follower. They get no error.");
        return svg.Append("</svg>\n").ToString();
    }

    private void DrawNode(int node)
    {
        int top = NodesTop + (node * RowDistance);
        Text(20, top + 15, Ink, $"node {node + 1}");
        Bar(Left, node == run.Killed ? X(0) : Right, top, node == run.Killed ? "leader" : "follower");
        if (node == run.Successor) Bar(X(gapEnd), Right, top, "leader");
        if (node == run.Killed) Text(X(gapEnd) + 8, top + 15, Red, "dead");
    }

    private void Bar(double from, double to, int top, string role)
    {
        Add($"<rect x='{from:0.#}' y='{top}' width='{to - from:0.#}' height='{RowHeight}' fill='{(role == "leader" ? Ink : Grey)}'/>");
        Text(from + 8, top + 15, role == "leader" ? "#fff" : Faint, role);
    }

    private void DrawJobs(int top, string title, string colour, IEnumerable<double> times)
    {
        Text(20, top + 15, colour, title);
        IEnumerable<string> strokes = times.Select(X).Where(static x => x is >= Left and <= Right)
            .Select(x => string.Create(CultureInfo.InvariantCulture, $"M{x:0.#} {top}v{RowHeight}"));
        Add($"<path d='{string.Concat(strokes)}' stroke='{colour}' stroke-width='1.5'/>");
    }

    private double X(double milliseconds) => Left + ((Right - Left) * ((milliseconds / stepMilliseconds) + 2) / 5);

    private void Text(double x, int y, string colour, string text, string anchor = "start") =>
        Add($"<text x='{x:0.#}' y='{y}' font-size='14' fill='{colour}' text-anchor='{anchor}'>{text}</text>");

    private void Add(FormattableString element) => svg.Append(FormattableString.Invariant(element)).Append('\n');
}
