using System.CommandLine;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Cli.CommandLine;

/// <summary>The option <c>--as</c>, which all commands have that ask a cluster.</summary>
internal static class LoginOption
{
    /// <summary>Tells a user without a login what to do.</summary>
    public const string Advice = $"log in with --as FILE or {Login.Variable} (the cluster key, or a user's file). "
        + $"To log in with a password, set {Passwords.Variable}. For a user other than 'default', also set {Passwords.UserVariable}";

    /// <summary>Creates the option.</summary>
    public static Option<string?> Create() => new("--as")
    {
        HelpName = "FILE",
        Description = $"Logs in over TLS with this file: the cluster key, or a curl config file [{Login.Variable}]. "
            + "A curl config file can set user, cacert, cert and key. "
            + $"If it sets no user, {Passwords.Variable} and {Passwords.UserVariable} are used",
    };

    /// <summary>Reads the file that the option or the environment names, and the password if that file has no user.</summary>
    /// <param name="parse">The command line.</param>
    /// <param name="option">The option.</param>
    /// <param name="addresses">The addresses as they were typed. With <c>https://</c> the login speaks TLS, also without a file.</param>
    /// <param name="login">The login; null if there is none.</param>
    /// <returns>The reason why the login cannot be used, or null.</returns>
    public static string? Read(ParseResult parse, Option<string?> option, string? addresses, out Login? login)
    {
        login = null;
        string? file = parse.GetValue(option) ?? Environment.GetEnvironmentVariable(Login.Variable);
        if (!string.IsNullOrEmpty(file) && !Login.TryRead(file, out login, out string? fault)) return fault;
        if (login is { IsClusterKey: true } or { Authorization: not null }) return null;
        if (addresses?.Contains("https://", StringComparison.OrdinalIgnoreCase) is true) login ??= Login.OnlyTls;
        string? wrong = ReadPassword(out Passwords? password);
        string name = TypedText.Clean(Environment.GetEnvironmentVariable(Passwords.UserVariable) ?? "");
        if (name.Contains(':', StringComparison.Ordinal)) return $"{Passwords.UserVariable} must be a name without a colon";
        if (password is null) return wrong ?? (name is "" ? null : $"{Passwords.UserVariable} needs a password in {Passwords.Variable}");
        if (name is "") name = Passwords.DefaultUser;
        login = login?.WithPassword(password.All[0], name) ?? new Login(password.All[0], name);
        return null;
    }

    /// <summary>Reads the password in the environment, if there is one. Returns the reason why it cannot be used, or null.</summary>
    private static string? ReadPassword(out Passwords? password)
    {
        password = null;
        string? text = Environment.GetEnvironmentVariable(Passwords.Variable);
        return string.IsNullOrEmpty(text) || Passwords.TryParse(text, out password, out string? fault)
            ? null
            : $"{Passwords.Variable} is not valid: {fault}";
    }
}
