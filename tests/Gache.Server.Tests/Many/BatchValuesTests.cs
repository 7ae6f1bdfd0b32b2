using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Server.Http.Many;
using Gache.Server.Tests.Access;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Batches whose values are large together.</summary>
public sealed class BatchValuesTests
{
    private const int Gets = 40;
    private const int ValueBytes = 512 * 1024;

    private static readonly string AllGets = string.Concat(Enumerable.Repeat("{\"op\":\"get\",\"key\":\"k\"}\n", Gets));

    /// <summary>The values of later lines fill the memory while the first line waits for the end of an election.</summary>
    [Fact]
    public async Task The_first_line_is_carried_out_although_the_values_of_others_fill_the_memory()
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.Equal(200, (await node.AskAsync("POST", "/key/k", body: new string('v', ValueBytes))).Status);
        int tries = 0;
        node.Shard.RefusalOf = _ => Interlocked.Increment(ref tries) <= 25 ? new Refusal(RefusalCode.NotLeader, "an election is running") : null;
        Router router = node.Host.Parts.Router;
        ApiSettings settings = node.Host.Settings;
        var run = new BatchRun(new ManyWork(router, settings.ForwardTimeout).RunAsync, router, followsLeader: true);
        var batch = new BatchEndpoint(
            settings, run, new ByteBudget(MemoryBudgets.BatchBodies.MaxBytes), new ByteBudget(MemoryBudgets.MultiKeyAnswers.MaxBytes),
            node.Host.Parts.Clients,
            node.Host.Parts.Top);
        using var answer = new MemoryStream();
        var context = new DefaultHttpContext { Response = { Body = answer }, Request = { Body = new MemoryStream([.. "{\"op\":\"set\",\"key\":\"a\",\"value\":\"1\"}\n"u8, .. System.Text.Encoding.ASCII.GetBytes(AllGets)]) } };
        await batch.AnswerAsync(context, Grant.Open, Store.Scope.Ordinary, node.Shard);
        string[] lines = System.Text.Encoding.UTF8.GetString(answer.ToArray()).TrimEnd('\n').Split('\n');
        Assert.Equal("""{"status":201,"revision":2}""", lines[0]);
        Assert.Equal(Gets, lines[1..].Count(static line => line.Length > ValueBytes));
    }

    /// <summary>All values are in memory before the first one is sent (P13).</summary>
    [Fact]
    public async Task A_client_that_reads_slowly_gets_no_values_after_its_right_has_ended()
    {
        await using TestNode node = await SecuredNode.StartAsync(("app", new AccessUser { Read = ["k"u8.ToArray()], Write = ["k"u8.ToArray()] }));
        node.Login = SecuredNode.LoginOf("app");
        Assert.Equal(200, (await node.AskAsync("POST", "/key/k", body: new string('v', ValueBytes))).Status);
        using RawConnection reader = await node.ConnectAsync();
        await reader.SendAsync($"POST /batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {AllGets.Length}\r\nConnection: close\r\n{node.Login}\r\n{AllGets}");
        await reader.BeginsAsync();
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        string text = System.Text.Encoding.ASCII.GetString(await reader.ReadToEndAsync());
        Assert.Contains("login-unknown", text, StringComparison.Ordinal);
        Assert.InRange(text.Split("\"status\":200").Length - 1, 1, Gets / 2); // those that had been written before, into the buffers of the connection
    }
}
