using Gache.Client;
using Microsoft.Extensions.Configuration;

namespace Gache.Extensions;

/// <summary>Adds gache to the configuration of an application.</summary>
public static class GacheConfigurationExtensions
{
    /// <summary>
    /// Adds the keys with a prefix as settings: with <c>myapp/</c> the key <c>myapp/Mail/Host</c> is <c>Mail:Host</c>. The settings
    /// reload when keys change, and keep their last values while no node answers, or if the cluster comes up empty.
    /// </summary>
    /// <param name="configuration">The configuration.</param>
    /// <param name="addresses">See <see cref="GacheClientOptions.Addresses"/>.</param>
    /// <param name="prefix">The prefix. If it ends with a letter or a digit, a slash is added.</param>
    /// <param name="configure">Sets further options, such as the login. <see cref="GacheClientOptions.OnRetry"/> gets all failures.</param>
    /// <param name="optional">True if the application starts without these settings when it cannot read them in five seconds.</param>
    /// <exception cref="GacheException">The settings are not optional and cannot be read. A builder throws this when it builds.</exception>
    public static IConfigurationBuilder AddGache(
        this IConfigurationBuilder configuration, string addresses, string prefix, Action<GacheClientOptions>? configure = null,
        bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(prefix);
        var options = new GacheClientOptions { Addresses = addresses };
        configure?.Invoke(options);
        if (prefix.Length > 0 && char.IsLetterOrDigit(prefix[^1])) prefix += "/";
        return configuration.Add(new Source(options, prefix, optional));
    }

    private sealed class Source(GacheClientOptions options, string prefix, bool isOptional) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => new GacheConfigurationProvider(options, prefix, isOptional);
    }
}
