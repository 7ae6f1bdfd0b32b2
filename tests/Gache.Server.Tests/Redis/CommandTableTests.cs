using Gache.Commands;
using Gache.Node.Access;
using Gache.Redis;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The table of commands and the manual say the same.</summary>
public sealed class CommandTableTests
{
    [Fact]
    public void The_manual_shows_all_commands()
    {
        string page = File.ReadAllText(SourceFiles.PathOf("docs/redis-commands.md"));
        int begin = page.IndexOf(CommandsMarkdown.Begin, StringComparison.Ordinal);
        int end = page.IndexOf(CommandsMarkdown.End, StringComparison.Ordinal) + CommandsMarkdown.End.Length;
        string shown = begin < 0 || end < begin ? "" : page[begin..end];

        string table = CommandsMarkdown.Write();
        Assert.True(shown == table, $"docs/redis-commands.md must have this, word for word:\n{table}");
    }

    [Fact]
    public void Every_command_has_code_and_none_is_also_listed_as_missing()
    {
        Assert.True(RedisCommands.All.Count > 50);
        Assert.All(
            RedisCommands.All,
            command => Assert.True(command.Answer is not null || command.Later is not null || command.Run is not null, command.Name));
        Assert.All(RedisCommands.All, command => Assert.DoesNotContain(command.Name, MissingCommands.Names));
        Assert.All(
            RedisCommands.All,
            command => Assert.Same(command, RedisCommands.Find(System.Text.Encoding.ASCII.GetBytes(command.Name.ToLowerInvariant()))));
    }

    /// <summary>A command on keys that asks for no right would open them to everybody (P13).</summary>
    [Fact]
    public void Every_command_on_keys_needs_a_right() =>
        Assert.All(
            RedisCommands.All.Where(command => command.Keys.First > 0),
            command => Assert.NotEqual(Rights.None, command.Needs & (Rights.Read | Rights.Write)));
}
