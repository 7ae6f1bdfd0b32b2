using Gache.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Gache.Extensions;

/// <summary>Adds gache to the services of an application.</summary>
public static partial class GacheServiceExtensions
{
    /// <summary>Registers one <see cref="IGacheClient"/> for the application, unless there is one. It logs its repeated tries.</summary>
    /// <param name="services">The services.</param>
    /// <param name="addresses">See <see cref="GacheClientOptions.Addresses"/>.</param>
    /// <param name="configure">Sets further options, such as the login.</param>
    public static IServiceCollection AddGache(
        this IServiceCollection services, string addresses, Action<GacheClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(addresses);
        services.AddOptions<GacheClientOptions>().Configure(options =>
        {
            options.Addresses = addresses;
            configure?.Invoke(options);
        });
        services.TryAddSingleton<IGacheClient>(provider =>
        {
            GacheClientOptions options = provider.GetRequiredService<IOptions<GacheClientOptions>>().Value;
            if (provider.GetService<ILogger<GacheClient>>() is { } log)
                options.OnRetry += error => LogRetry(log, error.Code, error.Message);
            return new GacheClient(options);
        });
        return services;
    }

    [LoggerMessage(1, LogLevel.Information, "A request to gache failed with {Code} and is retried: {Reason}")]
    private static partial void LogRetry(ILogger log, string code, string reason);
}
