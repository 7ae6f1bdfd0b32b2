using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Gache.Cli.CommandLine;
using Xunit;

namespace Gache.Cli.Tests;

public sealed class CommandLineTests
{
    [Theory]
    [InlineData("", "127.0.0.1:8000")]
    [InlineData("--at a:1,b:2", "a:1,b:2")]
    public void A_list_of_addresses_has_a_default(string line, string expected)
    {
        var cluster = new ClusterOptions();
        Command command = cluster.AddTo(new Command("any"));
        Assert.Null(cluster.Read(command.Parse(line), out ClusterTarget target));
        Assert.Equal(expected.Split(','), target.Addresses);
    }

    [Theory]
    [InlineData]
    [InlineData("unknown")]
    [InlineData("@file")]
    [InlineData("playground", "--unknown")]
    [InlineData("playground", "extra")]
    [InlineData("playground", "--shards", "0")]
    [InlineData("playground", "--shards", "17")]
    [InlineData("playground", "--shards", "three")]
    [InlineData("playground", "--shards")]
    [InlineData("playground", "--replicas", "8")]
    [InlineData("playground", "--port", "1000")]
    [InlineData("playground", "--port", "65000")]
    [InlineData("lock")]
    [InlineData("lock", "name")]
    [InlineData("lock", "", "--", "true")]
    [InlineData("lock", "a/../b", "--", "true")]
    [InlineData("lock", "name", "--ttl", "0", "--", "true")]
    [InlineData("lock", "name", "--ttl", "999ms", "--", "true")]
    [InlineData("lock", "name", "--ttl", "1d", "--", "true")]
    [InlineData("lock", "name", "--wait", "forever", "--", "true")]
    [InlineData("lock", "name", "--server", "127.0.0.1:8001,localhost", "--", "true")]
    [InlineData("cluster")]
    [InlineData("cluster", "unknown")]
    [InlineData("cluster", "show", "--yes")]
    [InlineData("cluster", "show", "--at", "8001")]
    [InlineData("cluster", "show", "--at", "a b:8001")]
    [InlineData("cluster", "show", "--at", "::1")]
    [InlineData("cluster", "show", "--at", "::1:8001")]
    [InlineData("cluster", "add", "::1:7001")]
    [InlineData("lock", "name", "--server", "::1:8001", "--", "true")]
    [InlineData("cluster", "show", "--at", "127.0.0.1:0")]
    [InlineData("cluster", "move")]
    [InlineData("cluster", "move", "1")]
    [InlineData("cluster", "move", "1", "2", "--abort")]
    [InlineData("cluster", "move", "--to", "a")]
    [InlineData("cluster", "move", "1", "--to", "a", "--abort")]
    [InlineData("cluster", "move", "", "--to", "a")]
    [InlineData("cluster", "move", "5-4", "--to", "a")]
    [InlineData("cluster", "move", "16384", "--to", "a")]
    [InlineData("cluster", "move", "1-2-3", "--to", "a")]
    [InlineData("cluster", "move", "1,,2", "--to", "a")]
    [InlineData("cluster", "rebalance", "--weight", "a")]
    [InlineData("cluster", "rebalance", "--weight", "a=-1")]
    [InlineData("cluster", "rebalance", "--weight", "a=1001")]
    [InlineData("cluster", "rebalance", "a")]
    [InlineData("cluster", "add")]
    [InlineData("cluster", "add", "7001")]
    [InlineData("cluster", "remove")]
    [InlineData("cluster", "replace", "a")]
    [InlineData("cluster", "replace", "a", "--with", "b")]
    [InlineData("cluster", "transfer")]
    [InlineData("cluster", "forget")]
    [InlineData("key")]
    [InlineData("key", "new")]
    [InlineData("key", "new", "cluster.ca")]
    [InlineData("cluster", "recover", "--dry-run")]
    public async Task An_invalid_command_line_gets_one_line_and_exit_code_64(params string[] args)
    {
        Said said = await Words.TypeAsync(args);

        Assert.Equal(64, said.ExitCode);
        Assert.Empty(said.Output);
        Assert.StartsWith("gache: ", said.Errors, StringComparison.Ordinal);
        Assert.Single(said.Errors.TrimEnd().Split('\n'));
    }

    [Theory]
    [InlineData("but --shards is", "playground", "--shrads", "3")]
    [InlineData("but --ttl is", "lock", "name", "--tll", "5s", "--", "true")]
    [InlineData("but --at is", "cluster", "show", "--ta", "127.0.0.1:8001")]
    [InlineData("as in [::1]:8001", "cluster", "show", "--at", "::1:8001")]
    public async Task An_error_suggests_the_option_that_was_meant(string words, params string[] args) =>
        Assert.Contains(words, (await Words.TypeAsync(args)).Errors, StringComparison.Ordinal);

    [Theory]
    [InlineData("get", "key", "--at", "redis://shop:hunter2@127.0.0.1:8000")]
    [InlineData("get", "key", "--at", "a:1,http://:x/hunter2@b:2")]
    [InlineData("get", "key", "--at", "shop:me@hunter2@127.0.0.1:8000")]
    [InlineData("get", "key", "--at", "shop:hunter2,more@127.0.0.1:8000")]
    [InlineData("get", "key", "--at", "shop:hunter2 more@127.0.0.1:8000")]
    [InlineData("get", "key", "--at", "redis://hunter2@127.0.0.1:8000")]
    [InlineData("app", "list", "redis://shop:hunter2@127.0.0.1:8000")]
    [InlineData("cluster", "add", "http://shop:hunter2@127.0.0.1:8000")]
    public async Task An_error_does_not_repeat_the_password_of_a_URL(params string[] args)
    {
        Said said = await Words.TypeAsync(args);
        Assert.Equal(64, said.ExitCode);
        Assert.Contains("***@", said.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", said.Errors, StringComparison.Ordinal);
    }

    /// <summary>
    /// The test holds the port, and nobody answers there. An attempt to connect shows that the arguments and the address were understood.
    /// </summary>
    [Theory]
    [InlineData("cluster", "show", "--at", "http://127.0.0.1:PORT/")]
    [InlineData("cluster", "show", "--AT", "=", "'127.0.0.1:PORT'")]
    [InlineData("cluster", "show", "--at", "[::ffff:127.0.0.1]:PORT")]
    [InlineData("lock", "name", "--server", "127.0.0.1:PORT,", "127.0.0.1:PORT", "--wait", "0", "--", "true")]
    public async Task Common_spellings_are_taken(params string[] args)
    {
        using var holder = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        holder.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string port = $"{((IPEndPoint)holder.LocalEndPoint!).Port}";
        Said said = await Words.TypeAsync([.. args.Select(arg => arg.Replace("PORT", port, StringComparison.Ordinal))]);
        Assert.True(said.ExitCode == 69, said.Errors);
    }

    [Theory]
    [InlineData("playground", "--replicas")]
    [InlineData("cluster", "recover")]
    [InlineData("cluster move", "--to <SHARD>")]
    [InlineData("cluster rebalance", "--drain <SHARD>")]
    [InlineData("cluster replace", "--with <HOST:RAFTPORT>")]
    public async Task Help_exits_with_0_and_shows_commands_as_people_type_them(string word, string option)
    {
        Said said = await Words.TypeAsync([.. word.Split(' '), "--help"]);

        Assert.Equal(0, said.ExitCode);
        Assert.Empty(said.Errors);
        Assert.Contains($"gache {word}", said.Output, StringComparison.Ordinal);
        Assert.Contains(option, said.Output, StringComparison.Ordinal);
    }
}
