using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Hosting.Sockets;

namespace Gache.Server.Hosting.Clients;

/// <summary>Polls for what no request reports: a client's machine is gone, or the store needs the space that a client holds.</summary>
/// <remarks>
/// The kernel sends no keepalive probes while data is on its way, and repeats that data for a quarter of an hour. Its
/// <c>TCP_USER_TIMEOUT</c> would also end a client that only reads slowly. So the node asks for the state of every connection.
/// </remarks>
/// <param name="clients">Disconnects slow clients.</param>
/// <param name="time">The clock.</param>
/// <param name="isShort">Returns true if the node has too little of <see cref="Scarce.DiskSpace"/> or of the store's memory.</param>
internal sealed class ClientSweep(SlowClients clients, TimeProvider time, Predicate<Scarce> isShort)
{
    /// <summary><see cref="LongestSilence"/> for a stream of events, whose client can resume.</summary>
    public static readonly TimeSpan LongestSilenceOfStream = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The longest pause between two probes to a full receiver. Three probes fit into <see cref="LongestSilenceOfStream"/>. The kernel
    /// itself gives up after 12 such pauses, which must be longer than <see cref="LongestSilence"/>.
    /// </summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(6);

    private readonly HashSet<Entry> entries = []; // also the lock
    private bool isRunning;

    /// <summary>How long the machine of a client may answer nothing while data waits for it.</summary>
    public TimeSpan LongestSilence { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Applies the shorter limit to the connection of a stream of events, until the request ends.</summary>
    public static void AddStream(HttpContext context)
    {
        if (context.Features.Get<LoopConnection>() is { } connection && connection.Features.Get<ClientSweep>() is { } sweep)
            context.Response.RegisterForDispose(sweep.Add(connection, LongestSilenceOfStream));
    }

    /// <summary>Polls a connection until the result is disposed, and notes its waits for its client.</summary>
    public IDisposable Attach(LoopConnection connection)
    {
        connection.BeginWait = BeginWait;
        connection.Features.Set(this);
        return Add(connection, LongestSilence);
    }

    /// <summary>Ends a connection if its client's machine is silent for this long, until the result is disposed.</summary>
    public IDisposable Add(LoopConnection connection, TimeSpan longestSilence)
    {
        var entry = new Entry(this, connection, longestSilence);
        bool wasRunning;
        lock (entries)
        {
            entries.Add(entry);
            (wasRunning, isRunning) = (isRunning, true);
        }

        if (!wasRunning) _ = RunAsync();
        return entry;
    }

    /// <summary>Notes that the kernel takes no more bytes for a connection. Dispose the result when it does again.</summary>
    private SlowClients.Standstill BeginWait(LoopConnection connection) =>
        clients.Begin(connection.Abort, connection.Socket, static resource => resource == Scarce.Connections);

    private async Task RunAsync()
    {
        List<Entry> all = [];
        while (true)
        {
            await Task.Delay(Interval, time).ConfigureAwait(false);
            lock (entries)
            {
                all.AddRange(entries);
                isRunning = all.Count > 0;
                if (!isRunning) return;
            }

            foreach (Entry one in all) Check(one);
            all.Clear();
            if (isShort(Scarce.DiskSpace)) clients.MakeRoom(Scarce.DiskSpace);
            if (isShort(Scarce.StoreMemory)) clients.MakeRoom(Scarce.StoreMemory);
        }
    }

    private void Check(Entry entry)
    {
        if (TcpState.Of(entry.Connection.Socket) is not { } state) return;
        if (state.IsReceiverFull) entry.Connection.LimitProbePause(ProbePause);
        if (!state.IsSilentFor(entry.Limit)) return;
        clients.Report(entry.Connection.Socket, SlowReason.MachineGone);
        entry.Connection.Abort();
    }

    private sealed class Entry(ClientSweep sweep, LoopConnection connection, TimeSpan limit) : IDisposable
    {
        public LoopConnection Connection => connection;

        public TimeSpan Limit => limit;

        public void Dispose()
        {
            lock (sweep.entries) sweep.entries.Remove(this);
        }
    }
}
