using Gache.Bench.Keys;
using Gache.Bench.Wire;
using Gache.Primitives.Keys;

namespace Gache.Bench;

/// <summary>The options of a benchmark.</summary>
internal sealed record BenchOptions
{
    /// <summary>The default number of callers in parts with many callers.</summary>
    public const int DefaultCallers = 64;

    /// <summary>The default number of keys.</summary>
    public const int DefaultKeys = 10_000;

    /// <summary>The default time in seconds for which a part is measured.</summary>
    public const int DefaultSeconds = 5;

    /// <summary>The default warm-up time in seconds.</summary>
    public const int DefaultWarmUp = 1;

    /// <summary>The maximum number of callers. Each has one socket per address.</summary>
    public const int MaxCallers = 10_000;

    /// <summary>The maximum number of keys. Each needs one bit of memory.</summary>
    public const int MaxKeys = 100_000_000;

    /// <summary>The maximum size of a value in bytes. No server can be configured to accept more.</summary>
    public const int MaxValueBytes = 14 << 20;

    /// <summary>The limit for the number of callers times the value size, in bytes. Each caller holds one request.</summary>
    public const long MaxRequestBytes = 2L << 30;

    /// <summary>The servers, as HOST:PORT. The callers are spread over them.</summary>
    public required IReadOnlyList<string> Addresses { get; init; }

    /// <summary>The login of the caller; null for a cluster without a key.</summary>
    public Login? Login { get; init; }

    /// <summary>The parts, in the order in which they run.</summary>
    public required IReadOnlyList<Part> Parts { get; init; }

    /// <summary>The number of callers in parts with many callers.</summary>
    public int Callers { get; init; } = DefaultCallers;

    /// <summary>The number of keys. They are numbered from 0.</summary>
    public int KeyCount { get; init; } = DefaultKeys;

    /// <summary>The text before the number in each key.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>The size of a value in bytes. Null means that the value is the key's URL.</summary>
    public int? ValueBytes { get; init; }

    /// <summary>The order in which keys are used.</summary>
    public Distribution Distribution { get; init; } = Distribution.Sequential;

    /// <summary>The exponent of the zipfian distribution.</summary>
    public double Skew { get; init; } = ZipfianKeys.DefaultSkew;

    /// <summary>The seed of all random numbers.</summary>
    public int Seed { get; init; } = 1;

    /// <summary>The requests per second of all callers together. Null means that each caller sends as soon as it has its answer.</summary>
    public double? Rate { get; init; }

    /// <summary>True if a refused caller rests as long as <c>Retry-After</c> says, as good clients do. Otherwise it rests only briefly.</summary>
    public bool BacksOff { get; init; }

    /// <summary>The time for which a part is measured.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(DefaultSeconds);

    /// <summary>The warm-up time before that.</summary>
    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(DefaultWarmUp);

    /// <summary>The time after which a request is given up.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The level of reads, as in the query of GET. Null means the server's default.</summary>
    public string? Level { get; init; }

    /// <summary>The checks of each answer.</summary>
    public Verification Verification { get; init; } = Verification.Content;

    /// <summary>True if the keys that a part reads are set first.</summary>
    public bool IsFilling { get; init; } = true;

    /// <summary>True if keys may be overwritten without a question.</summary>
    public bool IsAgreed { get; init; }

    /// <summary>The file for the figures, or null.</summary>
    public string? JsonFile { get; init; }

    /// <summary>The folder for the plots, or null.</summary>
    public string? PlotFolder { get; init; }
}
