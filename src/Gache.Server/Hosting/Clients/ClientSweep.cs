using Gache.Node.Clients;
using Gache.Server.Hosting.Sockets;

namespace Gache.Server.Hosting.Clients;

/// <summary>Polls for what no request reports: a client's machine is gone, or the store needs the space that a client holds.</summary>
/// <remarks>
/// The kernel sends no keepalive probes while data is on its way, and repeats that data for a quarter of an hour. Its
/// <c>TCP_USER_TIMEOUT</c> would also end a client that only reads slowly. So the node asks for the state of these connections.
/// </remarks>
/// <param name="clients">Disconnects slow clients.</param>
/// <param name="time">The clock.</param>
/// <param name="isShort">Returns true if the node has too little of <see cref="Scarce.DiskSpace"/> or of the store's memory.</param>
internal sealed class ClientSweep(SlowClients clients, TimeProvider time, Predicate<Scarce> isShort)
{
    /// <summary>How long the machine of a client may answer nothing while replies wait for it.</summary>
    public static readonly TimeSpan LongestSilence = TimeSpan.FromMinutes(1);

    /// <summary>The same for a stream of events, whose client can resume.</summary>
    public static readonly TimeSpan LongestSilenceOfStream = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly HashSet<Entry> entries = []; // also the lock
    private bool isRunning;

    /// <summary>Polls the connection of a stream of events until the request ends.</summary>
    public static void AddStream(HttpContext context)
    {
        if (context.Features.Get<LoopConnection>() is { } connection && connection.Features.Get<ClientSweep>() is { } sweep)
            context.Response.RegisterForDispose(sweep.Add(connection, LongestSilenceOfStream));
    }

    /// <summary>Polls a connection whenever it waits for its client.</summary>
    public void Attach(LoopConnection connection)
    {
        connection.BeginWait = BeginWait;
        connection.Features.Set(this);
    }

    /// <summary>Ends a connection if its client's machine is silent for this long, until the result is disposed.</summary>
    public IDisposable Add(LoopConnection connection, TimeSpan longestSilence) => Add(new Entry(this, connection, longestSilence));

    /// <summary>Notes that the kernel takes no more bytes for a connection. Dispose the result when it does again.</summary>
    public IDisposable BeginWait(LoopConnection connection) => Add(new Entry(this, connection, LongestSilence)
    {
        Standstill = clients.Begin(connection.Abort, connection.Socket, static resource => resource == Scarce.Connections),
    });

    private Entry Add(Entry entry)
    {
        bool wasRunning;
        lock (entries)
        {
            entries.Add(entry);
            (wasRunning, isRunning) = (isRunning, true);
        }

        if (!wasRunning) _ = RunAsync();
        return entry;
    }

    private async Task RunAsync()
    {
        while (true)
        {
            await Task.Delay(Interval, time).ConfigureAwait(false);
            Entry[] all;
            lock (entries)
            {
                all = [.. entries];
                isRunning = all.Length > 0;
                if (!isRunning) return;
            }

            foreach (Entry one in all) Check(one);
            if (isShort(Scarce.DiskSpace)) clients.MakeRoom(Scarce.DiskSpace);
            if (isShort(Scarce.StoreMemory)) clients.MakeRoom(Scarce.StoreMemory);
        }
    }

    private void Check(Entry entry)
    {
        if (TcpState.Of(entry.Connection.Socket)?.IsSilentFor(entry.Limit) is not true) return;
        clients.Report(entry.Connection.Socket, SlowReason.MachineGone);
        entry.Connection.Abort();
    }

    private sealed class Entry(ClientSweep sweep, LoopConnection connection, TimeSpan limit) : IDisposable
    {
        public LoopConnection Connection => connection;

        public TimeSpan Limit => limit;

        public SlowClients.Standstill? Standstill { get; init; }

        public void Dispose()
        {
            Standstill?.Dispose();
            lock (sweep.entries) sweep.entries.Remove(this);
        }
    }
}
