using Gache.Node.Access;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Checks the refusals that nodes and tools of 0.4.0 recognize by their whole text.</summary>
public sealed class FrozenTextsTests
{
    [Fact]
    public void A_recovery_of_any_version_recognizes_a_node_that_asks_for_its_password()
    {
        Assert.Equal("this request needs the password of the node's --requirepass, as with curl -u default", Refused.NoPassword.Detail);
        Assert.Equal(
            "invalid username-password pair or user is disabled. The password of --requirepass belongs to the user 'default'",
            Refused.WrongPassword.Detail);
    }

    [Fact]
    public void An_import_of_any_version_recognizes_the_user_of_requirepass() => Assert.Equal(
        "the user 'default' has the password of requirepass, which keeps all rights. "
        + "No rule can restrict it or change its password: give applications users of their own",
        DefaultUser.HasRequiredPassword);
}
