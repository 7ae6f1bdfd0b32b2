using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Redis.Metrics;

/// <summary>An entry of a node's slow log.</summary>
/// <param name="Id">Rises with each entry.</param>
/// <param name="UnixSeconds">When the command ended.</param>
/// <param name="Microseconds">How long it ran.</param>
/// <param name="Words">Its name and first arguments. Only a client that may read all keys may see more than the name (P13).</param>
/// <param name="WordCount">The number of all its arguments, with the name.</param>
/// <param name="Address">The address of the client.</param>
/// <param name="ClientName">The name of the client's connection.</param>
internal sealed record SlowCommand(
    long Id, long UnixSeconds, long Microseconds, byte[][] Words, int WordCount, string Address, string ClientName)
{
    /// <summary>The API address of the node that has replied with this entry.</summary>
    public string Node { get; private init; } = "";

    /// <summary>The scope of the client. Only the entry's own node knows it.</summary>
    public Scope Scope { get; init; }

    /// <summary>Reads the entries of a reply, up to the first that is malformed.</summary>
    public static List<SlowCommand> ReadAll(NodeReply reply)
    {
        var all = new List<SlowCommand>();
        for (var reader = new ByteReader(reply.Body.Span); reader.Remaining > 0;)
        {
            byte[][] words = new byte[reader.ReadByte()][];
            for (int i = 0; i < words.Length; i++) words[i] = reader.ReadBlob().ToArray();
            (long id, long seconds, long took) = ((long)reader.ReadUInt64(), (long)reader.ReadUInt64(), (long)reader.ReadUInt64());
            var entry = new SlowCommand(id, seconds, took, words, (int)reader.ReadUInt32(), reader.ReadText(), reader.ReadText())
            {
                Node = reply.Node,
            };
            if (!reader.IsValid || words.Length == 0) break;
            all.Add(entry);
        }

        return all;
    }

    /// <summary>Encodes the entry for another node.</summary>
    public void WriteTo(ByteWriter writer)
    {
        writer.WriteByte((byte)Words.Length);
        foreach (byte[] word in Words) writer.WriteBlob(word);
        writer.WriteUInt64((ulong)Id);
        writer.WriteUInt64((ulong)UnixSeconds);
        writer.WriteUInt64((ulong)Microseconds);
        writer.WriteUInt32((uint)WordCount);
        writer.WriteText(Address);
        writer.WriteText(ClientName);
    }
}
