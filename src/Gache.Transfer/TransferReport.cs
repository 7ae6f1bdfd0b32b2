using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Transfer.Files;
using Gache.Transfer.Model;

namespace Gache.Transfer;

/// <summary>What a command does with the keys.</summary>
internal enum TransferMode
{
    Export,
    Copy,
    DryRun,
    Verify,
}

/// <summary>What became of a key. The names are those of the summary in JSON.</summary>
internal enum KeyOutcome
{
    Copied,
    Replaced,
    Renamed,
    Skipped,
    Equal,
    Different,
    Missing,
    Extra,
    Removed,
    Expired,
    Failed,
}

/// <summary>The place where a <see cref="TransferReport"/> is shown.</summary>
/// <param name="Output">Gets the summary.</param>
/// <param name="Errors">Gets progress and problems.</param>
/// <param name="Refuse">Shows why a transfer has ended early. It gets the exit code and the reason, and returns the code.</param>
internal sealed record ReportTerminal(TextWriter Output, TextWriter Errors, Func<int, string, int> Refuse)
{
    /// <summary>True if progress can be redrawn in place.</summary>
    public bool IsScreen { get; init; }

    /// <summary>Writes one line with a JSON object that has the given fields; null if the user wants text.</summary>
    public Action<Action<Utf8JsonWriter>>? WriteJson { get; init; }
}

/// <summary>Counts the keys, and shows progress, problems and the summary. It is thread-safe.</summary>
internal sealed class TransferReport : IDisposable
{
    /// <summary>The most keys that are named for each outcome. A dry run names all on stderr.</summary>
    private const int MaxNamed = 100;
    private const int MaxShownCharacters = 200;

    private readonly Lock gate = new();
    private readonly long[] counts = new long[(int)KeyOutcome.Failed + 1];
    private readonly List<(string Name, string Outcome, bool HasFailed)> users = [];
    private readonly List<(KeyOutcome Outcome, SourceKey? Key, long Line, string Reason)> problems = [];
    private readonly List<string> warnings = [];
    private readonly List<(string Name, string Title, string[] Lines)> sections = [];
    private readonly ReportTerminal terminal;
    private readonly TimeProvider clock;
    private readonly TransferMode mode;
    private readonly ITimer timer;
    private readonly long began;
    private int progressColumns; // of the line that is redrawn on a screen
    private bool hasEnded;

    /// <summary>Starts to show progress on stderr: in place on a screen, and else as a line every ten seconds.</summary>
    public TransferReport(ReportTerminal terminal, TimeProvider clock, TransferMode mode)
    {
        (this.terminal, this.clock, this.mode, began) = (terminal, clock, mode, clock.GetTimestamp());
        timer = clock.CreateTimer(_ => ShowProgress(), null, Period, Period);
    }

    private TimeSpan Period => TimeSpan.FromSeconds(terminal.IsScreen ? 0.5 : 10);

    /// <summary>The number of keys that the source has, or 0 if that is unknown.</summary>
    public long ExpectedKeys { get; set; }

    /// <summary>True if <see cref="Doubt"/> only warns.</summary>
    public bool AllowsIncomplete { get; init; }

    /// <summary>True if the target must end with no other keys than the source has.</summary>
    public bool IsMirror { get; set; }

    /// <summary>How many of the skipped keys differ from those of the source; null if they are not compared.</summary>
    public long? SkippedDifferent { get; set; }

    /// <summary>A key that exists with other content is written with this prefix before its name; null skips such a key.</summary>
    public byte[]? ConflictPrefix { get; set; }

    /// <summary>The text that is shown in place of the number of keys; null shows that number.</summary>
    public string? Progress { get; set; }

    /// <summary>Returns the number of keys with an outcome.</summary>
    public long this[KeyOutcome outcome] => Interlocked.Read(ref counts[(int)outcome]);

    /// <summary>Counts keys.</summary>
    public void Count(KeyOutcome outcome, long keys = 1) => Interlocked.Add(ref counts[(int)outcome], keys);

    /// <summary>Counts a key, and names it with the reason. A skipped key also counts in <see cref="SkippedDifferent"/>.</summary>
    public void Name(KeyOutcome outcome, SourceKey key, string reason) => Add(outcome, key with { Items = [] }, key.Line, reason);

    /// <summary>Counts a bad line as a failed key, and names it with the reason.</summary>
    public void NameLine(long line, string reason) => Add(KeyOutcome.Failed, null, line, reason);

    /// <summary>Shows a warning once. It does not change the exit code.</summary>
    public void Warn(string warning)
    {
        lock (gate)
        {
            if (warnings.Contains(warning)) return;
            warnings.Add(warning);
            WriteError($"warning: {warning}");
        }
    }

    /// <summary>Shows a line on stderr.</summary>
    public void Tell(string text)
    {
        lock (gate) WriteError(text);
    }

    /// <summary>Shows no progress while a person answers a question.</summary>
    public void Pause(Action ask)
    {
        lock (gate)
        {
            ClearProgress();
            timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            ask();
            timer.Change(Period, Period);
        }
    }

