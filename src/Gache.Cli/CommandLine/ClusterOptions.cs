using System.CommandLine;
using Gache.Client;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Cli.CommandLine;

/// <summary>The cluster that a command asks.</summary>
/// <param name="Addresses">API addresses of nodes, as <c>HOST:PORT</c>; at least one.</param>
/// <param name="Login">The login of the caller; null for a cluster without a key.</param>
internal sealed record ClusterTarget(IReadOnlyList<string> Addresses, Login? Login)
{
    /// <summary>Creates a client. It uses only the given addresses, so it also works through a tunnel.</summary>
    /// <param name="onRetry">Gets each failure after which the client tries again.</param>
    /// <param name="application">The application whose keys an administrator uses, or null.</param>
    public GacheClient Connect(Action<GacheException>? onRetry = null, string? application = null) => new(new GacheClientOptions
    {
        Application = application,
        Addresses = string.Join(',', Addresses),
        WrapHandler = Login is null ? null : Login.Over,
        UsesOnlyGivenAddresses = true,
        FailsFastWhenUnreachable = true,
        OnRetry = onRetry,
    });
}

/// <summary>The options of every command that asks a cluster: <c>--at</c> and <c>--as</c>, or their variables.</summary>
/// <param name="defaultAddress">The address if neither the option nor the variable names one.</param>
internal sealed class ClusterOptions(string defaultAddress = "127.0.0.1:8000")
{
    /// <summary>The option <c>--at</c>.</summary>
    public Option<string[]?> At { get; } =
        Address.ListOption("--at", $"API addresses of nodes, tried in order [{Addresses.Variable}, or {defaultAddress}]");

    /// <summary>The option <c>--as</c>.</summary>
    public Option<string?> As { get; } = LoginOption.Create();

    /// <summary>Adds a command's own arguments and options, and then these options. Returns the command.</summary>
    public Command AddTo(Command command, params Symbol[] ownSymbols)
    {
        foreach (Argument argument in ownSymbols.OfType<Argument>()) command.Arguments.Add(argument);
        foreach (Option option in ownSymbols.OfType<Option>()) command.Options.Add(option);
        command.Options.Add(At);
        command.Options.Add(As);
        return command;
    }

    /// <summary>Reads the options and the login's file.</summary>
    /// <returns>The reason why they cannot be used, or null.</returns>
    public string? Read(ParseResult parse, out ClusterTarget target)
    {
        string? wrongAddress = Address.ReadList(parse.GetValue(At), defaultAddress, out IReadOnlyList<string> addresses);
        string? typed = parse.GetResult(At)?.Tokens is [var token] ? token.Value : Environment.GetEnvironmentVariable(Addresses.Variable);
        string? wrongLogin = LoginOption.Read(parse, As, typed, out Login? login);
        target = new ClusterTarget(addresses, login);
        return wrongAddress ?? wrongLogin;
    }
}
