namespace Gache.Bench.Bare.Limit;

/// <summary>The processes that hold copies. One answer is enough: the leader and one of two followers are a majority.</summary>
/// <param name="answered">Called with the number of each answer, on the thread that received it.</param>
internal sealed class Followers(Action<long> answered)
{
    private const int BufferBytes = 4096;

    private readonly Lock sending = new();
    private readonly List<Stream> streams = [];

    /// <summary>Whether this server has no followers.</summary>
    public bool IsEmpty => streams.Count == 0;

    /// <summary>Adds a follower, and begins to receive its answers.</summary>
    public void Add(Stream stream)
    {
        streams.Add(stream);
        new Thread(() => Frame.ReceiveAll(stream, BufferBytes, Take)) { IsBackground = true }.Start();
    }

    /// <summary>Sends a frame to all.</summary>
    public void Send(ReadOnlySpan<byte> frame)
    {
        lock (sending)
        {
            foreach (Stream stream in streams) stream.Write(frame);
        }
    }

    private int Take(ReadOnlySpan<byte> received)
    {
        answered(Frame.ReadHead(received).Number);
        return Frame.HeadBytes;
    }
}
