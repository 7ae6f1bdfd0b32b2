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

    private readonly HashSet<byte[]>.AlternateLookup<ReadOnlySpan<byte>> lookup;
    private readonly int maxLength;

    public StopWords(IEnumerable<byte[]> words)
    {
        HashSet<byte[]> set = words.Select(word => Characters.ToLower(word)).ToHashSet(BytesComparer.Instance);
        lookup = set.GetAlternateLookup<ReadOnlySpan<byte>>();
        maxLength = set.Select(word => word.Length).DefaultIfEmpty().Max();
        Words = [.. set.Order(BytesComparer.Instance)];
    }

    public byte[][] Words { get; }

    public bool Contains(ReadOnlySpan<byte> lowerCaseWord) => lowerCaseWord.Length <= maxLength && lookup.Contains(lowerCaseWord);
}
