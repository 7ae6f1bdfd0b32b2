using Gache.Client;
using Gache.Client.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;

namespace Gache.Extensions.Tests;

/// <summary>Checks the registered client and its health check.</summary>
public sealed class ServicesTests
{
    [Theory]
    [InlineData(200, HealthStatus.Healthy)]
    [InlineData(403, HealthStatus.Degraded)]
    public async Task The_health_check_asks_the_one_registered_client_with_its_login(int status, HealthStatus expected)
    {
        using var nodes = new ScriptedNodes();
        ScriptedRequest? asked = null;
        nodes.Intercept = request => (asked = request).Answer(status);
        IServiceCollection services = new ServiceCollection().AddLogging().AddGache("a:1", options =>
        {
            nodes.Configure(options);
            options.Token = "secret";
        });
        services.AddHealthChecks().AddGache(failureStatus: HealthStatus.Degraded);
        services.Configure<HealthCheckServiceOptions>(options => options.Registrations.Single().Timeout = Timeout.InfiniteTimeSpan);
        await using ServiceProvider provider = services.BuildServiceProvider();

        HealthReport report = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync(ScriptedNodes.Cancel);

        Assert.Equal(expected, report.Entries["gache"].Status);
        Assert.Equal(("https://a:1/readyz", "Bearer secret"), (asked!.Uri.ToString(), asked["Authorization"]));
        Assert.Same(provider.GetRequiredService<IGacheClient>(), provider.GetRequiredService<IGacheClient>());
    }
}
