using Gache.Node.Access;
using Gache.Primitives.Keys;

namespace Gache.Cli.StandIn;

/// <summary>Translates the <c>user</c> lines and the <c>aclfile</c> of a redis.conf.</summary>
internal static class RedisUsers
{
    private const string HidesSignedUsers =
        "a node with the cluster's key keeps its own users, which these would hide: remove the setting, and use gache import --users";

    /// <summary>Returns the users; null if the settings say no more than <c>requirepass</c> does.</summary>
    /// <param name="lines">The <c>user</c> lines.</param>
    /// <param name="file">The <c>aclfile</c> line; null for none.</param>
    /// <param name="path">The file that it names; null for none.</param>
    /// <param name="hasAllChannels">True if a new user has all channels.</param>
    /// <param name="passwords">The password of <c>requirepass</c>; null for none.</param>
    /// <param name="hasKey">True if the node has the cluster's key.</param>
    /// <param name="needsLogin">True if the user <c>default</c> lets nobody in without a password.</param>
    /// <exception cref="StartException">gache cannot keep the meaning of a line.</exception>
    public static ConfiguredUsers? Read(
        Directive[] lines, Directive? file, string? path, bool hasAllChannels, Passwords? passwords, bool hasKey, out bool needsLogin)
    {
        needsLogin = false;
        if (lines is [] && path is null) return null;
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        AccessUser newUser = hasAllChannels ? UserRules.Apply(UserRules.New, ["allchannels"], now).User! : UserRules.New;
        try
        {
            // CONFIG REWRITE adds a line for the default user to each file.
            AccessDocument users = ConfiguredUsers.Replace(AccessDocument.Empty, [.. lines.Select(LineOf)], newUser, passwords, now);
            if (path is null && !users.HasAclUsers) return null;
            if (path is not null && users.HasAclUsers) throw lines[0].Refuse("give the users either in these lines, or in the aclfile");
            if (path is not null) users = ConfiguredUsers.Replace(AccessDocument.Empty, AclFile.Read(path), newUser, passwords, now);
            if (hasKey && !users.HasAclUsers) return null;
            if (hasKey) throw (path is null ? lines[0] : file!).Refuse(HidesSignedUsers);
            needsLogin = users.Users.GetValueOrDefault(Passwords.DefaultUser) is not { TakesAnyPassword: true };
            return new ConfiguredUsers(users, TimeProvider.System) { FilePath = path, NewUser = newUser };
        }
        catch (FormatException wrong)
        {
            throw path is null ? new StartException(wrong.Message) : file!.Refuse(wrong.Message);
        }
    }

    private static AclLine LineOf(Directive line) => (line.Values is [_] ? line.Items : line.Values) is [var name, .. var rules]
        ? new AclLine($"{line.Place}: {line.Name}", name, rules)
        : throw line.Refuse("give a name and its rules");
}
