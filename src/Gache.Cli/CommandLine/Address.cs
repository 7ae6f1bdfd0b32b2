using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Primitives;
using Gache.Primitives.Keys;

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
            string login = text.Contains('@', StringComparison.Ordinal) ? $". Put the password into {Passwords.Variable}" : "";
            result.AddError($"{name} '{text}' is not valid: {wrong}{login}");
            return null;
        },
    };

    /// <summary>Chooses the addresses of nodes: the typed ones, else those of the environment, else <paramref name="otherwise"/>.</summary>
    /// <returns>The reason why the variable cannot be used, or null.</returns>
    public static string? ReadList(string[]? typed, string otherwise, out IReadOnlyList<string> addresses)
    {
        addresses = typed is { Length: > 0 } ? typed : [otherwise]; // a missing option has an empty list
        string text = TypedText.Clean(Environment.GetEnvironmentVariable(Addresses.Variable) ?? "");
        if (typed is { Length: > 0 } || text.Length == 0) return null;
        if (Addresses.ReadList(text, out IReadOnlyList<HostPort> read) is { } wrong)
            return Printable.WithoutPasswords($"{Addresses.Variable} '{text}' is not valid: {wrong}");
        addresses = [.. read.Select(address => address.ToString())];
        return null;
    }

    private static string? Read(ArgumentResult result, string name)
    {
        string text = result.Tokens[0].Value;
        if (Addresses.Read(text, out HostPort address) is not { } wrong) return address.ToString();
        result.AddError($"{name} '{text}' is not valid: {wrong}");
        return null;
    }
}