    /// <summary>Records what has become of a user. The summary is then about users, and not about keys.</summary>
    public void NameUser(string name, string outcome, bool hasFailed) => users.Add((name, outcome, hasFailed));

    /// <summary>Adds a list to the summary. It has a name in JSON, and a title for people.</summary>
    public void AddSection(string name, string title, string[] lines) => sections.Add((name, title, lines));

    /// <summary>Reports that the source may have more keys than it has shown.</summary>
    /// <exception cref="TransferException">The user has not allowed that.</exception>
    public void Doubt(string reason)
    {
        if (!AllowsIncomplete) throw new TransferException($"keys may be missing: {reason}. To continue anyway, add --allow-incomplete");
        Warn($"keys may be missing: {reason}");
    }

    /// <summary>Reports that an application has keys in the source, and that the user has not said whether to copy them.</summary>
    /// <param name="source">The name of the source.</param>
    /// <param name="name">The application; null if the source does not name it.</param>
    /// <exception cref="TransferException">The user has not allowed an incomplete copy.</exception>
    public void LeaveOutApplication(string source, string? name)
    {
        string reason = $"{source} has applications{(name is null ? "" : $", such as {name}")}, and this copy would lack their keys";
        if (!AllowsIncomplete)
            throw new TransferException(
                $"{reason}. Say what to copy: --app NAME for one application (with --from: --from-app NAME), "
                + "or --no-apps for only the ordinary keys. To copy everything, use gache backup and gache restore");
        Warn(reason);
    }

    /// <summary>Writes the summary, and returns the exit code.</summary>
    /// <param name="stop">The reason why the transfer has ended early, or null.</param>
    public int Finish(TransferException? stop)
    {
        lock (gate)
        {
            hasEnded = true;
            ClearProgress();
            if (users.Count > 0) WriteUsers();
            else if (terminal.WriteJson is { } writeJson) writeJson(json => WriteSummary(json, stop));
            else if (stop is null || counts.Any(static count => count > 0)) terminal.Output.WriteLine(ToText(stop is not null));
        }

        if (stop is not null) return terminal.Refuse(stop.ExitCode, stop.Message);
        long faults = this[KeyOutcome.Failed] + this[KeyOutcome.Different] + this[KeyOutcome.Missing];
        if (IsMirror) faults += this[KeyOutcome.Extra];
        return faults > 0 || users.Exists(static user => user.HasFailed) ? ToolExitCode.Failed : ToolExitCode.Done;
    }

    /// <summary>True if the transfer has met no key and no user.</summary>
    public bool IsEmpty => users.Count == 0 && counts.All(static count => count == 0);

    /// <inheritdoc/>
    public void Dispose() => timer.Dispose();

