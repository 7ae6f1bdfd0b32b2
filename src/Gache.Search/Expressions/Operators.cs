using Gache.Search.Results;

namespace Gache.Search.Expressions;

/// <summary>Has the operators of expressions, and converts their operands as RediSearch does.</summary>
internal static class Operators
{
    public static Value Of(bool truth) => Value.Of(truth ? 1 : 0);

    public static bool IsTrue(Value value) => value.Plain is var plain && (plain.Number != 0 || !plain.Text.IsEmpty);

    public static double NumberOf(Value value) => value.TryGetNumber(out double number)
        ? number
        : throw new RefusedException($"Could not convert value to a number: '{RefusedException.Show(value.Plain.ToText().Span)}'");

    /// <summary>Returns the function of a binary operator that needs both of its operands.</summary>
    public static Func<Value, Value, Value> Named(string symbol) => symbol switch
    {
        "==" => static (a, b) => Of(AreEqual(a.Plain, b.Plain)),
        "!=" => static (a, b) => Of(!AreEqual(a.Plain, b.Plain)),
        "<" => static (a, b) => Of(Compare(a.Plain, b.Plain) < 0),
        "<=" => static (a, b) => Of(Compare(a.Plain, b.Plain) <= 0),
        ">" => static (a, b) => Of(Compare(a.Plain, b.Plain) > 0),
        ">=" => static (a, b) => Of(Compare(a.Plain, b.Plain) >= 0),
        "+" => static (a, b) => Value.Of(NumberOf(a) + NumberOf(b)),
        "-" => static (a, b) => Value.Of(NumberOf(a) - NumberOf(b)),
        "*" => static (a, b) => Value.Of(NumberOf(a) * NumberOf(b)),
        "/" => static (a, b) => Value.Of(NumberOf(a) / NumberOf(b)),
        "%" => static (a, b) => Value.Of(NumberOf(a) % NumberOf(b)),
        "^" => static (a, b) => Value.Of(Math.Pow(NumberOf(a), NumberOf(b))),
        _ => throw new ArgumentOutOfRangeException(nameof(symbol)),
    };

    /// <summary>A text that is no number differs from every number. Only an order between them is an error.</summary>
    private static bool AreEqual(Value a, Value b) => a.Kind == ValueKind.Number || b.Kind == ValueKind.Number
        ? a.TryGetNumber(out double left) && b.TryGetNumber(out double right) && left == right
        : Compare(a, b) == 0;

    /// <summary>Returns null if either value is NaN. A null comes before all other values.</summary>
    private static int? Compare(Value a, Value b)
    {
        bool hasNull = a.Kind == ValueKind.Null || b.Kind == ValueKind.Null;
        if (hasNull || (a.Kind != ValueKind.Number && b.Kind != ValueKind.Number)) return Value.Compare(a, b, isDescending: false);
        (double left, double right) = (NumberOf(a), NumberOf(b));
        return double.IsNaN(left) || double.IsNaN(right) ? null : left.CompareTo(right);
    }
}
