using System.Runtime.Versioning;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks <c>deploy/systemd/gache-backup.service</c>.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class BackupUnitTests
{
    private static readonly ILookup<string, string> Settings = Repository.Read("deploy/systemd/gache-backup.service").Split('\n')
        .Where(line => line is not ("" or ['#' or '[', ..]))
        .Select(line => line.Split('=', 2))
        .ToLookup(parts => parts[0], parts => parts[1]);

    [Fact]
    public void It_starts_after_the_node_and_tries_again_a_limited_number_of_times()
    {
        Assert.Contains("gache.service", Assert.Single(Settings["After"]).Split(' '));
        Assert.Equal(["on-failure"], Settings["Restart"]);
        // Attempts that are further apart than the interval allows would never end, and nobody would see a failure.
        Assert.Equal(["10min", "6", "12h"], [.. Settings["RestartSec"], .. Settings["StartLimitBurst"], .. Settings["StartLimitIntervalSec"]]);
    }

    /// <summary><c>.ci/guest</c> checks the effect with a real systemd.</summary>
    [Fact]
    public void A_success_resets_the_start_limit() => Assert.Equal(["-+/bin/systemctl reset-failed %n"], Settings["ExecStartPost"]);

    [Theory]
    [InlineData("", "backup tonight.gache")]
    [InlineData("10.0.0.2:8001", "backup tonight.gache --at 10.0.0.2:8001")]
    public async Task It_leaves_the_address_to_the_variables_of_the_node_unless_another_node_is_named(string node, string arguments)
    {
        using var script = ShellScript.Copy("gache", "");
        string command = Settings["ExecStart"].First().Split('\'')[1]
            .Replace("$$", "$", StringComparison.Ordinal)
            .Replace("/usr/bin/gache", "echo", StringComparison.Ordinal);

        (_, string output, _) = await script.RunAsync(
            TestContext.Current.CancellationToken, "/usr/bin/env", null, $"NODE={node}", "/bin/sh", "-c", command);

        Assert.Equal(arguments, output.TrimEnd());
        Assert.Equal(["-/etc/gache/gache.env"], Settings["EnvironmentFile"]);
        Assert.Empty(Settings["Environment"]);
    }
}
