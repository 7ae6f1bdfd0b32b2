using System.Text.Json;
using Gache.Tests;
using Xunit;
using static Gache.Cli.Tests.Operate.CannedPages;

namespace Gache.Cli.Tests.Operate;

/// <summary>
/// Checks <c>replace</c> with nodes that return prepared pages: 1333, which is dead, is replaced by 1555 at 127.0.0.1:7010.
/// </summary>
[StartsFirst]
public sealed class ReplaceTests : IDisposable
{
    private const string OldId = "13330000000000000000000000000003";
    private const string NewId = "15550000000000000000000000000005";
    private const string Members = "POST /cluster/members";
    private const string Adds = $$"""{{Members}} {"add":"127.0.0.1:7010","shard":"{{A}}"}""";
    private const string Removes = $$"""{{Members}} {"remove":"{{OldId}}","shard":"{{A}}"}""";

    private readonly CannedNode node = new();

    public ReplaceTests() => node.Answers(Members, 202, "{}");

    private string Before => ThreeShards.Replace("\"leader\":\"127.0.0.1:8101\"", $"\"leader\":\"{node.At}\"", StringComparison.Ordinal);

    [Fact]
    public async Task The_new_member_is_added_and_waited_for_and_only_then_the_old_one_is_removed()
    {
        string[] changesWhenItBeganToVote = [];
        string[] pages = [Before, Before, With("learner", 70), With("learner", 3), With("voter", 0)];
        int next = 0;
        node.Answers("GET /cluster", () =>
        {
            string page = pages[Math.Min(next++, pages.Length - 1)];
            if (page == pages[^1] && changesWhenItBeganToVote.Length == 0) changesWhenItBeganToVote = [.. node.Changes];
            return (200, page);
        });

        Said said = await TypeAsync("--yes");

        Assert.Equal((0, ""), (said.ExitCode, said.Errors));
        Assert.Equal([Adds], changesWhenItBeganToVote);
        Assert.Equal([Adds, Removes], node.Changes);
        Assert.Equal(["joining", "catching-up", "catching-up", "replaced"], States(said));
        Assert.Contains($$"""{"state":"catching-up","member":"{{NewId}}","lag":70,"reachable":true}""", said.Output, StringComparison.Ordinal);
        string[] planned =
        [
            "adds the node at 127.0.0.1:7010", "once the new member is a voter, removes 13330000",
            "3 voters remain; 1 of 3 can fail without an outage (currently 1 of 3)", "needs: a new node running at this address",
        ];
        foreach (string words in planned)
            Assert.Contains(words, said.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_is_done_if_the_shard_has_just_replaced_the_old_member_by_itself()
    {
        node.Answers("GET /cluster", 200, With("voter", 0)).Answers(Members, 404, """{"title":"No such node","code":"node-unknown"}""");

        Said said = await TypeAsync("--yes");

        Assert.Equal((0, ""), (said.ExitCode, said.Errors));
    }

    [Fact]
    public async Task A_node_that_joined_by_itself_is_not_added_again()
    {
        node.Answers("GET /cluster", 200, With("learner", 3), With("learner", 3), With("voter", 0));

        Said said = await TypeAsync("--yes");

        Assert.Equal(0, said.ExitCode);
        Assert.Equal([Removes], node.Changes);
        Assert.Contains("is 15550000 (127.0.0.1:8010), already a learner of shard aaaa0000", said.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("a new node running at this address", said.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task If_the_new_member_already_votes_only_the_removal_is_left_and_explained()
    {
        node.Answers("GET /cluster", 200, Before);

        Said said = await Words.TypeAsync("cluster", "replace", "1333", "--with", "127.0.0.1:7002", "--at", node.At, "--dry-run");

        Assert.Equal(0, said.ExitCode);
        Assert.Contains("127.0.0.1:7002 is 11120000 (127.0.0.1:8102), already a voter", said.Output, StringComparison.Ordinal);
        Assert.Contains("2 voters remain; 0 of 2 can fail without an outage (currently 1 of 3)", said.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task On_a_terminal_it_says_in_words_when_it_is_done_and_why_it_is_not()
    {
        string[] line = ["cluster", "replace", "1333", "--with", "127.0.0.1:7010", "--at", node.At];
        node.Answers("GET /cluster", 200, With("learner", 3), With("learner", 3), With("voter", 0));
        Said done = await Words.TypeAsync("y", line, isScreen: true);
        Assert.Equal((0, ""), (done.ExitCode, done.Errors));
        Assert.Contains(
            "done: 127.0.0.1:7010 is a voter, and 13330000 (127.0.0.1:8103) is no longer a member", done.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("\"state\"", done.Output, StringComparison.Ordinal);

        node.Answers("GET /cluster", 200, Before);
        Said not = await Words.TypeAsync("y", line, isScreen: true);
        Assert.Equal(1, not.ExitCode);
        Assert.Contains("does not list a new member at 127.0.0.1:7010", not.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dry_run_shows_what_would_be_sent_now_and_later_and_sends_nothing()
    {
        node.Answers("GET /cluster", 200, Before);

        Said said = await TypeAsync("--dry-run");

        Assert.Equal(0, said.ExitCode);
        Assert.Empty(node.Changes);
        Assert.Contains($$"""would send: curl -L -X POST {{node.At}}/cluster/members -d '{"add":"127.0.0.1:7010","shard":"{{A}}"}'""", said.Output, StringComparison.Ordinal);
        Assert.Contains(
            "would send, once the new member is a voter: "
            + $$"""curl -L -X POST {{node.At}}/cluster/members -d '{"remove":"{{OldId}}","shard":"{{A}}"}'""",
            said.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, 64)]
    [InlineData("n", 1)]
    public async Task Without_consent_nothing_is_sent(string? answer, int code)
    {
        node.Answers("GET /cluster", 200, Before);

        Said said = await Words.TypeAsync(answer, ["cluster", "replace", "1333", "--with", "127.0.0.1:7010", "--at", node.At]);

        Assert.Equal(code, said.ExitCode);
        Assert.Contains("once the new member is a voter, removes", said.Output, StringComparison.Ordinal);
        Assert.Empty(node.Changes);
    }

    [Theory]
    [InlineData("1333")]
    [InlineData(OldId)]
    [InlineData("127.0.0.1:8103")]
    public async Task A_repeated_command_after_the_end_has_nothing_to_do(string name)
    {
        node.Answers("GET /cluster", 200, With("voter", 0).Replace(OldId, "19990000000000000000000000000009", StringComparison.Ordinal).Replace("127.0.0.1:8103", "127.0.0.1:8109", StringComparison.Ordinal));

        Said said = await Words.TypeAsync("cluster", "replace", name, "--with", "127.0.0.1:7010", "--at", node.At, "--yes");

        Assert.Equal((0, ""), (said.ExitCode, said.Errors));
        Assert.Contains("there is nothing to do", said.Output, StringComparison.Ordinal);
        Assert.Empty(node.Changes);
    }

    [Fact]
    public async Task A_removal_that_is_refused_for_now_is_asked_for_again()
    {
        const string Busy = """{"title":"Another change of members is under way","detail":"ask again","code":"change-under-way"}""";
        node.Answers("GET /cluster", 200, With("voter", 0)).Answers(Members, (503, Busy), (503, Busy), (200, "{}"));

        Said said = await TypeAsync("--yes");

        Assert.Equal((0, ""), (said.ExitCode, said.Errors));
        Assert.Equal([Removes, Removes, Removes], node.Changes);
        Assert.Equal(["removing", "replaced"], States(said)); // the second refusal says nothing new
    }

    [Theory]
    [InlineData(503, "change-under-way", 2)]
    [InlineData(409, "last-voter", 1)]
    public async Task A_removal_that_stays_refused_ends_it_with_the_reason(int status, string code, int atLeast)
    {
        node.Answers("GET /cluster", 200, With("voter", 0)).Answers(Members, status, $$"""{"title":"No","detail":"not now","code":"{{code}}"}""");

        Said said = await TypeAsync("--yes");

        Assert.Equal(1, said.ExitCode);
        Assert.InRange(node.Changes.Count, atLeast, atLeast == 1 ? 1 : 40);
        Assert.Contains($"({code}). Nothing is lost: run the same command again to continue", said.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("learner")]
    [InlineData("voter")]
    public async Task A_silent_new_member_is_given_up_and_the_old_one_stays(string role)
    {
        node.Answers("GET /cluster", 200, With(role, 3).Replace("\"lag\":3,\"reachable\":true", "\"lag\":3,\"reachable\":false", StringComparison.Ordinal));

        Said said = await TypeAsync("--yes");

        Assert.Equal(1, said.ExitCode);
        Assert.Contains("15550000 (127.0.0.1:8010) does not respond", said.Errors, StringComparison.Ordinal);
        Assert.Empty(node.Changes);
    }

    [Fact]
    public async Task If_no_new_member_appears_nothing_is_removed()
    {
        node.Answers("GET /cluster", 200, Before);

        Said said = await TypeAsync("--yes");

        Assert.Equal(1, said.ExitCode);
        Assert.Equal([Adds], node.Changes);
        Assert.Contains("does not list a new member at 127.0.0.1:7010", said.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Catching_up_has_no_time_limit()
    {
        node.Answers("GET /cluster", 200, [.. Enumerable.Repeat(With("learner", 900), 100), With("voter", 0)]);
        Assert.Equal(0, (await TypeAsync("--yes")).ExitCode);
    }

    [Fact]
    public async Task If_the_named_node_stops_answering_another_member_is_asked()
    {
        using var other = new CannedNode();
        string page = With("voter", 0).Replace("127.0.0.1:8102", other.At, StringComparison.Ordinal).Replace(node.At, other.At, StringComparison.Ordinal);
        node.Answers("GET /cluster", (200, page), (503, ""));
        other.Answers("GET /cluster", 200, page).Answers(Members, 200, "{}");

        Assert.Equal(0, (await TypeAsync("--yes")).ExitCode);

        Assert.Empty(node.Changes);
        Assert.Equal([Removes], other.Changes);
    }

    [Theory]
    [InlineData("there is no member 'x'", "x", "127.0.0.1:7010")]
    [InlineData("use --at with a node of that shard", "x", "127.0.0.1:7010")]
    [InlineData("'11' matches 2 members", "11", "127.0.0.1:7001")]
    [InlineData("127.0.0.1:7004 is 44440000", "1333", "127.0.0.1:7004")]
    [InlineData("127.0.0.1:7002 is the address of the old member 11120000 (127.0.0.1:8102), which is still running",
        "1112", "127.0.0.1:7002")]
    public async Task A_command_that_is_impossible_in_this_cluster_is_refused(string words, string name, string address)
    {
        node.Answers("GET /cluster", 200, Before);

        Said said = await Words.TypeAsync("cluster", "replace", name, "--with", address, "--at", node.At, "--yes");

        Assert.Equal(1, said.ExitCode);
        Assert.Contains(words, said.Errors, StringComparison.Ordinal);
        Assert.Empty(node.Changes);
    }

    public void Dispose() => node.Dispose();

    /// <summary>Returns the page with the new member.</summary>
    private string With(string role, int lag) => Before.Replace(
        $$"""{"id":"{{OldId}}",""",
        $$"""{"id":"{{NewId}}","addr":"127.0.0.1:7010","apiAddr":"127.0.0.1:8010","role":"{{role}}","lag":{{lag}},"reachable":true},{"id":"{{OldId}}",""",
        StringComparison.Ordinal);

    private static IEnumerable<string> States(Said said) => said.Output.Split('\n').Where(line => line.StartsWith('{'))
        .Select(line => JsonElement.Parse(line).GetProperty("state").GetString()!);

    private Task<Said> TypeAsync(params string[] more) => Words.TypeAsync(["cluster", "replace", "1333", "--with", "127.0.0.1:7010", "--at", node.At, .. more]);
}
