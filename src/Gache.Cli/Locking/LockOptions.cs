using Gache.Primitives.Keys;

namespace Gache.Cli.Locking;

/// <summary>The options of <c>gache lock</c>.</summary>
internal sealed record LockOptions
{
    public static readonly TimeSpan DefaultTtl = TimeSpan.FromSeconds(30);
    public static readonly TimeSpan LeastTtl = TimeSpan.FromSeconds(1); // with a shorter one, a slow moment of the network would lose the lock
    public static readonly TimeSpan MostTtl = TimeSpan.FromHours(1);
    public static readonly TimeSpan StoppedTtl = MostTtl; // for a lock whose command was stopped with Ctrl-Z
    public static readonly TimeSpan DefaultWait = TimeSpan.FromMinutes(1);
    public static readonly TimeSpan MostWait = TimeSpan.FromHours(24);

    /// <summary>The name of the lock, which is a key of the store.</summary>
    public required string Name { get; init; }

    /// <summary>The command and its arguments.</summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>How long the lock stays without renewals.</summary>
    public required TimeSpan Ttl { get; init; }

    /// <summary>How long to wait for the lock.</summary>
    public required TimeSpan Wait { get; init; }

    /// <summary>The nodes to ask, each as <c>HOST:PORT</c>.</summary>
    public required IReadOnlyList<string> Servers { get; init; }

    /// <summary>How long before its end the lease counts as over, because clocks and kernels are not exact.</summary>
    public TimeSpan Margin => TimeSpan.FromTicks(Math.Max(TimeSpan.FromMilliseconds(200).Ticks, (Ttl / 1_000).Ticks));

    /// <summary>How long the command has between SIGTERM and SIGKILL. This time ends before the lease does.</summary>
    public TimeSpan Grace => TimeSpan.FromTicks(Math.Min((Ttl / 6).Ticks, TimeSpan.FromSeconds(5).Ticks));

    /// <summary>The login of the caller; null for a cluster without a key.</summary>
    public Login? Login { get; init; }

    /// <summary>The application whose lock an administrator takes, or null.</summary>
    public string? Application { get; init; }
}
