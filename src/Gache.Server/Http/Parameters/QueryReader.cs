using System.Globalization;
using System.Text;
using Gache.Node.Problems;

namespace Gache.Server.Http.Parameters;

/// <summary>Reads the parameters of a raw query one by one. It accepts only names and values that the documents list.</summary>
/// <remarks><c>Request.Query</c> would turn <c>+</c> into a space, and silently ignore unknown names.</remarks>
/// <param name="raw">The text after the <c>?</c>.</param>
/// <param name="method">The method of the request.</param>
/// <param name="path">The path as the documents have it.</param>
/// <param name="known">The parameters that the request takes; at most 32.</param>
internal ref struct QueryReader(ReadOnlySpan<char> raw, string method, string path, IReadOnlyList<Parameter> known)
{
    private readonly ReadOnlySpan<char> whole = raw;
    private ReadOnlySpan<char> rest = raw;
    private uint seen;

    /// <summary>The parameter that was read last.</summary>
    public Parameter Parameter { get; private set; } = null!;

    /// <summary>Its value, percent-decoded, one character a byte.</summary>
    public ReadOnlySpan<char> Text { get; private set; }

    /// <summary>Its value, if it is an integer.</summary>
    public Int128 Number { get; private set; }

    /// <summary>Its value, if it is a boolean.</summary>
    public readonly bool IsTrue => Text.SequenceEqual(QueryParameters.True);

    /// <summary>Its value as bytes.</summary>
    public readonly byte[] Bytes => Encoding.Latin1.GetBytes(Text.ToString());

    /// <summary>The problem of the query, or null.</summary>
    public Problem? Wrong { get; private set; }

    /// <summary>The text of the problem for the client.</summary>
    public string Detail { get; private set; } = "";

    /// <summary>Reads the next parameter.</summary>
    /// <returns>False at the end, or if the query has a problem.</returns>
    public bool Read()
    {
        if (rest.Length == whole.Length && whole.Contains('+'))
            return Refuse(ProblemTable.ParameterAmbiguous,
                "a + in the query is ambiguous. Write %20 for a space, or %2B for a plus sign. A positive number needs no sign");

        while (Wrong is null && !rest.IsEmpty)
        {
            int end = rest.IndexOf('&');
            ReadOnlySpan<char> pair = end < 0 ? rest : rest[..end];
            rest = end < 0 ? default : rest[(end + 1)..];
            if (!pair.IsEmpty) return Take(pair); // "?a=1&" and "?" say nothing more
        }

        return false;
    }

    /// <summary>Returns true if a parameter was read.</summary>
    public readonly bool Has(Parameter parameter)
    {
        for (int i = 0; i < known.Count; i++)
            if (ReferenceEquals(known[i], parameter)) return (seen & (1u << i)) != 0;

        return false;
    }

    /// <summary>Refuses the query for a reason of the caller's own.</summary>
    /// <returns>False.</returns>
    public bool Refuse(Problem problem, string words)
    {
        (Wrong, Detail) = (problem, words);
        return false;
    }

    /// <summary>Refuses the value that was read last.</summary>
    /// <param name="good">The description of a valid value.</param>
    /// <returns>False.</returns>
    public bool RefuseValue(string good)
    {
        string cause = Text.IsEmpty ? $"; {Parameter.Name} has no value in this request"
            : Text.Contains(';') ? "; parameters are separated by &, not by ;"
            : Text.Contains('&') ? "; separate parameters with a plain &, not with %26"
            : "";
        return Refuse(Parameter.Malformed, good + cause);
    }

    private bool Take(ReadOnlySpan<char> pair)
    {
        int equals = pair.IndexOf('=');
        if (!TryDecode(equals < 0 ? pair : pair[..equals], out ReadOnlySpan<char> name) || !TryDecode(equals < 0 ? default : pair[(equals + 1)..], out ReadOnlySpan<char> value))
            return Refuse(ProblemTable.ParameterMalformed, "a parameter has a bad percent-escape");

        int place = 0;
        while (place < known.Count && !name.SequenceEqual(known[place].Name)) place++;
        if (place == known.Count) return Refuse(ProblemTable.ParameterUnknown, UnknownParameter.Describe(name.ToString(), method, path, known));

        Parameter = known[place];
        if ((seen & (1u << place)) != 0) return Refuse(ProblemTable.ParameterUnknown, $"'{Parameter.Name}' is given twice: give it once");
        seen |= 1u << place;
        Text = value;
        return IsGood() || RefuseValue(Describe());
    }

    private bool IsGood()
    {
        if (Parameter.Type == "integer")
        {
            NumberStyles style = Parameter.Minimum < 0 ? NumberStyles.AllowLeadingSign : NumberStyles.None;
            bool isNumber = Int128.TryParse(Text, style, CultureInfo.InvariantCulture, out Int128 number);
            Number = number;
            return isNumber && number >= Parameter.Minimum && number <= Parameter.Maximum;
        }

        if (Parameter.Type == "boolean") return Text is "true" or "false";
        for (int i = 0; i < Parameter.Choices.Count; i++) // foreach over an interface would allocate
            if (Text.SequenceEqual(Parameter.Choices[i])) return true;

        return Parameter.Choices.Count == 0;
    }

    private readonly string Describe()
    {
        string good = Parameter.Type switch
        {
            "integer" when Parameter.Minimum == long.MinValue => "a 64-bit integer",
            "integer" => $"a number from {Parameter.Minimum} to {Parameter.Maximum}",
            "boolean" => "'true' or 'false'",
            _ => string.Join(" or ", Parameter.Choices.Select(static choice => $"'{choice}'")),
        };
        return $"{Parameter.Name} must be {good}, as in {Parameter.Name}={Parameter.Example}";
    }

    private static bool TryDecode(ReadOnlySpan<char> text, out ReadOnlySpan<char> decoded)
    {
        decoded = text;
        int length = PercentDecoding.Length(text);
        if (length < 0) return false;
        if (length == text.Length) return true;

        byte[] bytes = new byte[length];
        PercentDecoding.Decode(text, bytes);
        decoded = Encoding.Latin1.GetString(bytes);
        return true;
    }
}
