using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Json;

namespace Gache.Server.Http.Access;

/// <summary>The body of a request that adds or changes an application. An option that it leaves out stays as it is.</summary>
internal sealed record ApplicationRequest
{
    /// <summary>The mistake in the body; null if it has none.</summary>
    public string? Wrong { get; private init; }

    private bool Rotates { get; init; }

    private bool RevokesOld { get; init; }

    /// <summary>Reads a body, which may be empty.</summary>
    /// <param name="body">The body.</param>
    /// <param name="takesPasswords">True if it may change the passwords.</param>
    public static ApplicationRequest Read(ReadOnlyMemory<byte> body, bool takesPasswords) => body.Span.ContainsAnyExcept(" \t\r\n"u8)
        ? JsonText.Read(
            body, otherwise: new ApplicationRequest { Wrong = "the body must be empty, or a JSON object" },
            root => root.EnumerateObject().Aggregate(new ApplicationRequest(), (all, field) => all.With(field, takesPasswords)))
        : new();

    /// <summary>Returns an application with the options of this request.</summary>
    public static Application Configure(Application present) => present;

    /// <summary>Returns an application with the options and the passwords that this request asks for.</summary>
    public ChangedApplication Change(Application present, string password)
    {
        Application next = Configure(RevokesOld ? present with { PasswordHashes = [.. present.PasswordHashes.TakeLast(1)] } : present);
        return Rotates ? ApplicationChanges.Rotate(next, password) : new(next, null);
    }

    private ApplicationRequest With(JsonProperty field, bool takesPasswords) => (field.Name, field.Value.ValueKind) switch
    {
        ("rotate", JsonValueKind.True or JsonValueKind.False) when takesPasswords => this with { Rotates = field.Value.GetBoolean() },
        ("revokeOld", JsonValueKind.True or JsonValueKind.False) when takesPasswords => this with { RevokesOld = field.Value.GetBoolean() },
        _ => this with { Wrong = $"the field '{field.Name}' is unknown here, or has the wrong type" },
    };
}
