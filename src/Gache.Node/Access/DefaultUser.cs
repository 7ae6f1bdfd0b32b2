using Gache.Commands.Acl;
using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>The rules for Redis's user <c>default</c>, whose meaning depends on the options of the node. See DESIGN.md.</summary>
internal static class DefaultUser
{
    /// <summary>Says why <c>nopass</c> is refused at a node with the cluster's key.</summary>
    public const string NoPassWithKey =
        "with a cluster key, the user 'default' cannot have nopass. To allow clients without a login, use gache access add anyone";

    /// <summary>Says why other rules are refused at a node with <c>--requirepass</c>.</summary>
    /// <remarks>The text is frozen, because <c>gache import --users</c> of any version compares it.</remarks>
    public const string HasRequiredPassword = "the user 'default' has the password of requirepass, which keeps all rights. "
        + "No rule can restrict it or change its password: give applications users of their own";

    /// <summary>Says that the user stays, in the words of Redis.</summary>
    public const string NotRemovable = "The 'default' user cannot be removed";

    /// <summary>Returns the user as it is in force at a node, for ACL LIST and as the start of a change.</summary>
    public static AccessUser Of(AccessDocument document, AccessKeeper keeper, Passwords? passwords)
    {
        if (passwords is not null) return UserRules.DefaultOf(passwords).WithRules(document.PasswordRules ?? AclRules.All);
        AccessUser stored = document.Users.GetValueOrDefault(Passwords.DefaultUser)
            ?? (keeper.IsDormant ? UserRules.OpenDefault : UserRules.New with { Generation = document.Number });
        return keeper.HasOpenDefault ? stored : stored with { TakesAnyPassword = false };
    }

    /// <summary>Returns true if a user differs from that of <c>--requirepass</c> only in its commands, and can undo that.</summary>
    public static bool OnlyLacksCommands(Passwords passwords, AccessUser wanted) =>
        wanted.Rules is { } rules && rules.Commands.Allows(AclCommand.Find("acl|setuser"))
        && FaultBeside(passwords, wanted.WithRules(rules.With("+@all").Next!)) is null;

    /// <summary>Returns why rules cannot stand beside <c>--requirepass</c>; null if they only say the same.</summary>
    public static string? FaultBeside(Passwords passwords, AccessUser wanted)
    {
        AccessUser present = UserRules.DefaultOf(passwords);
        bool isSame = wanted is { IsOff: false, Rules.AllowsAll: true } && wanted.TakesAnyPassword == present.TakesAnyPassword
            && UserRules.HashesOf(wanted).ToHashSet().SetEquals(UserRules.HashesOf(present));
        return isSame ? null : HasRequiredPassword;
    }
}
