using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Follow;

/// <summary>The bytes that a primary has sent since one position, over any number of connections.</summary>
/// <param name="start">The position before the first change.</param>
/// <param name="hasSnapshot">True if all keys come first.</param>
internal sealed class SourceHistory(SourcePosition start, bool hasSnapshot) : IDisposable
{
    /// <summary>The position before the first change. Its id changes if the source fails over.</summary>
    public SourcePosition Start { get; set; } = start;

    /// <summary>The keys in the RDB format; null if gache has them.</summary>
    public Spool? Snapshot { get; } = hasSnapshot ? new Spool() : null;

    /// <summary>The commands after the snapshot.</summary>
    public Spool Changes { get; } = new();

    /// <inheritdoc/>
    public void Dispose()
    {
        Snapshot?.Dispose();
        Changes.Dispose();
    }
}

/// <summary>Receives from one primary as a replica does. It announces no port, so no Sentinel can reach or promote it.</summary>
/// <param name="endpoint">The source.</param>
/// <param name="address">Returns the present address of the primary.</param>
/// <param name="clock">The clock for pauses and acknowledgements.</param>
internal sealed class ReplicaLink(RespEndpoint endpoint, Func<HostPort> address, TimeProvider clock)
{
    /// <summary>Each snapshot costs the source a fork. So the link gives up after this many in a row without any change.</summary>
    private const int MaxFruitlessSnapshots = 3;
    private const int EndMarkBytes = 40;

    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan AcknowledgePeriod = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private RespLink? online;
    private string id = "";
    private SourcePosition? committed;

    /// <summary>Reports to the primary which changes gache has. Any thread may call it.</summary>
    /// <param name="position">The position; null repeats the last one.</param>
    public void Acknowledge(SourcePosition? position)
    {
        lock (gate)
        {
            committed = position ?? committed;
            try
            {
                online?.Write("REPLCONF", "ACK", committed is not null && committed.Id == id ? committed.Offset : 0);
                online?.Flush();
            }
            catch (Exception failure) when (failure is IOException or ObjectDisposedException or NotSupportedException)
            {
                online = null; // it is closed, and the receiving thread connects again
            }
        }
    }

    /// <summary>Receives until it is cancelled, and connects again after each fault.</summary>
    /// <param name="resume">The least position of gache's shards; null asks for a snapshot.</param>
    /// <param name="furthest">Their highest offset. A new primary might have other changes before it.</param>
    /// <param name="begin">Gets each new history. The one before is disposed by then.</param>
    /// <param name="cancel">Ends the call with an exception.</param>
    /// <exception cref="TransferException">The primary refuses, or stays away.</exception>
    public void Receive(SourcePosition? resume, long furthest, Action<SourceHistory> begin, CancellationToken cancel)
    {
        using ITimer timer = clock.CreateTimer(_ => Acknowledge(null), null, AcknowledgePeriod, AcknowledgePeriod);
        SourceHistory? history = null;
        (long heardAt, int snapshots) = (clock.GetTimestamp(), 0);
        try
        {
            while (true)
            {
                try
                {
                    using RespLink link = endpoint.Open(address());
                    using CancellationTokenRegistration closing = cancel.Register(link.Dispose);
                    Stream(link, Synchronize(link));
                }
                catch (IOException failure)
                {
                    if (snapshots >= MaxFruitlessSnapshots || clock.GetElapsedTime(heardAt) > RetryTimeout)
                    {
                        throw new TransferException(
                            $"replication from {address()} failed: {failure.Message}. "
                            + "Check that server's log and its client-output-buffer-limit",
                            ToolExitCode.Unreachable);
                    }
                }

                Task.Delay(RetryPause, clock, cancel).Wait(cancel);
            }
        }
        finally
        {
            history?.Dispose();
        }

        SourceHistory Synchronize(RespLink link)
        {
            string[] reply = AskForChanges(link, resume);
            if (reply is ["+FULLRESYNC", var newId, var digits] && long.TryParse(digits, CultureInfo.InvariantCulture, out long offset))
            {
                history?.Dispose();
                (resume, furthest, snapshots) = (null, 0, snapshots + 1);
                begin(history = new SourceHistory(new SourcePosition(newId, offset, 0), hasSnapshot: true));
                ReceiveSnapshot(link, history.Snapshot!);
                return history;
            }

            if (reply is not ["+CONTINUE", ..] || resume is null) throw new IOException(string.Join(' ', reply).TrimStart('-'));
            string nextId = reply.ElementAtOrDefault(1) ?? resume.Id;
            if (nextId != resume.Id && resume.Offset < furthest)
            {
                resume = null;
                throw new IOException("the source has failed over");
            }

            if (history is null) begin(history = new SourceHistory(resume with { Id = nextId }, hasSnapshot: false));
            history.Start = history.Start with { Id = nextId };
            return history;
        }

        void Stream(RespLink link, SourceHistory current)
        {
            lock (gate) (online, id) = (link, current.Start.Id);
            Acknowledge(null); // nothing follows a diskless snapshot before this
            for (; ; snapshots = 0)
            {
                (resume, heardAt) = (current.Start with { Offset = current.Start.Offset + current.Changes.Length }, clock.GetTimestamp());
                current.Changes.Write(link.ReadRaw());
            }
        }
    }

    private static void ReceiveSnapshot(RespLink link, Spool snapshot)
    {
        string head = link.ReadTextLine();
        if (head is ['$', 'E', 'O', 'F', ':', .. { Length: EndMarkBytes } end])
        {
            byte[] mark = Encoding.Latin1.GetBytes(end);
            for (bool hasEnded = false; !hasEnded;) snapshot.Write(link.ReadRawUntil(mark, out hasEnded));
        }
        else if (head is ['$', .. var digits] && long.TryParse(digits, CultureInfo.InvariantCulture, out long length))
        {
            while (snapshot.Length < length) snapshot.Write(link.ReadRaw(length - snapshot.Length));
        }
        else
        {
            throw new IOException($"the source sent no snapshot: {head}");
        }

        snapshot.Complete();
    }

    private string[] AskForChanges(RespLink link, SourcePosition? resume)
    {
        RefuseIfForbidden(link.Ask("REPLCONF", "capa", "eof", "capa", "psync2").Error);
        link.Ask("REPLCONF", "version", "9.0.0"); // Valkey sends the expiry of fields only then; Redis refuses it
        link.Write("PSYNC", resume?.Id ?? "?", resume is null ? -1 : resume.Offset + 1);
        link.Flush();
        string reply = link.ReadTextLine();
        RefuseIfForbidden(reply is ['-', .. var error] ? error : null);
        return reply.Split(' ');
    }

    private void RefuseIfForbidden(string? error)
    {
        if (error is null) return;
        if (RespErrors.IsTransient(error) || RespErrors.CodeOf(error) == "NOMASTERLINK") throw new IOException(error);
        throw new TransferException(
            $"{endpoint.Name} refuses replication: {error.TrimEnd('.', ' ')}. Allow the user to run PSYNC and REPLCONF. "
            + "Or run gache import --abort, and use --mirror without --follow");
    }
}
