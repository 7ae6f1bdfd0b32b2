using Gache.Log;
using Gache.Primitives;
using Gache.Raft.Log;

namespace Gache.Replication.Apply;

/// <summary>Reads committed entries from the disk that are not in memory: after a start, or if this replica is far behind in applying its own log.</summary>
/// <remarks>While the entries of one piece are applied, another thread reads and checks the next piece. So two processors work on a long backlog.</remarks>
internal sealed class Backlog(WriteAheadLog log)
{
    private const int PieceBytes = 256 << 10; // the entries of a larger piece live long enough to cost the garbage collector much
    private const ulong LeastToReadAhead = 16_384; // fewer entries are applied in a few milliseconds

    private List<Entry> piece = [];
    private Task<List<Entry>>? next; // the piece after this one

    /// <summary>Returns an entry.</summary>
    /// <param name="index">Its index. Ask for the entries in order.</param>
    /// <param name="limit">The index of the last committed entry.</param>
    public Entry Take(ulong index, ulong limit)
    {
        if (piece.Count == 0 || piece[0].Index > index || piece[^1].Index < index) piece = NextPiece(index, limit);
        return piece[(int)(index - piece[0].Index)];
    }

    /// <summary>Frees the piece in memory if all its entries are applied.</summary>
    public void Applied(ulong index)
    {
        if (piece.Count > 0 && piece[^1].Index <= index) piece = [];
    }

    /// <summary>Returns an entry if it is in memory already.</summary>
    public bool TryPeek(ulong index, out Entry entry)
    {
        bool isThere = piece.Count > 0 && piece[0].Index <= index && index <= piece[^1].Index;
        entry = isThere ? piece[(int)(index - piece[0].Index)] : default;
        return isThere;
    }

    private List<Entry> NextPiece(ulong index, ulong limit)
    {
        List<Entry> read = next?.GetAwaiter().GetResult() ?? [];
        next = null;
        if (read.Count == 0 || read[0].Index != index) read = Read(index, limit);
        Invariant.Holds(read.Count > 0 && read[0].Index == index, $"entry {index} is committed, and the log does not have it");
        ulong following = read[^1].Index + 1;
        if (following + LeastToReadAhead <= limit) next = Task.Run(() => Read(following, limit));
        return read;
    }

    private List<Entry> Read(ulong index, ulong limit)
    {
        var read = new List<Entry>();
        log.TryRead(index, limit, PieceBytes, read);
        return read;
    }
}
