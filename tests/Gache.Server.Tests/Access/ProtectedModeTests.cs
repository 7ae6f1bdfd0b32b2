using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Redis.Acl;
using Gache.Server.Http.Access;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>P13: protected mode keeps other machines out when the user <c>default</c> becomes open at a running server.</summary>
/// <remarks>The addresses are only handed to the checks. No connection uses them.</remarks>
public sealed class ProtectedModeTests
{
    [Theory]
    [InlineData(true, "192.0.2.1", true)]
    [InlineData(false, "192.0.2.1", false)]
    [InlineData(true, "::ffff:127.0.0.2", false)]
    [InlineData(true, null, false)]
    public async Task A_remote_client_is_denied_while_default_is_open(bool isProtected, string? from, bool isDenied)
    {
        var required = new RequiredPasswords(PasswordOptionTests.ReadFile("sesame", out _)!) { YieldsToRules = true };
        await using TestNode node = await TestNode.StartRealAsync(
            settings => settings with { RequiredPasswords = required, IsProtected = isProtected });
        Authenticator logins = node.Host.Parts.Logins;
        IPAddress? address = from is null ? null : IPAddress.Parse(from);
        RedisLogin loggedIn = new(logins, address: address), silent = new(logins, address: address);
        Assert.Null(await loggedIn.LogInAsync(null, "sesame"));
        using RespClient local = await RespClient.OpenAsync(node.EndPoint);

        Assert.Equal(["OK", "OK"], await local.AskLinesAsync("AUTH sesame", "ACL SETUSER default nopass"));

        string? code = isDenied ? "DENIED" : null;
        Assert.Equal(code, silent.Identify(out Grant grant)?.Split(' ')[0]);
        Assert.Equal(!isDenied, grant.HasKeys);
        Assert.Equal(code, (await silent.LogInAsync("default", "any"))?.Text.Split(' ')[0]);
        Assert.Null(loggedIn.Identify(out _));
        Assert.Equal(isDenied ? 403 : 200, await StatusOfAsync("/key/k"));
        Assert.Equal(200, await StatusOfAsync("/readyz"));

        Assert.Equal("OK", await local.AskLineAsync("ACL SETUSER default >another"));
        Assert.Null(await silent.LogInAsync(null, "another"));

        async Task<int> StatusOfAsync(string path)
        {
            var context = new DefaultHttpContext { Request = { Method = "GET" }, Connection = { RemoteIpAddress = address } };
            var gate = new AccessGate(logins, static () => null, static _ => Task.CompletedTask);
            await (gate.Check(context, path, isKey: path == "/key/k", out _, out _) ?? Task.CompletedTask);
            return context.Response.StatusCode;
        }
    }

    [Fact]
    public async Task The_line_nopass_in_a_password_file_opens_default_too()
    {
        var required = new RequiredPasswords(PasswordOptionTests.ReadFile("sesame", out _)!);
        await using TestNode node = await TestNode.StartAsync(all => all with { RequiredPasswords = required, IsProtected = true });
        var remote = IPAddress.Parse("192.0.2.1");
        Assert.False(node.Host.Parts.Logins.KeepsOut(remote));
        required.Replace(PasswordOptionTests.ReadFile("sesame\nnopass", out _)!);
        Assert.True(node.Host.Parts.Logins.KeepsOut(remote));
    }
}
