using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Cli.Backups;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks whether a backup asks a member directly, or through the node that the user named.</summary>
public sealed class BackupSourcesTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_dead_member_does_not_tie_the_others_to_the_named_node()
    {
        using CannedMember named = new("named") { Status = 503 }, dead = new("dead") { IsDown = true }, live = new("live");
        using var sources = new BackupSources(named.At, null);
        Assert.Single(await sources.FindAsync(Cancel));

        Assert.Null(await WhoAnswersAsync(sources, dead));
        Assert.Equal("live", await WhoAnswersAsync(sources, live));
    }

    [Fact]
    public async Task After_a_failure_a_member_is_asked_the_other_way()
    {
        using CannedMember named = new("named"), member = new("member") { IsDown = true };
        using var sources = new BackupSources(named.At, null);
        Assert.Single(await sources.FindAsync(Cancel));
        Assert.Equal("named", await WhoAnswersAsync(sources, member));

        (named.Status, member.IsDown) = (503, false);
        Assert.Equal("member", await WhoAnswersAsync(sources, member) ?? await WhoAnswersAsync(sources, member));

        (named.Status, member.IsDown) = (200, true);
        Assert.Equal("named", await WhoAnswersAsync(sources, member) ?? await WhoAnswersAsync(sources, member));
    }

    [Theory]
    [InlineData("""{"role":"voter","reachable":true,"apiAddr":"","storeBytes":5,"overflowBytes":70}""")]
    [InlineData("""{"role":"voter","reachable":true,"apiAddr":"","storeBytes":75,"overflowBytes":70,"dataBytes":75}""")]
    public async Task The_size_of_a_store_includes_its_data_on_disk_once(string member)
    {
        using CannedMember named = new("named") { Members = member };
        using var sources = new BackupSources(named.At, null);
        await sources.FindAsync(Cancel);

        Assert.Equal(75, sources.LargestStoreBytes);
    }

    private static async Task<string?> WhoAnswersAsync(BackupSources sources, CannedMember member)
    {
        try
        {
            using HttpResponseMessage? answer = await sources.OpenAsync("s", member.At, SlotSet.Of(0, 0), 0, Cancel);
            return answer is null ? null : await answer.Content.ReadAsStringAsync(Cancel);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Answers <c>/backup</c> with its name. While it is down, it closes each connection without an answer.</summary>
    private sealed class CannedMember : IDisposable
    {
        private readonly TcpListener listener = new(IPAddress.Loopback, 0);

        public CannedMember(string name)
        {
            listener.Start();
            _ = ServeAsync(name); // ends with the listener
        }

        public string At => listener.LocalEndpoint.ToString()!;

        public int Status { get; set; } = 200;

        public bool IsDown { get; set; }

        public string Members { get; init; } = "";

        private string Page => $$"""[{"cluster":"c","shard":"s","leader":"","slots":[],"members":[{{Members}}]}]""";

        public void Dispose() => listener.Dispose();

        private async Task ServeAsync(string name)
        {
            while (true)
            {
                using TcpClient client = await listener.AcceptTcpClientAsync(Cancel);
                using var reader = new StreamReader(client.GetStream());
                string? request = await reader.ReadLineAsync(Cancel), line = request;
                while (!string.IsNullOrEmpty(line)) line = await reader.ReadLineAsync(Cancel);
                if (IsDown || request is null) continue;
                (int status, string body) = request.StartsWith("GET /cluster", StringComparison.Ordinal) ? (200, Page) : (Status, name);
                string answer = $"HTTP/1.1 {status} Canned\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}";
                await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(answer), Cancel);
            }
        }
    }
}
