using System.Text;
using Gache.Search.Text;

namespace Gache.Search;

/// <summary>Reads the arguments of a command in order. Keywords have any letter case.</summary>
internal sealed class ArgumentReader(IReadOnlyList<byte[]> args, int position = 0)
{
    public int Position { get; private set; } = position;

    public bool HasMore => Position < args.Count;

    public static string KeywordOf(ReadOnlySpan<byte> argument) => RefusedException.Show(argument).ToUpperInvariant();

    public static string WrongCount(string command) => $"ERR wrong number of arguments for '{command}' command";

    public bool Sees(string keyword, int ahead = 0) =>
        Position + ahead < args.Count && Ascii.EqualsIgnoreCase(args[Position + ahead], keyword);

    public bool Take(string keyword)
    {
        if (!Sees(keyword)) return false;
        Position++;
        return true;
    }

    public byte[] Next(string option) => HasMore ? args[Position++] : throw Missing(option);

    public string Keyword(string option) => KeywordOf(Next(option));

    public long Count(string option) => Numbers.TryParseCount(Next(option), out long count) ? count : throw Malformed(option);

    public double Number(string option) => Numbers.TryParse(Next(option), out double number) ? number : throw Malformed(option);

    /// <summary>Reads a count, and then that many arguments.</summary>
    public byte[][] List(string option)
    {
        long count = Count(option);
        if (count > args.Count - Position) throw Missing(option);
        byte[][] list = new byte[count][];
        for (int i = 0; i < list.Length; i++) list[i] = args[Position++];
        return list;
    }

    /// <summary>Reads the value of LANGUAGE, which must be English.</summary>
    public void Language()
    {
        if (Take("ENGLISH")) return;
        throw RefusedException.Unsupported($"LANGUAGE {RefusedException.Show(Next("LANGUAGE"))}: it has English stems only");
    }

    /// <summary>Refuses the argument that was just read.</summary>
    public RefusedException Unknown() => new($"Unknown argument `{RefusedException.Show(args[Position - 1])}`");

    private static RefusedException Missing(string option) => new($"Bad arguments for {option}: Expected an argument, but none provided");

    private static RefusedException Malformed(string option) =>
        new($"Bad arguments for {option}: Could not convert argument to expected type");
}
