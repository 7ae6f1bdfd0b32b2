using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.Cli.CommandLine;
using Gache.Cli.Help;
using Gache.Cli.Terminals;
using Gache.Server.Options;
using Xunit;

namespace Gache.Cli.Tests;

public sealed class HelpTests
{
    private static readonly Command Root = GacheCommand.Create(
        new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Null, IsScreen: false, CanAsk: false, HasColour: false),
        TimeProvider.System);

    [Fact]
    public async Task The_help_lists_each_command_in_one_line_and_each_option_of_a_node()
    {
        string help = (await Words.TypeAsync("help")).Output;
        string commands = help.Split("\n\n").Single(part => part.StartsWith("Commands:", StringComparison.Ordinal));

        Assert.Equal(GacheCommand.Overview(), help);
        Assert.Equal(
            HelpText.CommandsOf(Root).Select(command => command.Name),
            commands.Split('\n').Skip(1).Select(line => line.TrimStart().Split(' ')[0]));
        Assert.Contains("\n  access ", commands, StringComparison.Ordinal);
        foreach (OptionRow row in OptionTable.Rows)
        {
            string name = row.Flag + (row.Placeholder is null ? "  " : $" <{row.Placeholder}>");
            Assert.Equal(row.IsShown, help.Contains(name, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Each_command_has_examples_and_all_of_them_are_valid()
    {
        foreach (Command command in Below(Root).Where(command => command.Name != BenchProgram.Name))
        {
            string name = HelpText.NameOf(command);
            string help = (await Words.TypeAsync([.. name.Split(' ')[1..], "--help"])).Output;
            Assert.Equal(help, (await Words.TypeAsync(["help", .. name.Split(' ')[1..]])).Output);
            Assert.True(command.Examples().Count > 0, $"{name} has no example");
            Assert.DoesNotMatch(@"\./gache |\b[Ww]ords?\b", help);
            foreach (string example in command.Examples())
            {
                Assert.Contains($"\n  {example}\n", help, StringComparison.Ordinal);
                string line = Regex.Match(example, $@"gache ({Regex.Escape(name[6..])}[^|<>)]*)").Groups[1].Value;
                Assert.Equal((example, ""), (example, string.Join("; ", Root.Parse([.. CommandLineParser.SplitCommandLine(line)]).Errors)));
            }
        }
    }

    [Fact]
    public async Task The_man_page_has_each_command()
    {
        string page = (await Words.TypeAsync("help", "--man")).Output;

        Assert.All(Below(Root), command => Assert.Contains(
            $".SS \\&{HelpText.NameOf(command).Replace("-", @"\-", StringComparison.Ordinal)} ", page, StringComparison.Ordinal));
        Assert.Contains(@"\-\-raft\-dir", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("clu", "cluster")]
    [InlineData("cluster rem", "remove")]
    [InlineData("help cluster mo", "move")]
    [InlineData("cluster move 1 --a", "--abort --at --as")]
    [InlineData("cluster show --j", "--json")]
    [InlineData("-p 8001 --raft-", "--raft-dir --raft-addr --raft-join")]
    [InlineData("--raft-dir da", "")]
    [InlineData("completion ", "bash zsh fish")]
    [InlineData("lock a -- ls --", "")]
    public async Task Completion_offers_what_may_follow(string typed, string expected)
    {
        Said said = await Words.TypeAsync(["complete", "--", .. typed.Split(' ')]);

        Assert.Equal((0, expected), (said.ExitCode, said.Output.ReplaceLineEndings(" ").Trim()));
    }

    [Theory]
    [InlineData("put a 1", "set")]
    [InlineData("rm a", "del")]
    [InlineData("KEYS *", "ls")]
    [InlineData("status --at 127.0.0.1:1", "cluster show")]
    [InlineData("cluster status", "show")]
    [InlineData("help put", "set")]
    public async Task A_command_of_another_tool_is_refused_with_the_right_name(string typed, string meant)
    {
        Said said = await Words.TypeAsync(typed.Split(' '));

        Assert.Equal(64, said.ExitCode);
        Assert.Contains($"did you mean '{meant}'?", said.Errors, StringComparison.Ordinal);
        Assert.Contains(Below(Root), command => HelpText.NameOf(command).EndsWith($" {meant}", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("/etc/Redis.conf", "'redis-server /etc/Redis.conf'")]
    [InlineData("get -p 6379 key", "--at HOST:PORT")]
    [InlineData("get key -p 6379", "--at HOST:PORT")]
    [InlineData("ls --port=6379", "--at HOST:PORT")]
    [InlineData("get -a secret key", "GACHE_PASSWORD")]
    public async Task A_habit_from_Redis_gets_the_right_form(string typed, string form)
    {
        Said said = await Words.TypeAsync(typed.Split(' '));

        Assert.Equal(64, said.ExitCode);
        Assert.Contains(form, said.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_json_an_error_is_json_too()
    {
        Said said = await Words.TypeAsync("cluster", "shwo", "--json");

        JsonElement error = JsonElement.Parse(said.Errors);
        Assert.Equal("unknown command 'shwo': did you mean 'show'?", error.GetProperty("error").GetString());
        Assert.Equal((64, 64), (said.ExitCode, error.GetProperty("exitCode").GetInt32()));
    }

    [Fact]
    public async Task With_json_a_line_for_people_is_a_message()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-json-");
        string file = Path.Combine(folder.FullName, "\"a\".key");
        Said said = await Words.TypeAsync("key", "new", file, "--json");
        folder.Delete(recursive: true);

        string[] lines = said.Output.TrimEnd().Split('\n');
        string?[] messages = [.. lines.Select(line => JsonElement.Parse(line).GetProperty("message").GetString())];
        Assert.Equal(2, messages.Length);
        Assert.StartsWith($"{file}: the cluster key", messages[0], StringComparison.Ordinal);
    }

    private static IEnumerable<Command> Below(Command command) =>
        HelpText.CommandsOf(command).SelectMany(inner => Below(inner).Prepend(inner));
}
