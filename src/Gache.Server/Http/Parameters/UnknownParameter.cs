using Gache.Primitives;

namespace Gache.Server.Http.Parameters;

/// <summary>Says which parameter a client probably meant when it gave an unknown one.</summary>
internal static class UnknownParameter
{
    private const int MaxShown = 64;

    /// <summary>Describes the mistake to the client.</summary>
    /// <param name="name">The name that was given.</param>
    /// <param name="method">The method of the request.</param>
    /// <param name="path">The path as the documents have it.</param>
    /// <param name="known">The parameters that the request takes.</param>
    public static string Describe(string name, string method, string path, IReadOnlyList<Parameter> known)
    {
        string start = $"'{(name.Length <= MaxShown ? name : name[..MaxShown] + "…")}' is not a parameter of {method} {path}";
        string[] methods = [.. QueryParameters.MethodsWith(path, name)];
        if (methods.Length > 0) return $"{start}, only of {string.Join(" and ", methods)}";
        if (known.Count == 0) return $"{start}, which takes none";

        string[] names = [.. known.Select(parameter => parameter.Name)];
        string all = string.Join(", ", names);
        return Nearest(name, names) is { } meant
            ? $"{start}: did you mean '{meant}'? Valid parameters: {all}"
            : $"{start}. Valid parameters: {all}";
    }

    /// <summary>Finds the name that was probably meant by a misspelt one.</summary>
    /// <returns>Null if no name is similar.</returns>
    public static string? Nearest(string name, IReadOnlyList<string> known)
    {
        string typed = Normalize(name);
        if (typed.Length is 0 or > MaxShown) return null;
        (string Name, int Distance) best =
            known.Select(one => (one, OptionSpelling.Edits(typed, Normalize(one)))).MinBy(one => one.Item2);
        return best.Distance <= Math.Max(1, best.Name.Length / 3) && best.Distance < best.Name.Length ? best.Name : null;
    }

    /// <summary>Removes what people often write wrongly: capitals, hyphens, blanks, and a value that is attached to the name.</summary>
    private static string Normalize(string name)
    {
        int end = name.IndexOfAny(['=', ':', ';']);
        return string.Concat((end < 0 ? name : name[..end]).Where(char.IsAsciiLetterOrDigit).Select(char.ToLowerInvariant));
    }
}
