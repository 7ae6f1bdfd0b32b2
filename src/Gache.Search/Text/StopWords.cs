using System.Text;
using Gache.Search.Collections;

namespace Gache.Search.Text;

/// <summary>The words that an index and its queries leave out.</summary>
internal sealed class StopWords
{
    private const string EnglishWords =
        "a an and are as at be but by for if in into is it no not of on or such that the their then there these they this to was will with";

    public static readonly StopWords English = new(EnglishWords.Split(' ').Select(Encoding.ASCII.GetBytes));
    public static readonly StopWords None = new([]);

    private readonly NameTable table = new();

    public StopWords(IEnumerable<byte[]> words)
    {
        Words = [.. words.Select(word => Characters.ToLower(word)).Distinct(BytesComparer.Instance).Order(BytesComparer.Instance)];
        foreach (byte[] word in Words) table.Add(word);
    }

    public byte[][] Words { get; }

    public bool Contains(ReadOnlySpan<byte> lowerCaseWord) => table.Find(lowerCaseWord) >= 0;

    public bool Contains(ReadOnlySpan<byte> lowerCaseWord, ulong hash) => table.Find(lowerCaseWord, hash) >= 0;
}
