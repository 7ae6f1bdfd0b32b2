using Gache.Replication.Tests.Replicas;
using Gache.Replication.Transport;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Gache.Replication.Tests.Transport;

public sealed class OncePerReasonTests
{
    private readonly VirtualTime time = new(TimeSpan.FromDays(1));

    [Fact]
    public void Problems_while_nodes_start_are_debug_lines_and_become_warnings_if_they_last()
    {
        var said = new OncePerReason(time);
        Assert.Equal(LogLevel.Debug, said.LevelOf("n2", "refused"));
        for (TimeSpan passed = TimeSpan.Zero; passed < OncePerReason.Lasting; passed += TimeSpan.FromSeconds(1))
        {
            Assert.Equal(LogLevel.None, said.LevelOf("n2", "refused"));
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(LogLevel.Debug, said.LevelOf("n3", "refused")); // the same reason from another peer is new
        Assert.Equal(LogLevel.Warning, said.LevelOf("n2", "refused"));
        Assert.Equal(LogLevel.None, said.LevelOf("n2", "refused"));
    }

    [Fact]
    public void After_a_success_the_time_until_a_warning_starts_again()
    {
        var said = new OncePerReason(time);
        said.LevelOf("n2", "refused");
        time.Advance(OncePerReason.Lasting);
        said.Forget("n2");
        Assert.Equal(LogLevel.Debug, said.LevelOf("n2", "refused"));
    }
}
