using System.Diagnostics.CodeAnalysis;
using Gache.Primitives.Files;

namespace Gache.Primitives.Keys;

/// <summary>Passwords that a person has chosen. No message of this type contains a part of one.</summary>
public sealed class Passwords
{
    /// <summary>The environment variable from which tools read their password.</summary>
    public const string Variable = "GACHE_PASSWORD";

    /// <summary>The environment variable that names the user of that password.</summary>
    public const string UserVariable = "GACHE_USER";

    /// <summary>The user of a password that comes without a name, as in Redis.</summary>
    public const string DefaultUser = UserLogin.DefaultUser;

    /// <summary>The line of a file that lets clients in without a login.</summary>
    public const string NoPassword = "nopass";

    /// <summary>The most passwords of one user: the old one and the new one.</summary>
    public const int MaxCount = 2;

    /// <summary>The most characters of a password.</summary>
    public const int MaxLength = 1024;

    private const int MaxFileBytes = 16 * 1024;

    private Passwords(string[] all, bool isOptional) => (All, IsOptional) = (all, isOptional);

    /// <summary>The valid passwords; at least one.</summary>
    public IReadOnlyList<string> All { get; }

    /// <summary>True if clients without a login are let in, too.</summary>
    public bool IsOptional { get; }

    /// <summary>The values of the header <c>Authorization</c>, one for each password.</summary>
    public IEnumerable<string> Authorizations => All.Select(password => new UserLogin($"{DefaultUser}:{password}", []).Authorization!);

    /// <summary>Returns why a text cannot be a password, or null.</summary>
    public static string? FaultOf(string password) =>
        string.IsNullOrEmpty(password) ? "the password is empty"
        : password.Length > MaxLength ? $"a password can have at most {MaxLength} characters"
        : password.Any(char.IsControl) ? "the password contains a line break or another control character"
        : password.Contains('\uFFFD', StringComparison.Ordinal) ? "the password is not UTF-8"
        : IsNoPassword(password)
            ? $"{NoPassword} is not a password. To also accept clients without a password, "
                + $"use --requirepass-file, and put {NoPassword} on the second line of that file"
        : null;

    /// <summary>Reads one password from an option or a variable. Blanks and one pair of quotes around it do not count.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out Passwords? passwords, [NotNullWhen(false)] out string? fault) =>
        TryCreate([text], isFile: false, out passwords, out fault);

    /// <summary>Reads a file with one password a line. Empty lines do not count.</summary>
    public static bool TryRead(string path, [NotNullWhen(true)] out Passwords? passwords, [NotNullWhen(false)] out string? fault)
    {
        try
        {
            const StringSplitOptions Filled = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
            string[] lines = UserFile.ReadText(path, MaxFileBytes).Split(['\r', '\n'], Filled);
            if (TryCreate(lines, isFile: true, out passwords, out fault)) return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            (passwords, fault) = (null, e.Message);
        }

        fault = $"the password cannot be read from {path}: {fault}";
        return false;
    }

    private static bool IsNoPassword(string line) => line.Equals(NoPassword, StringComparison.OrdinalIgnoreCase);

    /// <summary>Finds lines that were copied from redis.conf. A comment must not become a password that anybody can guess.</summary>
    private static bool IsOfConfiguration(string line) =>
        line.StartsWith("# ", StringComparison.Ordinal) || line.StartsWith("requirepass ", StringComparison.OrdinalIgnoreCase);

    private static bool TryCreate(
        string[] lines, bool isFile, [NotNullWhen(true)] out Passwords? passwords, [NotNullWhen(false)] out string? fault)
    {
        List<string> all = [.. lines.Select(UserLogin.CleanPassword)];
        bool isOptional = !all.TrueForAll(IsNoPassword) && all.RemoveAll(IsNoPassword) > 0;
        fault = lines.Length == 0 ? "the file is empty"
            : lines.Length > MaxCount ? $"the file has {lines.Length} lines; it can have at most {MaxCount}, with one password per line"
            : lines.Any(line => IsOfConfiguration(line) || (isFile && line.StartsWith('#')))
                ? "a line looks like a comment or a setting; write only the password. If that line really is the password, put it in quotes"
            : all.Select(FaultOf).FirstOrDefault(one => one is not null);
        passwords = fault is null ? new Passwords([.. all], isOptional) : null;
        return fault is null;
    }
}
