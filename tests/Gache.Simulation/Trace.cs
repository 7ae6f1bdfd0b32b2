using System.Globalization;
using Gache.Simulation.Clock;
using Microsoft.Extensions.Logging;

namespace Gache.Simulation;

/// <summary>The last events of a world, in words. It is kept only for a reader: a failed seed is run again with a trace.</summary>
/// <param name="scheduler">The world's time.</param>
/// <param name="maxLines">The number of lines to keep.</param>
public sealed class Trace(EventScheduler scheduler, int maxLines)
{
    private readonly Queue<string> lines = new();

    /// <summary>The lines, oldest first.</summary>
    public IReadOnlyCollection<string> Lines => lines;

    /// <summary>Adds a line with the world's time, and drops the oldest one if there are too many.</summary>
    public void Add(string who, string what)
    {
        lines.Enqueue(string.Create(CultureInfo.InvariantCulture, $"{scheduler.Now.TotalSeconds,12:F6} {who,-8} {what}"));
        if (lines.Count > maxLines) lines.Dequeue();
    }

    /// <summary>Returns a logger for one node that writes to this trace.</summary>
    internal ILogger LoggerFor(string who) => new TraceLogger(this, who);

    /// <summary>Returns a factory of such loggers.</summary>
    internal ILoggerFactory LoggersFor(string who) => new TraceLogger(this, who);

    private sealed class TraceLogger(Trace trace, string who) : ILogger, ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("a trace has no other providers");

        public void Dispose()
        {
            // The trace outlives its loggers.
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            trace.Add(who, formatter(state, exception) + (exception is null ? "" : $" [{exception.GetType().Name}: {exception.Message}]"));
    }
}
