namespace Gache.Node.Clients;

/// <summary>The limits of each lane. Work is the estimated time that the nodes spend on commands, in microseconds.</summary>
/// <param name="LeastWindow">The work that may be under way at a shard without latency.</param>
/// <param name="MaxCommands">The most commands that are under way, however wide the window is.</param>
/// <param name="MaxBytes">The most bytes of these commands and of their expected replies. Two turns always fit.</param>
internal sealed record TurnLimits(long LeastWindow = 8_000, int MaxCommands = 6_144, long MaxBytes = 16 << 20);
