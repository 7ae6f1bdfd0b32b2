using System.Globalization;
using System.Text.Json;
using Gache.Primitives.Keys;
using Gache.Store;
using Gache.Store.Settings;

namespace Gache.Node.Access;

/// <summary>A login with databases and channels of its own, as the <see cref="AccessDocument"/> has it. It is immutable.</summary>
/// <param name="Options">The part that the shards need.</param>
internal sealed record Application(ApplicationOptions Options)
{
    /// <summary>Describes valid names, for messages.</summary>
    public const string NameForm =
        "an application's name has 1 to 64 letters, digits, '-', '_' or '.', begins with a letter, and is not 'default' or 'anyone'";

    /// <summary>The most applications of a cluster.</summary>
    public const int MaxCount = 1_000;

    private const int MaxNameLength = 64;
    private const string EntryPrefix = "application ";

    /// <summary>The rights of an application without forbidden commands. They count only within its own databases and channels.</summary>
    public static AccessUser Rights { get; } = new() { Read = [[]], Write = [[]] };

    /// <summary>The id. No later application gets it again, so none finds the keys of an earlier one.</summary>
    public int Id => Options.Id;

    /// <summary>The name.</summary>
    public string Name => Options.Name;

    /// <summary>The SHA-256 of each password, the oldest first. There are two during a rotation.</summary>
    public IReadOnlyList<string> PasswordHashes { get; init; } = [];

    /// <summary>The most connections at each node; 0 for half of those that the node takes.</summary>
    public int MaxConnections { get; init; }

    /// <summary>True from the beginning of its removal until all its keys are deleted. It has no password then.</summary>
    public bool IsRemoved { get; init; }

    /// <summary>True while its passwords and its users cannot log in. Administrators can still act as the application.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>The commands, subcommands and categories that none of its logins may run, as ACL rules name them.</summary>
    public IReadOnlyList<string> Forbidden { get; init; } = [];

    /// <summary>The slot of all its keys; null if they are spread.</summary>
    public int? Slot => Databases.SlotOfApplication(Id);

    /// <summary>True if a node of 0.8.0 would serve it wrongly, and so must find no login for it.</summary>
    public bool NeedsLevel11 => Slot is not null || IsSuspended || Forbidden.Count > 0;

    /// <summary>Returns true if an application may have this name. It needs no escapes in a URL.</summary>
    public static bool IsName(string name) =>
        name is { Length: > 0 and <= MaxNameLength } and not (Passwords.DefaultUser or AccessDocument.Anyone)
        && char.IsAsciiLetter(name[0]) && name.All(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_' or '.');

    /// <summary>Returns the name under which an application stands among users. It has a blank, so no user can have it.</summary>
    public static string EntryOf(int id) => string.Create(CultureInfo.InvariantCulture, $"{EntryPrefix}{id}");

    /// <summary>Returns the id in a name of <see cref="EntryOf"/>; null for the name of a user.</summary>
    public static int? IdIn(string entry) => entry.StartsWith(EntryPrefix, StringComparison.Ordinal)
        && int.TryParse(entry.AsSpan(EntryPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int id) ? id : null;

    /// <summary>Reads what <see cref="Write"/> wrote. Throws as the members of <see cref="JsonElement"/> do.</summary>
    public static Application Read(JsonElement json) =>
        new(ApplicationOptions.Parse(json.GetProperty("options"u8).GetString() ?? "") ?? throw new FormatException())
        {
            PasswordHashes = [.. json.GetProperty("sha256"u8).EnumerateArray().Select(static hash => hash.GetString() ?? "")],
            MaxConnections = json.TryGetProperty("connections"u8, out JsonElement most) ? most.GetInt32() : 0,
            IsRemoved = json.TryGetProperty("removed"u8, out _),
            IsSuspended = json.TryGetProperty("suspended"u8, out _),
            Forbidden = json.TryGetProperty("forbidden"u8, out JsonElement names) ? (names.GetString() ?? "").Split(' ') : [],
        };

    /// <summary>Writes the stored form.</summary>
    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("options"u8, Options.ToString());
        json.WriteStartArray("sha256"u8);
        foreach (string hash in PasswordHashes) json.WriteStringValue(hash);
        json.WriteEndArray();
        if (MaxConnections > 0) json.WriteNumber("connections"u8, MaxConnections);
        if (IsRemoved) json.WriteBoolean("removed"u8, true);
        if (IsSuspended) json.WriteBoolean("suspended"u8, true);
        if (Forbidden.Count > 0) json.WriteString("forbidden"u8, string.Join(' ', Forbidden));
        json.WriteEndObject();
    }
}
