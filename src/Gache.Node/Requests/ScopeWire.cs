using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Requests;

/// <summary>Builds and checks the body of a <see cref="NodeQuestion"/> that begins with a scope that owns keys.</summary>
internal static class ScopeWire
{
    /// <summary>The encoded size.</summary>
    public const int Bytes = sizeof(int);

    /// <summary>Returns the body of a question.</summary>
    public static ReadOnlyMemory<byte> Encode(Scope scope, ReadOnlySpan<byte> rest = default)
    {
        var body = new ByteWriter(Bytes + rest.Length);
        scope.WriteTo(body);
        body.WriteBytes(rest);
        return body.WrittenMemory;
    }

    /// <summary>Returns the scope of a question; null if its body is malformed.</summary>
    public static Scope? Read(ReadOnlyMemory<byte> body)
    {
        var reader = new ByteReader(body.Span);
        var scope = Scope.Read(ref reader);
        bool isOwner = scope == Scope.Ordinary || scope is { IsApplication: true, Application: <= Databases.MaxApplication };
        return reader.IsValid && isOwner ? scope : null;
    }
}
