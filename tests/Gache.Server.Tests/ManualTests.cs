using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Server.Hosting;
using Gache.Server.Http.Docs;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks that the manual's tables of requests, errors and exit codes match the code exactly.</summary>
public sealed partial class ManualTests
{
    private const string Begin = "<!-- errors -->";
    private const string End = "<!-- /errors -->";

    private static readonly string HttpApi = File.ReadAllText(SourceFiles.PathOf("docs/http-api.md"));
    private static readonly string OptionsPage = File.ReadAllText(SourceFiles.PathOf("docs/options.md"));

    [Fact]
    public void The_manual_shows_all_errors()
    {
        int begin = HttpApi.IndexOf(Begin, StringComparison.Ordinal);
        int end = HttpApi.IndexOf(End, StringComparison.Ordinal) + End.Length;
        string shown = begin < 0 || end < begin ? "" : HttpApi[begin..end];

        Assert.True(shown == ErrorTable(), $"docs/http-api.md must have this, word for word:\n{ErrorTable()}");
    }

    [Fact]
    public void The_manual_shows_what_each_request_needs()
    {
        const string First = "<!-- rights -->", Last = "<!-- /rights -->";
        string page = File.ReadAllText(SourceFiles.PathOf("docs/security.md"));
        var table = new StringBuilder($"{First}\n| needs | requests |\n|---|---|\n");
        foreach (IGrouping<Rights, ApiOperation> group in Operations.All.Where(one => one.Method != "HEAD").GroupBy(one => one.Needs))
        {
            IEnumerable<string> needs = Enum.GetValues<Rights>().Where(right => right != Rights.None && group.Key.HasFlag(right))
                .Select(right => $"`--{right.ToString().ToLowerInvariant()}`").DefaultIfEmpty("nothing");
            IEnumerable<string> requests = group.Select(one => $"`{one.Method} {one.Path}`");
            table.Append("| ").AppendJoin(", ", needs).Append(" | ").AppendJoin(", ", requests).Append(" |\n");
        }

        table.Append(Last);
        int begin = page.IndexOf(First, StringComparison.Ordinal), end = page.IndexOf(Last, StringComparison.Ordinal) + Last.Length;
        Assert.True(page[begin..end] == table.ToString(), $"docs/security.md must have this, word for word:\n{table}");
    }

    /// <summary>HEAD is not listed, because the page says that it works wherever GET does.</summary>
    [Fact]
    public void The_manual_shows_all_requests()
    {
        string[] shown = [.. RequestRow().Matches(HttpApi).Select(row => row.Groups[1].Value).Distinct().Order(StringComparer.Ordinal)];
        string[] answered = [.. Operations.All.Where(one => one.Method != "HEAD").Select(one => $"{one.Method} {one.Path}").Order(StringComparer.Ordinal)];

        Assert.Equal(answered, shown);
        Assert.All(Operations.All.Where(one => one.Method == "HEAD"), head => Assert.Contains($"GET {head.Path}", answered));
    }

    /// <summary>A problem that is missing in <see cref="ProblemTable.All"/> could be answered, but would not be documented.</summary>
    [Fact]
    public void The_list_of_problems_has_every_problem_once()
    {
        Problem[] declared =
        [
            .. typeof(ProblemTable).GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
                .Where(field => field.FieldType == typeof(Problem)).Select(field => (Problem)field.GetValue(null)!),
        ];

        Assert.Equal(declared.Select(problem => problem.Code).Order(), ProblemTable.All.Select(problem => problem.Code).Order());
        Assert.Equal(declared.Length, declared.DistinctBy(problem => problem.Code).Count());
        Assert.True(declared.Length > 40, $"only {declared.Length} problems were found");
    }

    /// <summary>503, 429 and 507 promise that the request had no effect and may be repeated. 504 and 500 promise neither.</summary>
    [Fact]
    public void Each_code_keeps_the_promise_of_its_status()
    {
        foreach (Problem problem in ProblemTable.All)
        {
            Assert.Equal(problem.Status is 504 or 500 ? Outcomes.Unknown : Outcomes.NotApplied, problem.Outcome);
            if (problem.Status is 503 or 429 or 507 or 508) Assert.True(problem.IsRetryable, problem.Code);
        }
    }

    [Fact]
    public void The_manual_shows_all_exit_codes()
    {
        int[] scripts = [125, 127]; // exit codes of the ./gache script, before a program exists
        int[] programs = [.. typeof(ServerExitCode).GetFields(BindingFlags.Static | BindingFlags.Public).Select(field => (int)field.GetRawConstantValue()!)];
        string section = OptionsPage[OptionsPage.IndexOf("\n## Exit codes\n", StringComparison.Ordinal)..].Split("\n## ")[1];
        int[] shown = [.. CodeRow().Matches(section).SelectMany(row => row.Groups[1].Value.Split(", ")).Select(code => int.Parse(code, CultureInfo.InvariantCulture))];

        Assert.Equal(programs.Concat(scripts).Order(), shown);
        string script = File.ReadAllText(SourceFiles.PathOf("gache"));
        foreach (int code in scripts) Assert.Contains(string.Create(CultureInfo.InvariantCulture, $"exit {code}"), script, StringComparison.Ordinal);
    }

    private static string ErrorTable()
    {
        var text = new StringBuilder();
        text.Append(Begin).Append('\n');
        foreach (IGrouping<bool, Problem> group in ProblemTable.All.OrderBy(one => one.Status).GroupBy(one => one.IsRetryable))
        {
            text.Append("These errors are ").Append(group.Key ? "" : "not ").Append("retryable:\n\n| error | meaning |\n|---|---|\n");
            foreach (Problem problem in group)
                text.Append(CultureInfo.InvariantCulture, $"| {problem.Status} `{problem.Code}` | {problem.Title} |\n");
            text.Append('\n');
        }

        return text.Append(End).ToString();
    }

    [GeneratedRegex(@"(?m)^\| (\d+(?:, \d+)*) \|")]
    private static partial Regex CodeRow();

    [GeneratedRegex(@"(?m)^\| `([A-Z]+ /[^`?]*)(?:\?[^`]*)?` \|")]
    private static partial Regex RequestRow();
}
