using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Gache.Bench.Bare.Limit;

/// <summary>The leader's side of a limit server: the store, the shared syncs and the shared rounds.</summary>
internal sealed class LimitShard : IDisposable
{
    private readonly SharedRounds? rounds;

    /// <summary>Connects to the followers, and starts the threads.</summary>
    /// <param name="file">The file of the log.</param>
    /// <param name="ports">The followers' ports with commas, or - for none.</param>
    /// <param name="certificate">The certificate of the followers; null for clear text.</param>
    public LimitShard(string file, string ports, X509Certificate2? certificate)
    {
        var forWrites = new Followers(batch => Writes!.Synced(batch));
        Writes = new SharedWrites(new LogFile(file), forWrites, State);
        new Thread(Writes.Run) { IsBackground = true }.Start();
        if (ports == "-") return;

        // Rounds have connections of their own, as in gache, so that none waits behind a sync.
        var forRounds = new Followers(round => rounds!.Answered(round));
        rounds = new SharedRounds(forRounds);
        foreach (int port in ports.Split(',').Select(static port => int.Parse(port, CultureInfo.InvariantCulture)))
        {
            var address = new IPEndPoint(IPAddress.Loopback, port);
            forWrites.Add(PeerStream.Dial(address, certificate));
            forRounds.Add(PeerStream.Dial(address, certificate));
        }

        new Thread(rounds.Run) { IsBackground = true }.Start();
    }

    /// <summary>The store.</summary>
    public SharedState State { get; } = new();

    /// <summary>Takes the writes.</summary>
    public SharedWrites Writes { get; }

    /// <summary>Completes when a read that has just arrived may be answered.</summary>
    public ValueTask<ulong> ConfirmAsync() => rounds is null ? default : rounds.ConfirmAsync();

    /// <inheritdoc/>
    public void Dispose() => State.Dispose();
}
