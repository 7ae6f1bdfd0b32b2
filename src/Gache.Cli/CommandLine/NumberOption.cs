using System.CommandLine;
using System.Globalization;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>Options that take a whole number. The error message names the allowed range.</summary>
internal static class NumberOption
{
    /// <summary>Creates an option for a number from <paramref name="least"/> to <paramref name="most"/>.</summary>
    public static Option<int?> Create(string name, string placeholder, string description, int least, int most) => new(name)
    {
        Description = description,
        HelpName = placeholder,
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (int.TryParse(TypedText.Clean(text), NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number >= least && number <= most) return number;
            result.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} '{text}' is not valid: give a number from {least} to {most}"));
            return null;
        },
    };
}
