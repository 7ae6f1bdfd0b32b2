using System.CommandLine;
using Gache.Primitives.Keys;

namespace Gache.Cli.CommandLine;

/// <summary>The option <c>--as</c>, which all commands have that ask a cluster.</summary>
internal static class LoginOption
{
    /// <summary>Creates the option.</summary>
    public static Option<string?> Create() => new("--as")
    {
        HelpName = "FILE",
        Description = $"your login, if the cluster has a key: the key file (cluster.key), or a user's file for curl [{Login.Variable}]",
    };

    /// <summary>Reads the file that the option or the environment names.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="option">The option.</param>
    /// <param name="login">The login; null if no file is named.</param>
    /// <returns>The reason why the file cannot be used, or null.</returns>
    public static string? Read(ParseResult parse, Option<string?> option, out Login? login)
    {
        login = null;
        string? file = parse.GetValue(option) ?? Environment.GetEnvironmentVariable(Login.Variable);
        return string.IsNullOrEmpty(file) || Login.TryRead(file, out login, out string? fault) ? null : fault;
    }
}
