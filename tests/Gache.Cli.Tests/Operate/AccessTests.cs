using Xunit;

namespace Gache.Cli.Tests.Operate;

/// <summary>The requests and the output of <c>./gache access</c>.</summary>
public sealed class AccessTests : IDisposable
{
    private const string User = """{"name":"ann","read":["app/"],"write":["app/",{"base64":"/w=="}],"operate":true,"tokens":[{"id":"3f9ac1d2","made":"2026-12-20T08:00:00Z","ends":"2027-03-20T00:00:00Z"},{"id":"77aa00bb"}]}""";

    private readonly CannedNode node = new();
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-access-");

    public AccessTests() => node
        .Answers("GET /access", 200, $$"""{"revision":7,"users":[{{User}}]}""")
        .Answers("GET /cluster", 200, $$"""[{"shard":"1","leader":"{{node.At}}","slots":[[0,16383]],"members":[{"id":"1","apiAddr":"{{node.At}}","role":"leader"}]}]""");

    public void Dispose()
    {
        node.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_file_of_a_user_is_private_and_stays_when_the_command_is_repeated_or_refused()
    {
        string file = Path.Combine(folder.FullName, "ann.curl");
        node.Answers("PUT /access/ann", 200, """{"name":"ann","tokens":[]}""", User);
        node.Answers("POST /access/ann/tokens", (201, """{"id":"3f9ac1d2","token":"gache_secret"}"""), (403, ""));

        Said first = await Words.TypeAsync("access", "add", "ann", "--out", file, "--at", node.At);
        Said again = await Words.TypeAsync("access", "add", "ann", "--out", file, "--at", node.At);
        Said refused = await Words.TypeAsync("access", "token", "ann", "--out", file, "--at", node.At);

        Assert.Equal((0, "", 0, 1), (first.ExitCode, first.Output, again.ExitCode, refused.ExitCode));
        Assert.Contains($"{file} is not written", again.Errors, StringComparison.Ordinal);
        Assert.Equal(file, Assert.Single(folder.GetFiles()).FullName);
        Assert.Contains("user = \"ann:gache_secret\"", await File.ReadAllLinesAsync(file, TestContext.Current.CancellationToken));
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task A_chosen_password_is_read_before_any_change_and_is_never_printed()
    {
        string file = Path.Combine(folder.FullName, "password");
        string[] line = ["access", "add", "ann", "--password-file", file, "--at", node.At];
        node.Answers("PUT /access/ann", 200, User).Answers("POST /access/ann/tokens", 201, """{"id":"3f9ac1d2"}""");
        Assert.Equal(64, (await Words.TypeAsync(line)).ExitCode);
        Assert.Empty(node.Changes);

        await File.WriteAllTextAsync(file, "open sesame\r\n", TestContext.Current.CancellationToken);
        Said said = await Words.TypeAsync(line);
        Assert.Equal((0, """POST /access/ann/tokens {"password":"open sesame"}"""), (said.ExitCode, node.Changes[^1]));
        Assert.DoesNotContain("sesame", said.Output + said.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_token_is_left_if_its_file_cannot_be_written()
    {
        string file = Path.Combine(folder.FullName, "ann.curl");
        Assert.Equal(1, (await Words.TypeAsync("access", "token", "ann", "--out", folder.FullName, "--at", node.At)).ExitCode);
        Assert.Empty(node.Changes);

        node.Answers("POST /access/ann/tokens", () =>
        {
            Directory.CreateDirectory(file); // after the command has opened its file
            return (201, """{"id":"3f9ac1d2","token":"gache_secret"}""");
        });
        Assert.Equal(1, (await Words.TypeAsync("access", "token", "ann", "--out", file, "--at", node.At)).ExitCode);
        Assert.Equal("DELETE /access/ann/tokens/3f9ac1d2 ", node.Changes[^1]);
    }

    [Fact]
    public async Task For_a_node_with_its_own_certificate_the_file_has_that_name_and_not_the_clusters_CA()
    {
        node.Answers("POST /access/ann/tokens", 201, """{"id":"3f9ac1d2","token":"gache_secret","host":"db.example.org"}""");
        Said said = await Words.TypeAsync("access", "token", "ann", "--at", node.At);
        Assert.Equal(["user = \"ann:gache_secret\"", "location-trusted"], said.Output.Split('\n').Where(line => line is [not '#', ..]));
        Assert.Contains("https://db.example.org:", said.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_list_says_why_stored_users_are_missing()
    {
        node.Answers("GET /access", 200, """{"revision":7,"warning":"signed with another key","users":[]}""");
        Assert.Contains(
            "signed with another key", (await Words.TypeAsync("access", "list", "--at", node.At)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_user_gets_a_file_for_curl_and_stdout_has_nothing_else()
    {
        node.Answers("PUT /access/ann", 200, """{"name":"ann","read":["app/"],"tokens":[]}""").Answers("POST /access/ann/tokens", 201, """{"id":"3f9ac1d2","token":"gache_secret"}""");
        Said said = await Words.TypeAsync("access", "add", "ann", "--read", "app/", "--write", "", "--observe", "--ttl", "90d", "--at", node.At);

        Assert.True(said.ExitCode == 0, said.Errors);
        Assert.Equal(["""PUT /access/ann {"read":["app/"],"write":[""],"observe":true,"operate":false,"admin":false}""", """POST /access/ann/tokens {"ttl":"90d"}"""], node.Changes);
        Assert.Equal(["user = \"ann:gache_secret\"", "cacert = \"cluster.ca\"", "location-trusted"], said.Output.Split('\n').Where(line => line.Length > 0 && line[0] != '#'));
        Assert.Contains("in effect at 1 of 1 nodes", said.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", said.Errors, StringComparison.Ordinal);
    }

    /// <summary>The node that stored the change may hear last that it is in force.</summary>
    [Fact]
    public async Task A_change_is_in_force_at_a_node_that_has_its_revision()
    {
        int asked = 0;
        node.Revision = "9";
        node.Answers("DELETE /access/ann/tokens", 204, "").Answers("GET /access", () => (200, $$"""{"revision":{{(Interlocked.Increment(ref asked) < 4 ? 7 : 9)}},"users":[]}"""));
        Said said = await Words.TypeAsync("access", "revoke", "ann", "--at", node.At);
        Assert.Contains("in effect at 1 of 1 nodes", said.Errors, StringComparison.Ordinal);
        Assert.Equal(4, asked);
    }

    [Fact]
    public async Task For_a_user_with_a_token_only_the_rights_change_and_they_are_shown()
    {
        node.Answers("PUT /access/ann", 200, User);
        Said said = await Words.TypeAsync("access", "add", "ann", "--at", node.At);
        Assert.True(said.ExitCode == 0, said.Errors);
        Assert.Single(node.Changes);
        Assert.Empty(said.Output);
        Assert.Contains("ann has only these permissions now: --read 'app/'", said.Errors, StringComparison.Ordinal);

        node.Answers("PUT /access/anyone", 200, """{"name":"anyone","tokens":[]}""");
        said = await Words.TypeAsync("access", "add", "anyone", "--at", node.At);
        Assert.Contains("anyone has no permissions now", said.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("app", true)]
    [InlineData("app/", false)]
    [InlineData("", false)]
    public async Task A_prefix_that_allows_more_than_one_folder_causes_a_note(string prefix, bool isPointedOut)
    {
        node.Answers("PUT /access/ann", 200, User);
        Said said = await Words.TypeAsync("access", "add", "ann", "--read", prefix, "--write", prefix, "--at", node.At);
        Assert.Equal(isPointedOut ? 1 : 0, said.Errors.Split("also allows keys such as").Length - 1);
    }

    [Fact]
    public async Task The_list_shows_rights_as_people_type_them_and_the_ids_of_tokens()
    {
        Said said = await Words.TypeAsync("access", "list", "--at", node.At);
        Assert.Equal(
            ["ann  --read 'app/' --write 'app/' --write {\"base64\":\"/w==\"} --operate", "    token 77aa00bb, created at an unknown time",
            "    token 3f9ac1d2, created 2026-12-20T08:00:00Z, expires 2027-03-20T00:00:00Z"],
                said.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    [Fact]
    public async Task Tokens_are_revoked_one_by_one_or_together_and_a_refusal_is_shown()
    {
        node.Answers("DELETE /access/ann/tokens/3f9ac1d2", 204, "").Answers("DELETE /access/ann/tokens", 204, "");
        Assert.Equal(0, (await Words.TypeAsync("access", "revoke", "ann", "3f9ac1d2", "--at", node.At)).ExitCode);
        Assert.Equal(0, (await Words.TypeAsync("access", "revoke", "ann", "--at", node.At)).ExitCode);
        Assert.Equal(["DELETE /access/ann/tokens/3f9ac1d2 ", "DELETE /access/ann/tokens "], node.Changes);

        node.Answers("DELETE /access/bob/tokens", 403, """{"title":"A right is missing","detail":"no","code":"forbidden"}""");
        Said refused = await Words.TypeAsync("access", "revoke", "bob", "--at", node.At);
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("forbidden", refused.Errors, StringComparison.Ordinal);
    }
}
