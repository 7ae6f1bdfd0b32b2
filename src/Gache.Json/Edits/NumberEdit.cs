namespace Gache.Json.Edits;

/// <summary>The operations of a <see cref="NumberEdit"/>.</summary>
public enum Arithmetic
{
    /// <summary>Adds the operand.</summary>
    Add,

    /// <summary>Multiplies by the operand.</summary>
    Multiply,

    /// <summary>Raises to the power of the operand.</summary>
    Power,
}

/// <summary>Computes with a number. The result is the new value. Two integers give an integer, unless an exponent is negative.</summary>
public sealed class NumberEdit(Arithmetic operation, byte[] operand) : JsonEdit
{
    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        if (!JsonText.IsNumber(value.In(text))) return;
        bool hasOperand = operand.Length > 0 && JsonText.IsNumber(operand);
        ReadOnlySpan<byte> result = hasOperand ? Compute(value.In(text), stackalloc byte[NumberText.MaxBytes]) : default;
        if (result.IsEmpty)
        {
            change.Failure = hasOperand ? JsonFailure.Overflow : JsonFailure.NoNumber;
            return;
        }

        change.Splices.Replace(value.Offset, value.End, result);
        change.Accept(result);
    }

    private static bool Fits(Int128 number) => number == (long)number;

    /// <summary>Stops when the result leaves 64 bits. Only 0, 1 and -1 stay inside for 64 rounds, and their powers repeat.</summary>
    private static Int128 Power(long number, long exponent)
    {
        Int128 result = 1;
        for (long left = Math.Min(exponent, 64 + (exponent % 2)); left > 0 && Fits(result); left--) result *= number;
        return result;
    }

    /// <summary>Returns the text of the result; empty if its type cannot hold it.</summary>
    private ReadOnlySpan<byte> Compute(ReadOnlySpan<byte> old, Span<byte> buffer)
    {
        bool areIntegers = JsonText.TryGetInteger(old, out long first) & JsonText.TryGetInteger(operand, out long second);
        if (areIntegers && (operation != Arithmetic.Power || second >= 0))
        {
            Int128 exact = operation switch
            {
                Arithmetic.Add => (Int128)first + second,
                Arithmetic.Multiply => (Int128)first * second,
                Arithmetic.Power => Power(first, second),
            };
            return Fits(exact) ? NumberText.Of((long)exact, buffer) : default;
        }

        (double left, double right) = (JsonText.NumberOf(old), JsonText.NumberOf(operand));
        double result = operation switch
        {
            Arithmetic.Add => left + right,
            Arithmetic.Multiply => left * right,
            Arithmetic.Power => Math.Pow(left, right),
        };
        return double.IsFinite(result) ? NumberText.Of(result, buffer) : default;
    }
}
