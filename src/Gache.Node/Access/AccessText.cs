using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Access;

/// <summary>Reads and writes rights as JSON.</summary>
internal static class AccessText
{
    /// <summary>The form of a body with rights, for error texts.</summary>
    public const string Form = """{"read":["app/"],"write":["app/"],"observe":true,"operate":true,"admin":true}, each of them optional""";

    private static readonly (string Name, Rights Role)[] Roles =
        [("observe", Rights.Observe), ("operate", Rights.Operate), ("admin", Rights.Admin)];

    /// <summary>Writes the rights of a user as fields of an object. Rights that the user does not have are left out.</summary>
    public static void WriteRights(Utf8JsonWriter json, AccessUser user)
    {
        WritePrefixes(json, "read", user.Read);
        WritePrefixes(json, "write", user.Write);
        foreach ((string name, Rights role) in Roles)
            if ((user.Roles & role) != 0) json.WriteBoolean(name, true);

        if (user.Rules is { } rules) json.WriteString("rules"u8, rules.Text);
        if (user.IsOff) json.WriteBoolean("off"u8, true);
        if (user.TakesAnyPassword) json.WriteBoolean("nopass"u8, true);
    }

    /// <summary>Describes a user for the log: its rights, and the ids of its tokens and passwords.</summary>
    public static string Describe(AccessUser? user, AccessDocument document) => user is null ? "no user" : string.Join(' ',
    [
        .. UserRules.FlagsOf(user),
        .. document.FindApplication(user.Scope.Application) is { } owner ? [$"--app {owner.Name}"] : (string[])[],
        .. user.Read.Select(static prefix => $"--read '{Encoding.UTF8.GetString(prefix)}'"),
        .. user.Write.Select(static prefix => $"--write '{Encoding.UTF8.GetString(prefix)}'"),
        .. user.Rules is { } rules ? [rules.Text] : Roles.Where(one => user.Roles.HasFlag(one.Role)).Select(static one => $"--{one.Name}"),
        .. user.Tokens.Select(static token => $"{(token.Value.IsPassword ? "password" : "token")}-id={token.Key}"),
    ]).ReplaceLineEndings(" ");

    /// <summary>Writes a user as clients see it: with the ids of its tokens, and without their hashes.</summary>
    public static void WriteUser(Utf8JsonWriter json, string name, AccessDocument document)
    {
        AccessUser user = document.Users[name];
        json.WriteStartObject();
        json.WriteString("name"u8, name);
        if (document.FindApplication(user.Scope.Application) is { } owner) json.WriteString("app"u8, owner.Name);
        WriteRights(json, user);
        json.WriteStartArray("tokens"u8);
        foreach ((string id, AccessToken token) in user.Tokens)
        {
            json.WriteStartObject();
            json.WriteString("id"u8, id);
            if (token.IsPassword) json.WriteBoolean("password"u8, true);
            if (token.Made is { } made) json.WriteString("made"u8, TimeOf(made));
            if (token.Ends is { } ends) json.WriteString("ends"u8, TimeOf(ends));
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Returns a point in time as clients see it.</summary>
    public static string TimeOf(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);

    /// <summary>Returns one JSON object as the body of an answer.</summary>
    public static ReadOnlyMemory<byte> Write(Action<Utf8JsonWriter> write)
    {
        var body = new ByteWriter(512);
        using (var json = new Utf8JsonWriter(body, JsonText.Options)) write(json);
        body.WriteByte((byte)'\n');
        return body.WrittenMemory;
    }

    /// <summary>Reads the rights that a client gives to a user.</summary>
    /// <returns>The user without tokens, or null and the mistake in the body.</returns>
    public static (AccessUser? User, string Wrong) ReadRights(ReadOnlyMemory<byte> body) =>
        JsonText.Read(body, otherwise: (null, $"the body is not JSON; it must be {Form}"), ParseRights);

    /// <summary>Returns the application that such a body names; null for none.</summary>
    public static string? ReadApplication(ReadOnlyMemory<byte> body) =>
        JsonText.Read(body, otherwise: null, static root => root.TryGetProperty("app"u8, out JsonElement name) ? name.GetString() : null);

    private static (AccessUser? User, string Wrong) ParseRights(JsonElement root)
    {
        if (root.ValueKind != JsonValueKind.Object) return (null, $"the body must be {Form}");
        AccessUser user = AccessUser.Nobody;
        var seen = new HashSet<string>();
        foreach (JsonProperty field in root.EnumerateObject())
        {
            if (!seen.Add(field.Name)) return (null, $"'{field.Name}' appears twice");
            if (field.Name is "read" or "write")
            {
                if (ReadPrefixes(field.Value) is not { } prefixes)
                    return (null, $"'{field.Name}' must be a list of at most {AccessDocument.MaxPrefixes} key prefixes. "
                        + $"Each prefix is a string or {{\"base64\":\"…\"}}, of at most {StoreLimits.MaxKeyBytes} bytes. "
                        + "The empty prefix \"\" matches all keys");
                user = field.Name == "read" ? user with { Read = prefixes } : user with { Write = prefixes };
            }
            else if (Array.Find(Roles, one => one.Name == field.Name) is { Name: not null } role
                && field.Value.ValueKind is JsonValueKind.True or JsonValueKind.False)
            {
                if (field.Value.GetBoolean()) user = user with { Roles = user.Roles | role.Role };
            }
            else if (field is not { Name: "app", Value.ValueKind: JsonValueKind.String })
            {
                return (null, $"the body must be {Form}");
            }
        }

        if (seen.Contains("app") && user.Roles != Rights.None)
            return (null, "the user of an application cannot have a role in the cluster: leave out observe, operate and admin");

        return (user, "");
    }

    private static void WritePrefixes(Utf8JsonWriter json, string name, IReadOnlyList<byte[]> prefixes)
    {
        if (prefixes.Count == 0) return;
        json.WriteStartArray(name);
        foreach (byte[] prefix in prefixes) JsonBytes.Write(json, prefix);
        json.WriteEndArray();
    }

    private static byte[][]? ReadPrefixes(JsonElement list)
    {
        if (list.ValueKind != JsonValueKind.Array || list.GetArrayLength() > AccessDocument.MaxPrefixes) return null;
        var prefixes = new List<byte[]>();
        foreach (JsonElement one in list.EnumerateArray())
        {
            if (JsonBytes.Read(one) is not { Length: <= StoreLimits.MaxKeyBytes } prefix) return null;
            if (!prefixes.Exists(known => known.AsSpan().SequenceEqual(prefix))) prefixes.Add(prefix);
        }

        return [.. prefixes];
    }
}
