using System.IO.Pipelines;
using Gache.Node.Clients;
using Gache.Redis.Tracking;

namespace Gache.Redis;

/// <summary>The connection of a session to its client: a socket in the server, or a client of the simulation.</summary>
internal interface IClientConnection
{
    /// <summary>The bytes of the command that is arriving, and the free bytes of its buffer.</summary>
    (int Used, int Free) Arriving { get; }

    /// <summary>The number of the socket in this process, as <c>ss</c> and <c>lsof</c> show it; 0 without a socket.</summary>
    long Descriptor => 0;

    /// <summary>True while the next command waits for the memory to arrive or to run. Any thread may read it.</summary>
    bool WaitsForMemory { get; }

    /// <summary>True while replies wait for the client to read earlier ones. Any thread may read it.</summary>
    bool WaitsForClient { get; }

    /// <summary>How often the connection has waited for the client to read replies.</summary>
    int Waits { get; }

    /// <summary>True if no reply can reach the client any more. The commands that have arrived still run.</summary>
    bool IsGone { get; }

    /// <summary>True if the client has gone or has closed its sending side, even if its last commands are still unread.</summary>
    bool HasLeft { get; }

    /// <summary>True once a flush has found that the client is gone.</summary>
    bool DropsReplies { get; }

    /// <summary>Cancelled when the client has stopped sending.</summary>
    CancellationToken RequestAborted { get; }

    /// <summary>Cancelled when the node stops, or sends its clients away.</summary>
    CancellationToken Stopping { get; }

    /// <summary>Returns true while the client's machine does not answer.</summary>
    bool IsAway();

    /// <summary>Lets the connection call <see cref="ClientTracking.SendAsync()"/> when no command runs. Any thread may call it.</summary>
    void Wake();

    /// <summary>Disconnects the client. No further command of it begins. Any thread may call it.</summary>
    void Abort();

    /// <summary>Does <see cref="Abort"/> for a slow client, and logs the reason.</summary>
    void CutOff(SlowReason reason);

    /// <summary>Closes the connection as soon as the commands that have begun are answered. Any thread may call it.</summary>
    void Close();

    /// <summary>Closes the connection if it has waited for its client's next bytes since that time. Any thread may call it.</summary>
    void CloseIfIdleSince(long milliseconds);

    /// <summary>Sends the written replies, and waits while the client reads slowly.</summary>
    ValueTask FlushAsync();

    /// <summary>Begins to send the written replies. A timer may call it.</summary>
    ValueTask<FlushResult> BeginFlushAsync();

    /// <summary>Waits until the client has read what was sent, or is disconnected.</summary>
    ValueTask EndFlushAsync(ValueTask<FlushResult> flush);

    /// <summary>Waits for a blocking command, and goes on receiving. Unread commands would hide that the client has gone.</summary>
    Task ReceiveUntilAsync(Task blocked);

    /// <summary>Polls the deadline, and disconnects a client that has quit and reads nothing. Returns true if something waits.</summary>
    bool Poll(long lateIfStartedBy, long stalledIfWaitingSince);
}
