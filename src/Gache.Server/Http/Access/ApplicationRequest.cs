using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Server.Http.Access;

/// <summary>The body of a request that adds or changes an application. An option that it leaves out stays as it is.</summary>
internal sealed record ApplicationRequest
{
    private const long LeastQuotaBytes = 1 << 20;

    /// <summary>The mistake in the body; null if it has none.</summary>
    public string? Wrong { get; private init; }

    /// <summary>True to spread the keys of a new application over the slots, false for one slot, and null for the default.</summary>
    public bool? Spreads { get; private init; }

    /// <summary>The passwords that the operator has chosen, the older one first; empty if there are none.</summary>
    public string[] Passwords => [.. new[] { OldPassword, Password }.OfType<string>().Distinct()];

    private string? Password { get; init; }

    private string? OldPassword { get; init; }

    private bool? IsSuspended { get; init; }

    private string[]? Forbidden { get; init; }

    private long? MaxBytes { get; init; }

    private string? Evict { get; init; }

    private int? MaxConnections { get; init; }

    private bool Rotates { get; init; }

    private bool RevokesOld { get; init; }

    private bool RevokesNew { get; init; }

    /// <summary>Reads a body, which may be empty.</summary>
    /// <param name="body">The body.</param>
    /// <param name="takesPasswords">True if it may rotate and revoke passwords.</param>
    public static ApplicationRequest Read(ReadOnlyMemory<byte> body, bool takesPasswords) => body.Span.ContainsAnyExcept(" \t\r\n"u8)
        ? JsonText.Read(
            body, otherwise: new ApplicationRequest { Wrong = "the body must be empty, or a JSON object" },
            root => root.EnumerateObject().Aggregate(new ApplicationRequest(), (all, field) => all.With(field, takesPasswords)).Checked())
        : new();

    /// <summary>Returns an application with the options of this request.</summary>
    public Application Configure(Application present)
    {
        ApplicationOptions options = present.Options with { MaxBytes = MaxBytes ?? present.Options.MaxBytes };
        if (Evict is not null) options = options with { Evict = CacheKeys.ParseTyped(Evict, out _) };
        return present with
        {
            Options = options,
            MaxConnections = MaxConnections ?? present.MaxConnections,
            IsSuspended = IsSuspended ?? present.IsSuspended,
            Forbidden = Forbidden ?? present.Forbidden,
            PasswordHashes = Password is null || Rotates
                ? present.PasswordHashes
                : [.. Passwords.Select(static one => AccessRules.HashOf(one))],
        };
    }

    /// <summary>Returns an application with the options and the passwords that this request asks for.</summary>
    public ChangedApplication Change(Application present, string password)
    {
        IReadOnlyList<string> all = present.PasswordHashes;
        IEnumerable<string> kept = RevokesOld ? all.TakeLast(1) : RevokesNew ? all.Take(1) : all;
        Application next = Configure(present with { PasswordHashes = [.. kept] });
        bool isRepeat = Password is not null && next.PasswordHashes.Contains(AccessRules.HashOf(Password));
        return Rotates && !isRepeat ? ApplicationChanges.Rotate(next, Password ?? password) : new(next, null);
    }

    private ApplicationRequest Checked() => this with
    {
        Wrong = Wrong
            ?? (RevokesOld && RevokesNew ? "revoke the older or the newer password, not both"
                : OldPassword is not null && (Password is null || Rotates) ? "an old password needs a new one, and no rotation"
                : Password is not null && !Rotates && (RevokesOld || RevokesNew)
                    ? "the given password replaces all others, so there is none to revoke"
                : Passwords.Select(ApplicationLogins.FaultOfPassword).FirstOrDefault(static fault => fault is not null)),
    };

    private ApplicationRequest With(JsonProperty field, bool takesPasswords) => (field.Name, field.Value.ValueKind) switch
    {
        ("memoryBytes", JsonValueKind.Number) => field.Value.TryGetInt64(out long bytes) && bytes is 0 or >= LeastQuotaBytes
            ? this with { MaxBytes = bytes }
            : this with { Wrong = $"a memory quota must be at least {ByteSize.Format(LeastQuotaBytes)}, or 0 for none" },
        ("connections", JsonValueKind.Number) => field.Value.TryGetInt32(out int most) && most >= 0
            ? this with { MaxConnections = most }
            : this with { Wrong = "the limit of connections must be a whole number, or 0 for half of each node's" },
        ("evict", JsonValueKind.String) => WithEvict(field.Value.GetString()!),
        ("password", JsonValueKind.String) => this with { Password = field.Value.GetString() },
        ("oldPassword", JsonValueKind.String) => this with { OldPassword = field.Value.GetString() },
        ("suspended", JsonValueKind.True or JsonValueKind.False) => this with { IsSuspended = field.Value.GetBoolean() },
        ("forbid", JsonValueKind.Array) when field.Value.EnumerateArray().All(static one => one.ValueKind == JsonValueKind.String) =>
            WithForbidden(field.Value.EnumerateArray().Select(static one => one.GetString()!)),
        ("spread", JsonValueKind.True or JsonValueKind.False) when !takesPasswords => this with { Spreads = field.Value.GetBoolean() },
        ("rotate", JsonValueKind.True or JsonValueKind.False) when takesPasswords => this with { Rotates = field.Value.GetBoolean() },
        ("revokeOld", JsonValueKind.True or JsonValueKind.False) when takesPasswords => this with { RevokesOld = field.Value.GetBoolean() },
        ("revokeNew", JsonValueKind.True or JsonValueKind.False) when takesPasswords => this with { RevokesNew = field.Value.GetBoolean() },
        _ => this with { Wrong = $"the field '{field.Name}' is unknown here, or has the wrong type" },
    };

    private ApplicationRequest WithForbidden(IEnumerable<string> typed) =>
        this with { Wrong = ApplicationLogins.ReadForbidden(typed, out string[] names) ?? Wrong, Forbidden = names };

    private ApplicationRequest WithEvict(string list)
    {
        list = CacheKeys.ListOfPolicy(TypedText.Clean(list).ToLowerInvariant().Replace('_', '-')) ?? list;
        CacheKeys.ParseTyped(list, out string? error);
        return this with { Evict = list, Wrong = error is null ? Wrong : $"the keys to evict are not valid: {error}" };
    }
}
