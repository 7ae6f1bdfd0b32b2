using System.Net;
using System.Text;
using Gache.Primitives;

namespace Gache.Node.Top;

/// <summary>Names a client. All connections with the same label are one row.</summary>
/// <remarks>A connection keeps its label, so that a request only compares references.</remarks>
/// <param name="protocol"><c>redis</c> or <c>http</c>.</param>
/// <param name="remote">The client's address. Its port does not count.</param>
internal sealed class ClientLabel(string protocol, EndPoint? remote)
{
    private const int MaxCharacters = 64;

    private volatile Encoded? last;

    /// <summary>The last label; before the first request it has only protocol and host.</summary>
    public byte[] Last => last?.Bytes ?? With("", "", "");

    /// <summary>Returns protocol, host, user, name and library.</summary>
    public static string[] Parse(byte[] label) => Encoding.UTF8.GetString(label).Split('\n');

    /// <summary>Returns the label for the connection's present user, name and library.</summary>
    public byte[] With(string user, string name, string library)
    {
        if (last is { } known && known.User == user && known.Name == name && known.Library == library) return known.Bytes;
        IPAddress? host = (remote as IPEndPoint)?.Address.Unmapped();
        byte[] bytes = Encoding.UTF8.GetBytes($"{protocol}\n{host}\n{Cut(user)}\n{Cut(name)}\n{Cut(library)}");
        last = new Encoded(user, name, Cut(library), bytes);
        return bytes;
    }

    private static string Cut(string text) => text[..Math.Min(text.Length, MaxCharacters)].Replace('\n', ' ');

    private sealed record Encoded(string User, string Name, string Library, byte[] Bytes);
}
