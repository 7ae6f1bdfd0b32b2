namespace Gache.Raft.Replication;

/// <summary>The messages to a follower that are not answered yet. Their number and their bytes are limited.</summary>
internal sealed class InflightWindow(int maxMessages, long maxBytes)
{
    private readonly Queue<(ulong LastIndex, long Bytes)> sent = new();
    private long bytes;

    public bool IsFull => sent.Count >= maxMessages || bytes >= maxBytes;

    public bool IsHalfFull => 2 * sent.Count >= maxMessages || 2 * bytes >= maxBytes;

    public int Count => sent.Count;

    public void Add(ulong lastIndex, long messageBytes)
    {
        sent.Enqueue((lastIndex, messageBytes));
        bytes += messageBytes;
    }

    public void FreeTo(ulong index)
    {
        while (sent.TryPeek(out (ulong LastIndex, long Bytes) first) && first.LastIndex <= index)
        {
            sent.Dequeue();
            bytes -= first.Bytes;
        }
    }

    public void Clear()
    {
        sent.Clear();
        bytes = 0;
    }
}
