using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>Addresses on the command line. Turns the typed text into <c>HOST:PORT</c>, which fits into a URL.</summary>
internal static class Address
{
    /// <summary>Creates an option that takes one address.</summary>
    public static Option<string?> Option(string name, string placeholder, string description) =>
        new(name) { HelpName = placeholder, Description = description, CustomParser = result => Read(result, name) };

    /// <summary>Creates an argument that is an address.</summary>
    public static Argument<string> Argument(string name, string description) =>
        new(name) { Description = description, CustomParser = result => Read(result, name)! };

    /// <summary>Creates an option that takes several addresses.</summary>
    public static Option<string[]?> ListOption(string name, string description) => new(name)
    {
        HelpName = "HOST:PORT,...",
        Description = description,
        Arity = ArgumentArity.ExactlyOne,
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            string? wrong = Addresses.ReadList(text, out IReadOnlyList<HostPort> addresses);
            if (text.TrimEnd().EndsWith(',')) wrong ??= "it ends with a comma"; // the list may continue after a blank; TypedLine handles that
            if (wrong is null) return [.. addresses.Select(address => address.ToString())];
            result.AddError($"{name} '{text}' is not valid: {wrong}");
            return null;
        },
    };

    /// <summary>Returns the addresses of such an option, or <paramref name="otherwise"/> if it is missing.</summary>
    public static IReadOnlyList<string> ListOf(ParseResult parse, Option<string[]?> option, string otherwise) =>
        parse.GetValue(option) is { Length: > 0 } named ? named : [otherwise]; // a missing option has an empty list

    private static string? Read(ArgumentResult result, string name)
    {
        string text = result.Tokens[0].Value;
        if (Addresses.Read(text, out HostPort address) is not { } wrong) return address.ToString();
        result.AddError($"{name} '{text}' is not valid: {wrong}");
        return null;
    }
}