    private static string Keys(long count) => string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? "key" : "keys")}");

    /// <summary>Returns a key as messages show it.</summary>
    public static string Quote(byte[] name)
    {
        bool isBinary = !Utf8.IsValid(name);
        string text = (isBinary ? Encoding.Latin1 : Encoding.UTF8).GetString(name);
        IEnumerable<string> shown = text.Take(MaxShownCharacters)
            .Select(one => char.IsControl(one) || (isBinary && one > '~') ? $"\\x{(int)one:x2}" : $"{one}");
        return $"\"{string.Concat(shown)}{(text.Length > MaxShownCharacters ? "…" : "")}\"";
    }

    private void Add(KeyOutcome outcome, SourceKey? key, long line, string reason)
    {
        lock (gate)
        {
            if (hasEnded) return;
            long count = Interlocked.Increment(ref counts[(int)outcome]);
            if (outcome == KeyOutcome.Skipped) count = ++SkippedDifferent ?? count;
            if (count <= MaxNamed) problems.Add((outcome, key, line, reason));
            if (count > MaxNamed && mode != TransferMode.DryRun)
            {
                if (count == MaxNamed + 1) WriteError($"further {NameOf(outcome)} keys are only counted, not listed");
                return;
            }

            string place = line > 0 ? $"line {line}: " : "";
            if (key is not null) place += $"key {Quote(key.Name)}{(key.Database == 0 ? "" : $" in database {key.Database}")}: ";
            WriteError(place + reason);
        }
    }

    private static string NameOf(KeyOutcome outcome) => outcome.ToString().ToLowerInvariant();

    private void WriteError(string text)
    {
        ClearProgress();
        terminal.Errors.WriteLine($"gache: {Printable.Line(text)}");
    }

    private void ShowProgress()
    {
        lock (gate)
        {
            if (hasEnded) return;
            long done = counts.Sum() - this[KeyOutcome.Extra] - this[KeyOutcome.Removed];
            string share = ExpectedKeys > 0 ? $" ({Math.Min(100, done * 100 / ExpectedKeys)} %)" : "";
            string text = Progress ?? $"{Keys(done)}{share} after {(long)clock.GetElapsedTime(began).TotalSeconds} s";
            ClearProgress();
            terminal.Errors.Write(terminal.IsScreen ? text : text + terminal.Errors.NewLine);
            if (terminal.IsScreen) progressColumns = text.Length;
        }
    }

    private void ClearProgress()
    {
        if (progressColumns > 0) terminal.Errors.Write($"\r{new string(' ', progressColumns)}\r");
        progressColumns = 0;
    }

    private KeyOutcome[] Outcomes() => mode switch
    {
        TransferMode.Export => [KeyOutcome.Copied, KeyOutcome.Failed],
        TransferMode.Verify =>
            [KeyOutcome.Equal, KeyOutcome.Different, KeyOutcome.Missing, KeyOutcome.Extra, KeyOutcome.Expired, KeyOutcome.Failed],
        _ when IsMirror =>
            [KeyOutcome.Copied, KeyOutcome.Replaced, KeyOutcome.Removed, KeyOutcome.Equal, KeyOutcome.Expired, KeyOutcome.Failed],
        _ when ConflictPrefix is not null =>
            [KeyOutcome.Copied, KeyOutcome.Renamed, KeyOutcome.Skipped, KeyOutcome.Expired, KeyOutcome.Failed],
        _ => [KeyOutcome.Copied, KeyOutcome.Replaced, KeyOutcome.Skipped, KeyOutcome.Expired, KeyOutcome.Failed],
    };

    private string ToText(bool hasStopped)
    {
        string would = mode == TransferMode.DryRun ? "would be " : "";
        IEnumerable<KeyOutcome> shown = Outcomes().Where((outcome, index) => index == 0 || this[outcome] > 0);
        IEnumerable<string> parts = shown.Select(outcome => Keys(this[outcome]) + outcome switch
        {
            KeyOutcome.Copied when mode == TransferMode.Export => " exported",
            KeyOutcome.Copied or KeyOutcome.Replaced or KeyOutcome.Removed => $" {would}{NameOf(outcome)}",
            KeyOutcome.Skipped when SkippedDifferent is 0 => " skipped as existing and equal",
            KeyOutcome.Skipped when SkippedDifferent is { } different =>
                $" skipped as existing, of which {Keys(different)} {(different == 1 ? "differs" : "differ")} "
                + "(--overwrite replaces them. To keep both, import only such a key again, with --prefix KEY --conflict-prefix old:)",
            KeyOutcome.Renamed => $" copied under the prefix {Quote(ConflictPrefix!)}",
            KeyOutcome.Skipped => $" {would}skipped as existing (--overwrite replaces them)",
            KeyOutcome.Extra => " only in the target",
            KeyOutcome.Failed when mode == TransferMode.DryRun => " cannot be copied",
            _ => $" {NameOf(outcome)}",
        });
        string time = string.Create(CultureInfo.InvariantCulture, $"{clock.GetElapsedTime(began).TotalSeconds:0.0} s");
        string end = mode is TransferMode.DryRun or TransferMode.Verify ? " Nothing was written."
            : hasStopped && mode == TransferMode.Copy ? " Keys that were still being sent may have arrived, too."
            : "";
        foreach ((_, string title, string[] lines) in sections)
            end += $"\n{title}:{(lines is [] ? " none" : string.Concat(lines.Select(static line => $"\n  {Printable.Line(line)}")))}";
        return $"{(hasStopped ? "Stopped after" : "Done in")} {time}: {string.Join(", ", parts)}.{end}";
    }

    private void WriteUsers()
    {
        if (terminal.WriteJson is null)
        {
            foreach ((string name, string outcome, _) in users) terminal.Output.WriteLine(Printable.Line($"{name}: {outcome}"));
            return;
        }

        terminal.WriteJson(json =>
        {
            json.WriteStartArray("users");
            foreach ((string name, string outcome, bool hasFailed) in users)
            {
                json.WriteStartObject();
                json.WriteString("name", name);
                json.WriteString("outcome", outcome);
                json.WriteBoolean("failed", hasFailed);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private void WriteSummary(Utf8JsonWriter json, TransferException? stop)
    {
        foreach (KeyOutcome outcome in Outcomes()) json.WriteNumber(NameOf(outcome), this[outcome]);
        if (SkippedDifferent is { } different) json.WriteNumber("skippedDifferent", different);
        if (mode == TransferMode.DryRun) json.WriteBoolean("dryRun", true);
        json.WriteNumber("seconds", Math.Round(clock.GetElapsedTime(began).TotalSeconds, 3));
        if (stop is not null) json.WriteString("error", stop.Message);
        foreach ((string name, _, string[] lines) in sections) json.WriteStrings(name, lines);
        json.WriteStrings("warnings", warnings);
        json.WriteStartArray("problems");
        foreach ((KeyOutcome outcome, SourceKey? key, long line, string reason) in problems)
        {
            json.WriteStartObject();
            json.WriteString("outcome", NameOf(outcome));
            if (line > 0) json.WriteNumber("line", line);
            if (key is not null)
            {
                json.WritePropertyName("key");
                KeyLineWriter.WriteBytes(json, key.Name);
                json.WriteNumber("db", key.Database);
            }

            json.WriteString("reason", reason);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
