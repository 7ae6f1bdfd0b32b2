using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Tests.Transport;

/// <summary>Keeps all log lines.</summary>
internal sealed class RecordingLogger : ILogger
{
    public ConcurrentQueue<(int Event, string Line)> Lines { get; } = new();

    public ConcurrentQueue<string> Warnings { get; } = new();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Warning) Warnings.Enqueue(formatter(state, exception));
        Lines.Enqueue((eventId.Id, formatter(state, exception)));
    }
}
