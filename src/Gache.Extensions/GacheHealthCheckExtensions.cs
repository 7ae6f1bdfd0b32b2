using Gache.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Gache.Extensions;

/// <summary>Adds gache to the health checks of an application.</summary>
public static class GacheHealthCheckExtensions
{
    private static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Adds a check that the registered <see cref="IGacheClient"/> finds a ready node within five seconds.</summary>
    /// <remarks>The status is degraded while the configuration uses settings that the cluster has lost.</remarks>
    /// <param name="checks">The health checks.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status if no node is ready; null is unhealthy.</param>
    /// <param name="tags">The tags of the check.</param>
    public static IHealthChecksBuilder AddGache(
        this IHealthChecksBuilder checks, string name = "gache", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(checks);
        return checks.Add(new HealthCheckRegistration(
            name, provider => new ReadyNodeCheck(provider.GetRequiredService<IGacheClient>(), provider.GetService<IConfiguration>()),
            failureStatus, tags, HealthTimeout));
    }

    private static string? FindLoss(IConfiguration? configuration) => (configuration as IConfigurationRoot)?.Providers
        .Select(static one => one is ChainedConfigurationProvider chained
            ? FindLoss(chained.Configuration)
            : (one as GacheConfigurationProvider)?.Loss)
        .FirstOrDefault(static loss => loss is not null);

    private sealed class ReadyNodeCheck(IGacheClient client, IConfiguration? configuration) : IHealthCheck
    {
        public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            try
            {
                await client.PingAsync(cancellationToken).ConfigureAwait(false);

                // Not unhealthy: a restart of the application would lose the settings.
                return FindLoss(configuration) is { } loss ? HealthCheckResult.Degraded(loss) : HealthCheckResult.Healthy();
            }
            catch (OperationCanceledException)
            {
                // The service would only say "a timeout occurred".
                return new HealthCheckResult(context.Registration.FailureStatus, "no gache node reported ready in time");
            }
            catch (GacheException error)
            {
                return new HealthCheckResult(context.Registration.FailureStatus, error.Message, error);
            }
        }
    }
}
