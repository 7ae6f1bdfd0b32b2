using System.Diagnostics;
using Gache.Compare.Network.Hosts;

namespace Gache.Compare.Neighbours;

/// <summary>A connection of an application that asks little: one command every 5 ms.</summary>
internal sealed class Bystander : IDisposable
{
    private const string LockMilliseconds = "3000";
    private const string Owner = "bystander";
    private const int SessionBytes = 200;

    private const string Renewal = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end "
        + $"return redis.call('PEXPIRE', KEYS[1], {LockMilliseconds})";

    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(5);

    private readonly BlockingClient client;
    private readonly byte[] store;
    private readonly byte[] command;
    private readonly long expected;
    private readonly List<double> milliseconds = new(capacity: 10_000);
    private int losses;

    private Bystander(string address, string[] store, string[] command, long expected)
    {
        client = new BlockingClient(address);
        (this.store, this.command, this.expected) = (BlockingClient.Encode(store), BlockingClient.Encode(command), expected);
        Store();
    }

    /// <summary>The 99th percentile of all beats, in milliseconds.</summary>
    public double P99 => milliseconds.Order().ElementAt((int)(milliseconds.Count * 0.99));

    /// <summary>The number of error replies, plus the times that its key was gone.</summary>
    public long Errors => client.Errors + losses;

    /// <summary>The text of an error, or null.</summary>
    public string? FirstError => client.FirstError ?? (losses > 0 ? "a lock or a session was lost" : null);

    /// <summary>Takes a lock, which it then renews.</summary>
    public static Bystander WithLock(string address) => new(
        address, ["SET", $"lock:{address}", Owner, "PX", LockMilliseconds], ["EVAL", Renewal, "1", $"lock:{address}", Owner], expected: 1);

    /// <summary>Stores a session, which it then reads.</summary>
    public static Bystander WithSession(string address) =>
        new(address, ["SET", "session:1", new string('s', SessionBytes)], ["GET", "session:1"], expected: SessionBytes);

    /// <summary>Sends its command at each beat until the end. Returns the number of beats.</summary>
    public int Run(CancellationToken end)
    {
        var clock = Stopwatch.StartNew();
        do
        {
            TimeSpan sentAt = clock.Elapsed;
            client.Send(command);
            long? reply = client.ReadReply();

            // A slow reply hides the beats that were due meanwhile. Each counts with the time that it would have waited.
            for (TimeSpan wait = clock.Elapsed - sentAt; wait > TimeSpan.Zero; wait -= Beat) milliseconds.Add(wait.TotalMilliseconds);
            if (reply is not null && reply != expected)
            {
                losses++;
                Store();
            }

            TimeSpan rest = sentAt + Beat - clock.Elapsed;
            if (rest > TimeSpan.Zero) _ = Libc.Poll([], 0, new Libc.PollTimeout(0, (long)rest.TotalNanoseconds), signals: 0);
        }
        while (!end.IsCancellationRequested);

        return milliseconds.Count;
    }

    public void Dispose() => client.Dispose();

    private void Store()
    {
        client.Send(store);
        client.ReadReply();
    }
}
