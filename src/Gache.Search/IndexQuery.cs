using System.Text;
using Gache.Search.Parsing;
using Gache.Search.Results;
using Gache.Search.Schema;

namespace Gache.Search;

/// <summary>
/// An FT.SEARCH, AGGREGATE, TAGVALS or INFO. Each shard runs it to a part, and any node that parsed the same arguments merges the parts.
/// It is immutable.
/// </summary>
public abstract class IndexQuery
{
    /// <summary>The option by which the client's node gives all shards the same seed for RANDOM_SAMPLE.</summary>
    public const string SeedOption = "_SEED";

    // The first byte of a part. Parts travel between nodes, so a new layout needs a new number.
    private const byte ErrorPart = 0;
    private const byte ResultPart = 1;

    private protected IndexQuery(IndexDefinition index) => Index = index;

    /// <summary>Gets the definition of the index.</summary>
    public IndexDefinition Index { get; }

    /// <summary>Gets whether <see cref="WriteReply"/> may take long even for small parts.</summary>
    public virtual bool IsCostlyToMerge => false;

    /// <summary>Parses a command, whose name is the first argument. Returns null and the text of the error if it is refused.</summary>
    public static IndexQuery? Parse(IReadOnlyList<byte[]> args, Catalog catalog, out string? error)
    {
        try
        {
            error = null;
            string command = ArgumentReader.KeywordOf(args[0]);
            return (command, args.Count) switch
            {
                ("FT.SEARCH", >= 3) => new RowQuery(Searched(), new SearchParser(Searched(), args).Parse()),
                ("FT.AGGREGATE", >= 3) => new RowQuery(Searched(), new AggregateParser(Searched(), args).Parse()),
                ("FT.TAGVALS", 3) => new TagValuesQuery(Described(), TagField(Described(), args[2])),
                ("FT.INFO", 2) => new InfoQuery(Described()),
                ("FT.SEARCH" or "FT.AGGREGATE" or "FT.TAGVALS" or "FT.INFO", _) =>
                    throw new RefusedException(ArgumentReader.WrongCount(command)),
                _ => throw new RefusedException(Catalog.RefusalOf(args[0])),
            };
        }
        catch (RefusedException refused)
        {
            error = refused.Message;
            return null;
        }

        // Libraries compare these two texts.
        IndexDefinition Searched() =>
            catalog.Find(args[1]) ?? throw new RefusedException($"No such index {RefusedException.Show(args[1])}");

        IndexDefinition Described() => catalog.Find(args[1]) ?? throw new RefusedException("Unknown index name");
    }

    /// <summary>Prepares the computation of distances. It is quick. Returns null if they take less than about 0.3 ms.</summary>
    public virtual VectorScan? PrepareScan(SearchIndex index) => null;

    /// <summary>Returns the encoded result or error of one shard, of at most 64 MiB. It only reads the index.</summary>
    /// <param name="index">The index, which must be up to date with the documents.</param>
    /// <param name="documents">The documents of the shard.</param>
    /// <param name="scan">The result of <see cref="PrepareScan"/> of this object, if any.</param>
    /// <param name="isOnlyPart">Whether no other part will be merged with this one. The part then has only the requested page.</param>
    public byte[] RunPart(SearchIndex index, IDocuments documents, VectorScan? scan, bool isOnlyPart)
    {
        var part = new PartWriter();
        try
        {
            if (!Index.IsSameAs(index.Definition)) throw new RefusedException("TRYAGAIN the index was changed during the search");
            part.Byte(ResultPart);
            Run(index, documents, scan, isOnlyPart, part);
            return part.ToArray();
        }
        catch (RefusedException refused)
        {
            return [ErrorPart, .. Encoding.UTF8.GetBytes(refused.Message)];
        }
    }

    /// <summary>Merges the parts of shards that have no key in common, and writes one reply. The error of any part is the reply.</summary>
    public void WriteReply(IReadOnlyList<ReadOnlyMemory<byte>> parts, IReplyWriter writer)
    {
        try
        {
            var readers = new PartReader[parts.Count];
            for (int i = 0; i < readers.Length; i++)
            {
                readers[i] = new PartReader(parts[i]);
                byte kind = readers[i].Byte();
                if (kind == ErrorPart) throw new RefusedException(RefusedException.Show(parts[i].Span[1..]));
                if (kind != ResultPart) throw new RefusedException("ERR another shard answered in a newer format: upgrade this node");
            }

            Merge(readers, writer);
        }
        catch (RefusedException refused)
        {
            writer.Error(refused.Message);
        }
    }

    private protected abstract void Run(SearchIndex index, IDocuments documents, VectorScan? scan, bool isOnlyPart, PartWriter part);

    /// <summary>Writes the reply. It may refuse only before it has written anything.</summary>
    private protected abstract void Merge(PartReader[] parts, IReplyWriter writer);

    private static Field TagField(IndexDefinition index, byte[] name) => index.FieldNamed(name) switch
    {
        null => throw new RefusedException("No such field"),
        { Type: FieldType.Tag } field => field,
        _ => throw new RefusedException("Not a tag field"),
    };
}
