using System.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Cli.Operate.Commands;

/// <summary>The options of <c>gache app add</c> and <c>set</c> that decide who logs in, and which commands those logins may run.</summary>
internal sealed class AppLoginOptions
{
    private readonly Option<bool> suspend = new("--suspend")
    {
        Description = "Ends its connections and refuses its logins. Its keys, passwords and users stay",
    };

    private readonly Option<bool> resume = new("--resume") { Description = "Undoes --suspend" };

    private readonly Option<string[]> forbid = new("--forbid")
    {
        HelpName = "LIST",
        Description = "Forbids commands for all its logins, as in keys,config|set,@dangerous. It replaces the earlier list [none]",
    };

    private readonly Option<string?> passwordFile = new("--password-file")
    {
        HelpName = "FILE",
        Description = "Sets the password in FILE or /dev/stdin, of at least 22 characters. A second line is the old one, which stays valid",
    };

    private readonly Option<string?> passwordVariable = new("--password-env")
    {
        HelpName = "VARIABLE", Description = "Sets the password in this environment variable",
    };

    /// <summary>The options.</summary>
    public Symbol[] All => [forbid, suspend, resume, passwordFile, passwordVariable];

    /// <summary>Adds the given options to a request. Returns the mistake, or null.</summary>
    public string? Read(ParseResult parse, ref AppRequest request)
    {
        (bool suspends, bool resumes) = (parse.GetValue(suspend), parse.GetValue(resume));
        if (suspends && resumes) return "give --suspend or --resume, not both";
        if (suspends || resumes) request = request with { Suspended = suspends };
        if (parse.GetValue(forbid) is [_, ..] lists)
            request = request with { Forbid = [.. lists.SelectMany(static list => TypedText.Clean(list).Split(','))] };

        if (ReadPasswords(parse, out Passwords? read) is { } fault) return fault;
        if (read is { IsOptional: true }) return $"the file of an application cannot have the line {Passwords.NoPassword}";
        if (read is not null) request = request with { Password = read.All[0], OldPassword = read.All.ElementAtOrDefault(1) };
        return null;
    }

    private string? ReadPasswords(ParseResult parse, out Passwords? read)
    {
        read = null;
        (string? path, string? variable) = (parse.GetValue(passwordFile), parse.GetValue(passwordVariable));
        if (path is not null && variable is not null) return "give --password-file or --password-env, not both";
        if (path is not null) return Passwords.TryRead(path, out read, out string? fault) ? null : fault;
        if (variable is null) return null;

        // The message leaves the name out, because it may be the password itself.
        if (Environment.GetEnvironmentVariable(variable) is not { } text)
            return "--password-env names a variable that is not set. Give its name, without a dollar sign";

        return Passwords.TryParse(text, out read, out string? wrong) ? null : $"the password cannot be read from {variable}: {wrong}";
    }
}
