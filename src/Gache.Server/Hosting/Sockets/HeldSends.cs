namespace Gache.Server.Hosting.Sockets;

/// <summary>Small answers that a thread sends several in a row, while it serves many connections.</summary>
/// <remarks>A send pushes the server's code out of the processor's caches. So it is cheaper to make some answers first.</remarks>
internal sealed class HeldSends
{
    /// <summary>With more, clients would have nothing to do while their answers are made.</summary>
    private const int Most = 16;

    [ThreadStatic]
    private static HeldSends? ofThread;

    private readonly List<SocketOutput> outputs = new(Most);
    private int depth;

    /// <summary>Lets this thread hold sends until <see cref="End"/>. It must not block meanwhile. The calls may be nested.</summary>
    public static void Begin() => (ofThread ??= new HeldSends()).depth++;

    /// <summary>Sends the answers that this thread holds, unless an outer <see cref="Begin"/> still lasts.</summary>
    public static void End()
    {
        HeldSends held = ofThread!;
        if (--held.depth == 0) held.SendAll();
    }

    /// <summary>Promises a call of <see cref="SocketOutput.SendFlushed"/>. Returns false if this thread holds no sends.</summary>
    public static bool TryAdd(SocketOutput output)
    {
        if (ofThread is not { depth: > 0 } held) return false;
        held.outputs.Add(output);
        if (held.outputs.Count == Most) held.SendAll();
        return true;
    }

    private void SendAll()
    {
        foreach (SocketOutput output in outputs) output.SendFlushed();
        outputs.Clear();
    }
}
