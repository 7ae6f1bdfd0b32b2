using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>One system call in strace's output. Times are in seconds of the machine's clock.</summary>
internal sealed record SystemCall(string Name, string Text, double Begin, double End);

/// <summary>Runs a process under strace and reads strace's output.</summary>
internal static class Strace
{
    /// <summary>Enough to show a whole batch of a test's small writes.</summary>
    private const int ShownBytes = 4_096;

    /// <summary>
    /// Returns the wrapper for <see cref="Node.Start"/>. With -D the started process is the server itself, and strace runs beside it.
    /// </summary>
    public static string[] Command(string output, string calls, params string[] expressions)
    {
        if (!File.Exists("/usr/bin/strace")) throw new InvalidOperationException("this test needs strace: packages.txt names what .ci/run installs");
        return
        [
            "/usr/bin/strace", "-D", "-f", "--seccomp-bpf", "-ttt", "-T", "-s", $"{ShownBytes}", "-o", output, "-e", $"trace={calls}",
            .. expressions.SelectMany(expression => new[] { "-e", expression }),
        ];
    }

    /// <summary>Returns the wrapper for a process whose syncs block, from the given one on. See <see cref="HeldSyncs"/>.</summary>
    /// <remarks>It does not use --seccomp-bpf: with that option every sync would fail after strace has ended.</remarks>
    public static string[] HoldSyncs(string output, int from)
    {
        if (!File.Exists("/usr/bin/strace")) throw new InvalidOperationException("this test needs strace: packages.txt names what .ci/run installs");
        return ["/usr/bin/strace", "-D", "-f", "-o", output, "-e", "trace=fdatasync", "-e", string.Create(CultureInfo.InvariantCulture, $"inject=fdatasync:delay_enter=600000000:when={from}+")];
    }

    /// <summary>Returns the completed calls, ordered by the time of their end.</summary>
    public static IReadOnlyList<SystemCall> Read(string file)
    {
        Dictionary<string, (double Begin, string Text)> unfinished = [];
        List<SystemCall> calls = [];
        foreach (string line in File.ReadLines(file))
        {
            string[] parts = line.Split((char[]?)null, 3, StringSplitOptions.RemoveEmptyEntries);
            if (parts.Length < 3 || !double.TryParse(parts[1], CultureInfo.InvariantCulture, out double time)) continue;
            (string thread, string text) = (parts[0], parts[2]);
            if (text.EndsWith("<unfinished ...>", StringComparison.Ordinal))
            {
                unfinished[thread] = (time, text[..^"<unfinished ...>".Length]);
            }
            else if (text.StartsWith("<... ", StringComparison.Ordinal))
            {
                if (unfinished.Remove(thread, out (double Begin, string Text) call)) calls.Add(Complete(call.Begin, time, call.Text.TrimEnd() + text[(text.IndexOf('>', StringComparison.Ordinal) + 1)..]));
            }
            else if (text.Contains('(', StringComparison.Ordinal))
            {
                int duration = text.LastIndexOf('<');
                double took = duration < 0 ? 0 : double.Parse(text[(duration + 1)..].TrimEnd('>'), CultureInfo.InvariantCulture);
                calls.Add(Complete(time, time + took, text));
            }
        }

        return [.. calls.OrderBy(call => call.End)];
    }

    private static SystemCall Complete(double begin, double end, string text) => new(text[..text.IndexOf('(', StringComparison.Ordinal)], text, begin, end);
}
