using System.Text.Unicode;
using Gache.Commands.Acl;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Store;

namespace Gache.Node.Access;

/// <summary>The rules for the users, the passwords and the forbidden commands of applications. See DESIGN.md.</summary>
internal static class ApplicationLogins
{
    /// <summary>The fewest characters of a password that an operator chooses. It needs no name, and no limit slows down guesses.</summary>
    public const int MinPasswordLength = 22;

    /// <summary>Says that a password is taken. It does not name the other login.</summary>
    public const string SharedPassword =
        "another login has this password. An application's password logs in without a name, so no other login may have it";

    /// <summary>Says why an application has no user <c>default</c>.</summary>
    public const string NoDefaultUser = "the application's own login takes the place of the user 'default'";

    private const int MaxForbidden = 64;

    /// <summary>Returns the rights that a login of an application has.</summary>
    /// <param name="application">The application.</param>
    /// <param name="user">One of its users; null for its own password.</param>
    /// <remarks>
    /// A restricted login always gets ACL rules. Mere prefixes would let it send the commands that need no role inside an application,
    /// such as CLIENT KILL.
    /// </remarks>
    public static AccessUser RightsOf(Application application, AccessUser? user)
    {
        AclRules rules = user is null ? AclRules.All : UserRules.RulesOf(user);
        if (application.Forbidden.Count > 0) rules = AclRules.Read($"{rules.Text} -{string.Join(" -", application.Forbidden)}");
        return rules.AllowsAll ? Application.Rights : new AccessUser { Scope = Scope.Of(application.Id) }.WithRules(rules);
    }

    /// <summary>Returns why an operator cannot give an application this password, or null.</summary>
    public static string? FaultOfPassword(string password) => Passwords.FaultOf(password)
        ?? (password.Trim().Length != password.Length ? "the password begins or ends with a space"
            : password.EnumerateRunes().Count() < MinPasswordLength
                ? $"an application's password needs at least {MinPasswordLength} characters, because it logs in without a name"
            : null);

    /// <summary>Reads the names of commands, subcommands and categories as a person types them. Returns the mistake, or null.</summary>
    public static string? ReadForbidden(IEnumerable<string> typed, out string[] names)
    {
        names = [.. typed.Select(Clean).Where(static name => name is not ("" or "none")).Distinct().Order(StringComparer.Ordinal)];
        return names.Length > MaxForbidden
            ? $"at most {MaxForbidden} commands can be forbidden. Name a category, such as @dangerous"
            : names.Select(FaultOf).FirstOrDefault(static fault => fault is not null);

        static string Clean(string name) => string.Join(
            '|', TypedText.Clean(name).TrimStart('-').ToLowerInvariant().Split(' ', StringSplitOptions.RemoveEmptyEntries));

        static string? FaultOf(string name) =>
            name is "auth" or "hello" or "quit" or "reset" ? $"'{name}' cannot be forbidden. To refuse all logins, suspend the application"
            : (name is ['@', .. var category] ? AclCommand.AllCategories.Contains(category) : AclCommand.Find(name) is not null) ? null
            : $"'{KeyNames.Printable(name)}' is not a command or a category. Examples are keys, config|set and @dangerous";
    }

    /// <summary>Returns why a change has made a login that cannot stand beside the others; else null.</summary>
    public static string? ConflictOf(AccessDocument next, AccessDocument before)
    {
        if (next.Applications.Count == 0) return null;
        foreach ((string name, AccessUser user) in next.Users)
        {
            AccessUser? last = before.Users.GetValueOrDefault(name);
            if (ReferenceEquals(user, last)) continue;
            if (user.Scope.IsApplication && FaultOfUser(name, user) is { } fault) return fault;
            HashSet<string> added = [.. HashesOf(user).Except(HashesOf(last))];
            if (added.Count > 0 && next.Applications.Any(one => one.PasswordHashes.Any(added.Contains))) return SharedPassword;
        }

        foreach (Application application in next.Applications)
        {
            Application? last = before.FindApplication(application.Id);
            if (ReferenceEquals(application, last)) continue;
            IEnumerable<string> others = next.Users.Values.SelectMany(HashesOf)
                .Concat(next.Applications.Where(one => one.Id != application.Id).SelectMany(static one => one.PasswordHashes));
            if (others.Intersect(application.PasswordHashes.Except(last?.PasswordHashes ?? [])).Any()) return SharedPassword;
        }

        return null;
    }

    /// <summary>Says that a user is not where a client has looked for it.</summary>
    public static string OfOtherScope(AccessDocument document, string name) =>
        document.FindApplication(document.Users[name].Scope.Application) is { Name: var owner }
            ? $"the user '{name}' belongs to the application '{owner}', and names are unique in the cluster. "
                + $"Choose another name. Only to change that user, send CLIENT APPLICATION {owner}, or add --app {owner}"
            : $"the user '{name}' exists outside the applications, and names are unique in the cluster. Choose another name";

    private static IEnumerable<string> HashesOf(AccessUser? user) =>
        (user ?? AccessUser.Nobody).Tokens.Values.Select(static token => token.RedisHash ?? token.Hash);

    private static string? FaultOfUser(string name, AccessUser user) =>
        name == Passwords.DefaultUser ? NoDefaultUser
        : name == AccessDocument.Anyone ? "clients without a login cannot reach an application"
        : user.TakesAnyPassword ? "a user of an application needs a password, so it cannot have nopass"
        : !user.Read.Concat(user.Write).All(IsPattern)
            ? $"the prefixes of an application's user must be text without spaces, of fewer than {NamePattern.MaxLength} characters"
        : UserRules.RulesOf(user).Text.Length > AclRules.MaxLength ? $"the rules of a user can have at most {AclRules.MaxLength} characters"
        : null;

    private static bool IsPattern(byte[] prefix) =>
        Utf8.IsValid(prefix) && NamePattern.Parse(NamePattern.TextOfPrefix(prefix), default) is not null;
}
