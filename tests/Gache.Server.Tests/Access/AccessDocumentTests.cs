using System.Text;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>The document with all rights: only the cluster's key makes it.</summary>
public sealed class AccessDocumentTests
{
    private static readonly AccessUser Shop = new()
    {
        Read = ["shop/"u8.ToArray(), [0xff]], Write = ["shop/"u8.ToArray()], Roles = Rights.Observe,
        Tokens = new Dictionary<string, AccessToken> { ["3f9ac1d2"] = new(AccessRules.HashOf("secret"), new DateTimeOffset(2027, 3, 20, 0, 0, 0, TimeSpan.Zero)) },
    };

    [Fact]
    public void A_document_is_read_back_and_contains_no_token()
    {
        byte[] bytes = AccessDocument.Empty.With("shop", Shop).With("ann", new AccessUser { Roles = Rights.Admin | Rights.Operate }).Write(SecuredNode.Key);

        AccessDocument read = AccessDocument.Read(bytes, SecuredNode.Key, out bool isSignedByAll)!;

        Assert.True(isSignedByAll);
        Assert.Equal(["ann", "shop"], read.Users.Keys);
        AccessUser shop = read.Users["shop"];
        Assert.Equal(Shop.Read, shop.Read);
        Assert.Equal(Shop.Write, shop.Write);
        Assert.Equal(Shop.Roles, shop.Roles);
        Assert.Equal(Shop.Tokens["3f9ac1d2"], Assert.Single(shop.Tokens).Value);
        Assert.Equal(Rights.Admin | Rights.Operate, read.Users["ann"].Roles);
        Assert.DoesNotContain("secret", Encoding.UTF8.GetString(bytes), StringComparison.Ordinal);
    }

    [Fact]
    public void A_document_that_was_changed_or_signed_with_another_key_is_refused()
    {
        byte[] bytes = AccessDocument.Empty.With("shop", Shop).Write(SecuredNode.Key);
        Assert.Null(AccessDocument.Read(bytes, ClusterKey.Create(), out _));
        for (int at = 0; at < bytes.Length; at++)
        {
            byte[] changed = [.. bytes];
            changed[at] ^= 1;
            if (AccessDocument.Read(changed, SecuredNode.Key, out _) is { } read) Assert.Equal(bytes.AsSpan(0, at).IndexOf("\"signature\""u8) >= 0, read.Users.ContainsKey("shop")); // a bit of base64 that does not count
        }

        foreach (string odd in (string[])["", "x", "[]", "{}", "{\"users\":{}}", "{\"users\":{},\"signature\":7}", "{\"users\":7,\"signature\":\"\"}"])
            Assert.Null(AccessDocument.Read(Encoding.UTF8.GetBytes(odd), SecuredNode.Key, out _));
    }

    [Fact]
    public void During_a_rotation_both_keys_accept_the_document_and_one_requests_another_signature()
    {
        ClusterKey old = ClusterKey.Create();
        ClusterKey both = old.WithNewPair();
        byte[] byOld = AccessDocument.Empty.Write(old);

        Assert.NotNull(AccessDocument.Read(byOld, both, out bool isSignedByAll));
        Assert.False(isSignedByAll);
        Assert.Null(AccessDocument.Read(byOld, both.WithLastPairOnly(), out _));
        Assert.NotNull(AccessDocument.Read(AccessDocument.Empty.Write(both), both.WithLastPairOnly(), out _));
    }

    [Theory]
    [InlineData("ann", true)]
    [InlineData("a.b_c-1", true)]
    [InlineData("", false)]
    [InlineData("Ann@corp", true)]
    [InlineData("a b", false)]
    [InlineData("a\nb", false)]
    public void A_user_name_has_only_certain_characters(string name, bool isName) => Assert.Equal(isName, AccessDocument.IsName(name));
}
