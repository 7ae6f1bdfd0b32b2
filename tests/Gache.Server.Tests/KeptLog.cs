using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Gache.Server.Tests;

/// <summary>Keeps the lines of all logs, from a level on.</summary>
internal class KeptLog(LogLevel least = LogLevel.Trace) : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<(int Event, string Line)> entries = new();

    public string[] All => [.. entries.Select(static one => one.Line)];

    public string[] Of(params int[] events) => [.. entries.Where(one => events.Contains(one.Event)).Select(static one => one.Line)];

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) { }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= least;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel)) entries.Enqueue((eventId.Id, formatter(state, exception) + (exception is null ? "" : $" {exception}")));
    }

    public void Dispose() { }
}
