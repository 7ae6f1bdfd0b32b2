namespace Gache.Json;

/// <summary>Compares canonical values.</summary>
public static class JsonComparison
{
    /// <summary>Returns true if two values are equal. The order of members does not count.</summary>
    /// <param name="left">One value.</param>
    /// <param name="right">The other value.</param>
    /// <param name="isStrict">True if <c>1</c> differs from <c>1.0</c>.</param>
    /// <param name="budget">Limits the work.</param>
    public static bool AreEqual(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right, bool isStrict, JsonBudget budget)
    {
        if (!budget.TrySpend(JsonBudget.ValueCost + left.Length + right.Length)) return false;
        if (left.SequenceEqual(right)) return true;
        if (JsonText.IsNumber(left)) return (!isStrict || JsonText.KindOf(left) == JsonText.KindOf(right)) && Order(left, right) == 0;
        if (left[0] != right[0] || !ValueEnds.IsOpening(left[0])) return false;
        var children = new JsonChildren(left);
        if (left[0] == '[')
        {
            var elements = new JsonChildren(right);
            while (children.MoveNext())
                if (!elements.MoveNext() || !AreEqual(children.Value, elements.Value, isStrict, budget)) return false;

            return !elements.MoveNext();
        }

        var members = new MembersByName(right, budget);
        while (children.MoveNext())
        {
            if (!members.TryTake(children.Name, out ReadOnlySpan<byte> other)) return false;
            if (!AreEqual(children.Value, other, isStrict, budget)) return false;
        }

        return members.Count == 0;
    }

    /// <summary>Returns the order of two numbers, strings, booleans or nulls. Other pairs have none.</summary>
    internal static int? Order(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        if (JsonText.IsNumber(left) && JsonText.IsNumber(right))
        {
            if (JsonText.TryGetInteger(left, out long first) && JsonText.TryGetInteger(right, out long second))
                return first.CompareTo(second);

            return JsonText.NumberOf(left).CompareTo(JsonText.NumberOf(right));
        }

        if (ValueEnds.IsOpening(left[0]) || JsonText.KindOf(left) != JsonText.KindOf(right)) return null;
        return left[0] == '"' ? JsonText.StringOf(left).SequenceCompareTo(JsonText.StringOf(right)) : left[0].CompareTo(right[0]);
    }
}
