using System.Text;
using System.Text.RegularExpressions;

namespace Gache.Json.Paths;

/// <summary>The condition of a filter.</summary>
internal abstract class Condition
{
    /// <summary>Tests the value at an offset, which the condition calls <c>@</c>.</summary>
    public abstract bool Holds(in Search search, int offset);
}

/// <summary>Conditions with <c>||</c> between them, or with <c>&amp;&amp;</c>.</summary>
internal sealed class Junction(List<Condition> parts, bool isOr) : Condition
{
    /// <inheritdoc/>
    public override bool Holds(in Search search, int offset)
    {
        for (int i = 0; i < parts.Count && search.TryPass(0); i++)
            if (parts[i].Holds(search, offset) == isOr) return isOr;

        return !isOr;
    }
}

/// <summary>A literal or a path. Alone it holds if it has a value, even <c>false</c>.</summary>
internal abstract class Operand : Condition
{
    /// <summary>Returns the canonical value; empty if there is none.</summary>
    public abstract ReadOnlySpan<byte> ValueAt(scoped in Search search, int offset);

    /// <inheritdoc/>
    public override bool Holds(in Search search, int offset) => !ValueAt(search, offset).IsEmpty;
}

/// <summary>A number, a string, a boolean or null.</summary>
internal sealed class Literal(byte[] value) : Operand
{
    /// <inheritdoc/>
    public override ReadOnlySpan<byte> ValueAt(scoped in Search search, int offset) => value;
}

/// <summary>A path from <c>@</c> or <c>$</c>. It has a value only if it has exactly one match.</summary>
internal sealed class PathOperand(JsonPath path, bool isRelative) : Operand
{
    /// <inheritdoc/>
    public override ReadOnlySpan<byte> ValueAt(scoped in Search search, int offset)
    {
        int count = path.Count(search.Document, isRelative ? offset : 0, limit: 2, search.Budget, out JsonMatch match);
        return count == 1 ? match.In(search.Document) : default;
    }
}

/// <summary>Two operands with one of the <see cref="Operators"/> between them.</summary>
internal sealed class Comparison(Operand left, string symbol, Operand right) : Condition
{
    /// <summary>All operators. None comes after one that is its beginning.</summary>
    public static readonly string[] Operators = ["==", "!=", "=~", "<=", ">=", "<", ">"];

    /// <summary>Nothing can stop the compiler of regular expressions, so a longer pattern counts as too much work.</summary>
    private const int MaxPatternBytes = 1024;

    /// <summary>A pattern can take minutes even on a short text. The machine may have stalled instead, so there are two tries.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(0.5);

    /// <inheritdoc/>
    public override bool Holds(in Search search, int offset)
    {
        ReadOnlySpan<byte> first = left.ValueAt(search, offset);
        ReadOnlySpan<byte> second = right.ValueAt(search, offset);
        if (first.IsEmpty || second.IsEmpty || !search.TryPass(first.Length + second.Length)) return symbol == "!=";
        return symbol switch
        {
            "==" => JsonComparison.AreEqual(first, second, isStrict: false, search.Budget),
            "!=" => !JsonComparison.AreEqual(first, second, isStrict: false, search.Budget),
            "<" => JsonComparison.Order(first, second) < 0,
            "<=" => JsonComparison.Order(first, second) <= 0,
            ">" => JsonComparison.Order(first, second) > 0,
            ">=" => JsonComparison.Order(first, second) >= 0,
            _ => first[0] == '"' && second[0] == '"' && Matches(JsonText.StringOf(first), JsonText.StringOf(second), search.Budget),
        };
    }

    private static bool Matches(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern, JsonBudget budget, bool isRetry = false)
    {
        if (pattern.Length > MaxPatternBytes) budget.Exceed();
        if (pattern.Length > MaxPatternBytes || !budget.TryBeginSlowWork()) return false;
        try
        {
            const RegexOptions Options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;
            return Regex.IsMatch(Encoding.UTF8.GetString(text), Encoding.UTF8.GetString(pattern), Options, Timeout);
        }
        catch (RegexMatchTimeoutException)
        {
            if (!isRetry) return Matches(text, pattern, budget, isRetry: true);
            budget.Exceed();
            return false;
        }
        catch (Exception invalid) when (invalid is ArgumentException or NotSupportedException)
        {
            return false; // an invalid pattern matches nothing, as in RedisJSON
        }
    }
}
