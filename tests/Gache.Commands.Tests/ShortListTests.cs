using Gache.Store.Commands;
using Gache.Store.Time;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>From level 6 on, the log gets only the changed part of a packed list.</summary>
public sealed class ShortListTests : IDisposable
{
    private const int JobBytes = 200;

    private readonly TestKeys released = new(FeatureLevels.Fifth), latest = new();

    public ShortListTests()
    {
        foreach (TestKeys keys in (TestKeys[])[released, latest]) keys.Ask(["RPUSH", "q", .. "abcdefghij".Select(Job)]);
    }

    public void Dispose()
    {
        released.Dispose();
        latest.Dispose();
    }

    [Theory]
    [InlineData("LPUSH q #z", 1)]
    [InlineData("RPUSH q #z", 1)]
    [InlineData("LINSERT q AFTER #d #z", 1)]
    [InlineData("RPOPLPUSH q {q}busy", 1)]
    [InlineData("LPOP q", 0)]
    [InlineData("RPOP q", 0)]
    [InlineData("LREM q 1 #d", 0)]
    public void A_change_logs_only_its_new_jobs_once_all_members_can_read_that(string line, int newJobs)
    {
        string[] words = [.. line.Split(' ').Select(static word => word is ['#', var letter] ? Job(letter) : word)];
        Assert.Equal(released.Ask(words), latest.Ask(words));
        Assert.InRange(latest.LoggedBytes, 1, 100 + (newJobs * JobBytes));
        Assert.True(released.LoggedBytes > 9 * JobBytes, "replicas of level 5 need the whole list");
        Assert.Equal(released.Ask("LRANGE q 0 -1"), latest.Ask("LRANGE q 0 -1"));
    }

    [Fact]
    public void A_push_keeps_the_expiry_and_takes_nothing_from_a_list_that_has_just_expired()
    {
        latest.Play("PEXPIRE q 50 => :1 | RPUSH q x => :11 | PTTL q => :50");
        latest.Now = new Moment(latest.Now.StoreTime + 60, latest.Now.Date + 60); // no entry has deleted the key yet
        latest.Play($"RPUSH q {Job('a')} => :1 | LRANGE q 0 -1 => *1 {Job('a')} | PTTL q => :-1");
    }

    private static string Job(char letter) => new(letter, JobBytes);
}
