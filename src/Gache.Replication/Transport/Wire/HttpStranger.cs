using System.Text;

namespace Gache.Replication.Transport.Wire;

/// <summary>Answers an HTTP client that took a port between nodes for the API.</summary>
internal static class HttpStranger
{
    /// <summary>The text for the log.</summary>
    public const string Fault = "the other end speaks HTTP. Clients must use the API port (-p)";

    private static readonly string[] Methods = ["GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC"];

    /// <summary>Returns true if the first four bytes of a connection begin an HTTP request.</summary>
    public static bool Is(ReadOnlySpan<byte> first)
    {
        foreach (string method in Methods) if (Ascii.Equals(first[..Math.Min(first.Length, method.Length)], method)) return true;
        return false;
    }

    /// <summary>Returns the HTTP answer that names the right port.</summary>
    /// <param name="port">The name of the port that was dialled.</param>
    public static byte[] Answer(string port)
    {
        string words = $"this is gache's {port}, which only nodes use. Clients must use the API port (-p, 8000 by default)\n";
        return Encoding.ASCII.GetBytes("HTTP/1.1 421 Misdirected Request\r\nContent-Type: text/plain; charset=utf-8\r\n"
            + $"Content-Length: {words.Length}\r\nConnection: close\r\n\r\n{words}");
    }
}
