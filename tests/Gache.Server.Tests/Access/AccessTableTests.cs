using System.Globalization;
using Gache.Node.Access;
using Gache.Server.Http;
using Gache.Server.Http.Docs;
using Gache.Server.Http.Parameters;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Sends every request of the table without a login, with a wrong one, with rights that are too small, and with exactly the rights that its row names (P13).</summary>
public sealed class AccessTableTests
{
    private static readonly Rights[] Each = [Rights.Read, Rights.Write, Rights.Observe, Rights.Operate, Rights.Admin];

    [Fact]
    public async Task Each_request_needs_what_its_row_says_and_nothing_more()
    {
        await using TestNode node = await SecuredNode.StartAsync([.. Enumerable.Range(0, 1 << Each.Length).Select(rights => (NameOf((Rights)rights), UserWith((Rights)rights)))]);
        SecuredNode.Watch(node);
        node.Shard.LooksAtKeys = true;
        var wrong = new List<string>();
        foreach (ApiOperation operation in Operations.All)
        {
            bool isForAll = operation.Needs == Rights.None;
            bool tellsWho = operation.Path == "/access/me";
            await CheckAsync("no login", "", isForAll ? 0 : 401, "login-required");
            await CheckAsync("a wrong login", SecuredNode.LoginOf("nobody"), isForAll && !tellsWho ? 0 : 401, "login-unknown");
            await CheckAsync("its rights", SecuredNode.LoginOf(NameOf(operation.Needs)), 0, "");
            foreach (Rights missing in Each.Where(one => (operation.Needs & one) != 0))
            {
                Rights others = Each.Where(one => one != missing && one != Rights.Admin).Aggregate((all, one) => all | one);
                if (operation.Path is "/backup" or "/backup/done" or "/backup/archive" && missing == Rights.Observe)
                {
                    await CheckAsync("--operate in place of --observe", SecuredNode.LoginOf(NameOf(others)), 0, "");
                    others &= ~Rights.Operate;
                }

                await CheckAsync($"all rights but {missing} and Admin", SecuredNode.LoginOf(NameOf(others)), 403, "forbidden");
            }

            async Task CheckAsync(string who, string login, int status, string code)
            {
                RawAnswer answer = await AskAsync(node, operation, login);
                bool isRefused = answer.Status is 401 or 403 || answer.Text.Contains("\"code\":\"forbidden\"", StringComparison.Ordinal); // a line of a batch
                bool isRight = status == 0 ? !isRefused : isRefused && (answer.Status == status || operation.Path == "/batch") && (operation.Method == "HEAD" || answer.Text.Contains($"\"{code}\"", StringComparison.Ordinal));
                if (RedisPath.Of(operation.Path) is not null && answer.Status != 401) // each command is checked by itself
                    isRight = status == (answer.Status != 200 || answer.Text.Contains("NOPERM", StringComparison.Ordinal) ? 403 : 0);
                if (!isRight) wrong.Add($"{operation.Method} {operation.Path} with {who}: {answer.Status} {answer.Text}");
                if (answer.Status == 401) Assert.NotNull(answer["WWW-Authenticate"]);
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_password_guards_each_request_that_needs_a_right(bool hasKey)
    {
        await using TestNode node = await TestNode.StartAsync(settings => PasswordTests.WithPassword(settings, hasKey));
        SecuredNode.Watch(node);
        node.Shard.LooksAtKeys = true;
        foreach (ApiOperation operation in Operations.All)
        {
            bool isGuarded = operation.Needs != Rights.None;
            RawAnswer none = await AskAsync(node, operation, "");
            RawAnswer wrong = await AskAsync(node, operation, PasswordTests.Basic("default", "wrong"));
            RawAnswer right = await AskAsync(node, operation, PasswordTests.Basic("default", PasswordTests.Secret));
            Assert.Equal(
                (operation.Method, operation.Path, isGuarded ? 401 : 200, isGuarded || operation.Path == "/access/me" ? 401 : 200, false),
                (operation.Method, operation.Path, none.Status, wrong.Status, right.Status is 401 or 403 or 500));
            Assert.DoesNotContain("sesame", none.Text + wrong.Text + right.Text, StringComparison.Ordinal);
        }
    }

    /// <summary>So a method that somebody adds to an endpoint, and forgets in the table, is not open.</summary>
    [Fact]
    public void An_unknown_method_needs_all_rights_that_the_other_methods_of_its_path_need()
    {
        Assert.Equal(Rights.Operate, Operations.AccessOf("PATCH", "/cluster/move")?.Needs);
        Assert.Equal(Rights.Admin, Operations.AccessOf("GET", "/access/ann/tokens")?.Needs);
        Assert.Equal(Rights.Read | Rights.Write, Operations.AccessOf("TRACE", "/key/a/b")?.Needs);
        Assert.Null(Operations.AccessOf("GET", "/access/ann/tokens/1/2"));
        Assert.Null(Operations.AccessOf("GET", "/nothing"));
    }

    private static Task<RawAnswer> AskAsync(TestNode node, ApiOperation operation, string login)
    {
        string target = operation.Path;
        foreach (Parameter parameter in operation.Parameters.Where(parameter => parameter.Place == Place.Path)) target = target.Replace($"{{{parameter.Name}}}", parameter.Example, StringComparison.Ordinal);
        string body = operation.Method is "GET" or "HEAD" ? "" : operation.Body is { Examples: [string example, ..] } ? example : "";
        if (operation.Path == "/batch") body = """{"op":"add","key":"number","value":1}""";
        if (operation.Path == RedisPath.Spelled) (target, body) = (operation.Method == "POST" ? "/redis/incr/n" : "/redis/get/n", "");
        if (operation.Path == "/watch") target += "?key=greeting&from=x"; // an id that is none, so that the answer has an end
        if (operation is { Path: "/keys", Method: "DELETE" }) target += "?prefix=gr";
        if (operation.Path == "/access/{name}") target = target.Replace("shop", "new", StringComparison.Ordinal);
        return node.AskAsync(operation.Method, target, login, body);
    }

    private static string NameOf(Rights rights) => string.Create(CultureInfo.InvariantCulture, $"u{(int)rights}");

    private static AccessUser UserWith(Rights rights) => new()
    {
        Read = (rights & Rights.Read) != 0 ? [[]] : [], Write = (rights & Rights.Write) != 0 ? [[]] : [], Roles = rights & ~(Rights.Read | Rights.Write),
    };
}
