using System.Text;
using Gache.Client.Transport;
using Xunit;

namespace Gache.Client.Tests;

/// <summary>Checks the options for a password.</summary>
public sealed class ClientLoginTests
{
    [Theory]
    [InlineData(null, "a b:\u00e4\r\n", "default:a b:\u00e4", false)]
    [InlineData("ann", "secret", "ann:secret", true)]
    public void Only_the_password_of_a_named_user_turns_on_TLS(string? user, string password, string sent, bool prefersTls)
    {
        var login = new ClientLogin(new GacheClientOptions { User = user, Password = password });
        Assert.Equal($"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(sent))}", login.Authorization);
        Assert.Equal(prefersTls, login.PrefersTls);
    }

    [Fact]
    public void An_option_that_would_have_no_effect_is_refused()
    {
        Assert.Throws<ArgumentException>(() => new ClientLogin(new GacheClientOptions { Token = "a", Password = "b" }));
        Assert.Throws<ArgumentException>(() => new ClientLogin(new GacheClientOptions { User = "ann" }));
    }
}
