using System.CommandLine;
using Gache.Primitives.Keys;

namespace Gache.Cli.CommandLine;

/// <summary>The option <c>--as</c>, which all commands have that ask a cluster.</summary>
internal static class LoginOption
{
    /// <summary>Tells a user without a login what to do.</summary>
    public const string Advice = $"name the cluster's key or the file of a user with --as FILE, or in {Login.Variable}; "
        + $"the password of --requirepass goes into {Passwords.Variable}";

    /// <summary>Creates the option.</summary>
    public static Option<string?> Create() => new("--as")
    {
        HelpName = "FILE",
        Description = $"your login, if the cluster has a key: the key file (cluster.key), or a user's file for curl [{Login.Variable}]. "
            + $"Without a file, the password in {Passwords.Variable}",
    };

    /// <summary>Reads the file that the option or the environment names, or else the password.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="option">The option.</param>
    /// <param name="login">The login; null if there is none.</param>
    /// <returns>The reason why the login cannot be used, or null.</returns>
    public static string? Read(ParseResult parse, Option<string?> option, out Login? login)
    {
        login = null;
        string? file = parse.GetValue(option) ?? Environment.GetEnvironmentVariable(Login.Variable);
        if (!string.IsNullOrEmpty(file)) return Login.TryRead(file, out login, out string? fault) ? null : fault;
        string? wrong = ReadPassword(out Passwords? password);
        if (password is not null) login = new Login(password.All[0]);
        return wrong;
    }

    /// <summary>Returns the reason why a login must not go to the addresses as they were typed, or null.</summary>
    public static string? CheckScheme(Login? login, string? addresses) =>
        login is { IsClearText: true } && addresses is not null && addresses.Contains("https://", StringComparison.OrdinalIgnoreCase)
            ? $"an address has https://, but the password in {Passwords.Variable} would be sent in clear text. "
                + "For TLS log in with --as FILE; for clear text leave out https://"
            : null;

    /// <summary>Reads the password in the environment, if there is one. Returns the reason why it cannot be used, or null.</summary>
    public static string? ReadPassword(out Passwords? password)
    {
        password = null;
        string? text = Environment.GetEnvironmentVariable(Passwords.Variable);
        return string.IsNullOrEmpty(text) || Passwords.TryParse(text, out password, out string? fault)
            ? null
            : $"{Passwords.Variable} is not valid: {fault}";
    }
}
