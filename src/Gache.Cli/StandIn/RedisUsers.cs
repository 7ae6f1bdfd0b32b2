using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Server.Options;

namespace Gache.Cli.StandIn;

/// <summary>Translates the <c>user</c> lines and the <c>aclfile</c> of a redis.conf.</summary>
internal static class RedisUsers
{
    private const string HidesSignedUsers =
        "this setting cannot be used with a cluster key, because it would override the users that the node stores. "
        + "Remove the setting, and copy the users with gache import --users";

    private const string Replaced = "this password has no effect, because the ACL rules of the user 'default' override it, as in Redis";

    /// <summary>Returns the users; null if the settings say no more than <c>requirepass</c> does.</summary>
    /// <param name="lines">The <c>user</c> lines.</param>
    /// <param name="file">The <c>aclfile</c> line; null for none.</param>
    /// <param name="path">The file that it names; null for none.</param>
    /// <param name="hasAllChannels">True if a new user has all channels.</param>
    /// <param name="draft">The options. A password that yields to rules moves from there into the users.</param>
    /// <param name="password">The <c>requirepass</c> line that has given the draft's password; null if rules may not change that.</param>
    /// <param name="needsLogin">True if the user <c>default</c> lets nobody in without a password.</param>
    /// <exception cref="StartException">gache cannot keep the meaning of a line.</exception>
    public static ConfiguredUsers? Read(
        Directive[] lines, Directive? file, string? path, bool hasAllChannels, OptionsDraft draft, Directive? password, out bool needsLogin)
    {
        needsLogin = false;
        if (lines is [] && path is null) return null;
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        AccessUser newUser = hasAllChannels ? UserRules.Apply(UserRules.New, ["allchannels"], now).User! : UserRules.New;
        Passwords? first = password is null ? null : draft.Passwords;
        AccessUser firstDefault = first is null ? UserRules.OpenDefault : UserRules.DefaultOf(first);
        bool hasKey = draft.ClusterKeyFile is not null;
        try
        {
            // CONFIG REWRITE adds a line for the default user to each file.
            AccessDocument users = UsersOf([.. lines.Select(LineOf)]);
            if (path is null && !SaysMore(users)) return null;
            if (path is not null && SaysMore(users))
                throw lines[0].Refuse("define the users either in user lines or in the aclfile, but not in both");
            if (path is not null) users = UsersOf(AclFile.Read(path));
            if (hasKey && !users.HasAclUsers) return null;
            if (hasKey) throw (path is null ? lines[0] : file!).Refuse(HidesSignedUsers);
            AccessUser? ofDefault = users.Users.GetValueOrDefault(Passwords.DefaultUser);
            needsLogin = ofDefault is not { TakesAnyPassword: true };
            if (first is not null) draft.Passwords = null;
            if (first is not null && !UserRules.HashesOf(ofDefault!).Contains(AccessRules.HashOf(first.All[0])))
                draft.Warnings = [.. draft.Warnings, password!.Say(Replaced)];

            return new ConfiguredUsers(users, TimeProvider.System) { FilePath = path, NewUser = newUser, FirstDefault = firstDefault };
        }
        catch (FormatException wrong)
        {
            throw path is null ? new StartException(wrong.Message) : file!.Refuse(wrong.Message);
        }

        AccessDocument UsersOf(List<AclLine> all) =>
            ConfiguredUsers.Replace(AccessDocument.Empty, all, newUser, first is null ? draft.Passwords : null, now, firstDefault);

        bool SaysMore(AccessDocument users) => first is null
            ? users.HasAclUsers
            : users.Users.Count > 1 || DefaultUser.FaultBeside(first, users.Users[Passwords.DefaultUser]) is not null;
    }

    private static AclLine LineOf(Directive line) => (line.Values is [_] ? line.Items : line.Values) is [var name, .. var rules]
        ? new AclLine($"{line.Place}: {line.Name}", name, rules)
        : throw line.Refuse("give a user name and the user's rules");
}
