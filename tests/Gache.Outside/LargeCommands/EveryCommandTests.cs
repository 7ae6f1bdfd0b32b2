using System.Globalization;
using Gache.Commands;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.LargeCommands;

/// <summary>Runs every row of the command table on many items beside a real server. long-forms.md has the long form.</summary>
public sealed class EveryCommandTests
{
    private const int ShownLength = 70;

    private static readonly LargeCases Cases =
        new(int.Parse(Environment.GetEnvironmentVariable("GACHE_ITEMS") ?? "4000", CultureInfo.InvariantCulture));

    [Fact]
    public void Every_row_of_the_table_has_a_case()
    {
        IEnumerable<string> named = Cases.Groups.SelectMany(static group => group.Cases).Select(static one => one.Name);

        // The real server has no modules. DocumentTests runs the JSON commands on many values.
        Assert.Empty(CommandTable.All.Where(static row => !row.NeedsJson).Select(static row => row.Name).Except(named));
    }

    [Fact]
    public async Task Replies_and_data_are_those_of_a_real_server()
    {
        string[]? chosen = Environment.GetEnvironmentVariable("GACHE_GROUPS")?.Split(',', StringSplitOptions.TrimEntries);
        Assert.Empty((chosen ?? []).Except(Cases.Groups.Select(static group => group.Name)));
        using var folder = new TestFolder();
        await using RealRedis redis = RealRedis.ForComparison(folder.Path);
        await using var node = new Node("node", folder["node"], null, "--request-timeout", "2m", "--redis-flush") { HasRaft = false };
        await node.StartReadyAsync();
        (await redis.ConnectAsync()).Dispose();
        using DigestClient theirs = new(redis.Port), ours = new(node.Port);

        List<string> differences = [];
        TestContext.Current.SendDiagnosticMessage("gache ms  real ms  command");
        foreach (LargeCase one in Cases.Groups.Where(group => chosen?.Contains(group.Name) ?? true).SelectMany(static group => group.Cases))
        {
            byte[] command = one.Encode(), other = one.Equivalent?.Encode() ?? command;
            (Digest real, Digest got) = await Task.Run(() => (theirs.Ask(other, one.Agreement), ours.Ask(command, one.Agreement)));
            string line = one.Line[..Math.Min(ShownLength, one.Line.Length)];
            if (got.Hash != real.Hash || got.FirstLine.StartsWith('-'))
                differences.Add(line += $" DIFFERS: gache begins with {got.FirstLine}, and the real server with {real.FirstLine}");
            TestContext.Current.SendDiagnosticMessage($"{got.Time.TotalMilliseconds,8:0} {real.Time.TotalMilliseconds,8:0}  {line}");
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }
}
