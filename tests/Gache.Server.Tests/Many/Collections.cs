using System.Text;
using Gache.Commands;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Server.Tests.Applications;
using Gache.Store;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Makes collections in a shard, and their packed bytes.</summary>
internal static class Collections
{
    /// <summary>Returns the words <c>i0</c>, <c>i1</c> and so on.</summary>
    public static string[] Items(int count) => [.. Enumerable.Range(0, count).Select(static i => $"i{i}")];

    /// <summary>Runs a Redis command whose words have no spaces. They are Latin-1.</summary>
    public static async Task RunAsync(MemoryShard shard, string line, params string[] more)
    {
        RespArgs args = RespArgs.Of([.. line.Split(' ').Concat(more).Select(Encoding.Latin1.GetBytes)]);
        Invocation command = new(CommandTable.Find(args.Span(0))!, args) { Database = InsideApplication.Scope.DatabaseOf(0) };
        var call = new CommandCall([command]) { Options = new(false, 8 << 20, 8 << 20) };
        var memory = new ByteBudget(1 << 30);
        var runner = new CommandRunner(TestNode.LoneRouter, TimeSpan.FromMinutes(1), memory, new CommandParts(memory, NullLogger.Instance));
        ShardResult[] ends = await runner.RunHereAsync(shard, TestNode.Free, [call], ReadLevel.Linearizable, isLong: true, null, default);
        Assert.Equal((ShardResultKind.Replied, null), (ends[0].Kind, Replies.ErrorOf(ends[0].Value.Span)));
    }

    /// <summary>Returns the bytes that the released version stores for these items.</summary>
    public static byte[] Packed(ValueKind kind, IEnumerable<string> items) =>
    [
        0xFF, .. "gache"u8, 0xFE, 1, (byte)kind,
        .. items.SelectMany(static item => BitConverter.GetBytes(item.Length).Concat(Encoding.Latin1.GetBytes(item))),
    ];
}
