using Gache.Cli.Locking;
using Xunit;

namespace Gache.Cli.Tests.Locking;

/// <summary>Checks how the process table of Linux is read.</summary>
public sealed class ProcessTableTests
{
    private const string Rest = " 4194560 1 0 0 0 0 0 0 0 20 0 ";

    [Theory]
    [InlineData("sh", "S", 1, false)]
    [InlineData("a) Z (b c", "S", 1, false)] // a process may choose its name
    [InlineData("sh", "Z", 1, true)]
    [InlineData("sh", "Z", 2, false)] // its first thread has ended, and another one works on
    public void A_line_is_read_with_any_process_name(string name, string state, int threads, bool hasEnded)
    {
        ProcessEntry? process = ProcessTable.Parse(7, $"7 ({name}) {state} 2 3 4 34816 5{Rest}{threads} 0 12345");
        Assert.Equal(new ProcessEntry(7, name, state[0], Parent: 2, Group: 3, Session: 4, Terminal: 34816, ForegroundGroup: 5, threads), process);
        Assert.Equal(hasEnded, process!.HasEnded);
    }

    [Theory]
    [InlineData("")]
    [InlineData("7 (sh")]
    [InlineData("7 (sh) S 1 2")]
    public void A_line_that_is_cut_off_is_ignored(string line) => Assert.Null(ProcessTable.Parse(7, line));

    [Fact]
    public void This_process_is_in_the_table() => Assert.Equal(Environment.ProcessId, ProcessTable.Own?.Id);
}
