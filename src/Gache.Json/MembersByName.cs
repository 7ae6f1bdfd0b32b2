using System.Buffers;
using System.Text;

namespace Gache.Json;

/// <summary>Indexes the members of an object, so that work on two large objects is not quadratic.</summary>
internal readonly ref struct MembersByName
{
    private const int MemberCost = 4 * JsonBudget.ValueCost;

    private readonly ReadOnlySpan<byte> text;
    private readonly Dictionary<string, JsonMatch> values = [];

    /// <summary>Reads an object. If a name comes twice, its last value counts.</summary>
    public MembersByName(ReadOnlySpan<byte> map, JsonBudget budget)
    {
        text = map;
        for (var members = new JsonChildren(map); members.MoveNext() && budget.TrySpend(MemberCost + members.Match.Length);)
            values[Encoding.Latin1.GetString(members.Name)] = members.Match;
    }

    /// <summary>The number of members that were not taken.</summary>
    public int Count => values.Count;

    /// <summary>Copies minified text. A name that comes twice in an object keeps its first position and its last value.</summary>
    public static void WriteWithUniqueNames(ReadOnlySpan<byte> value, IBufferWriter<byte> output, JsonBudget budget)
    {
        if (!ValueEnds.IsOpening(value[0]))
        {
            output.Write(value);
            return;
        }

        bool isObject = value[0] == '{';
        MembersByName last = isObject ? new MembersByName(value, budget) : default;
        output.Write(value[..1]);
        ReadOnlySpan<byte> comma = default;
        for (var children = new JsonChildren(value); children.MoveNext() && budget.TrySpend(MemberCost + children.Match.Length);)
        {
            ReadOnlySpan<byte> child = children.Value;
            if (isObject && !last.TryTake(children.Name, out child)) continue;
            output.Write(comma);
            output.Write(children.Name);
            if (isObject) output.Write(":"u8);
            WriteWithUniqueNames(child, output, budget);
            comma = ","u8;
        }

        output.Write(value[^1..]);
    }

    /// <summary>Removes a member from the index, and returns its value. The name has its quotes.</summary>
    public bool TryTake(scoped ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        JsonMatch match = default;
        bool isFound = Count > 0 && values.Remove(Encoding.Latin1.GetString(name), out match);
        value = match.In(text);
        return isFound;
    }
}
