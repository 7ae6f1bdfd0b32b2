using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Gache.Commands.Acl;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Store;

namespace Gache.Node.Access;

/// <summary>
/// The users of a cluster and their rights: the value of <see cref="ReservedKeys.Access"/>. It is immutable; each change makes a new
/// document.
/// </summary>
/// <remarks>
/// The cluster's key signs it, if there is one. Unknown fields are ignored. So a later version may only add fields that give rights,
/// and never fields that take rights away. A user that needs such fields is wrapped: see <see cref="WriteUsers"/>.
/// </remarks>
internal sealed class AccessDocument
{
    /// <summary>The most bytes of the document.</summary>
    public const int MaxBytes = 512 * 1024;

    /// <summary>
    /// The most prefixes that a user may read, and the most that it may write. Each request is compared with all of them.
    /// </summary>
    public const int MaxPrefixes = 64;

    /// <summary>The most tokens of a user.</summary>
    public const int MaxTokens = 16;

    /// <summary>The most characters of a user's name.</summary>
    public const int MaxNameLength = 256;

    /// <summary>Describes valid names, for messages.</summary>
    public const string NameForm = "a user name must have 1 to 256 characters, without spaces or control characters";

    /// <summary>The user that stands for all clients without a login.</summary>
    public const string Anyone = "anyone";

    /// <summary>A document without users.</summary>
    public static readonly AccessDocument Empty = new(new SortedDictionary<string, AccessUser>(StringComparer.Ordinal), 0);

    /// <summary>Stores <see cref="PasswordRules"/> as a user that is off. So it is signed like a user.</summary>
    private const string PasswordEntry = "default (requirepass)"; // no user's name has a space

    private const string WrapperId = "rules";
    private const string WrapperPrefix = "level6$";
    private const string ApplicationPrefix = "level10$";

    private readonly SortedDictionary<int, Application> applications = [];

    private AccessDocument(SortedDictionary<string, AccessUser> users, ulong number) => (Users, Number) = (users, number);

    private AccessDocument(SortedDictionary<string, AccessUser> users, ulong number, IEnumerable<Application> all, int lastId)
        : this(users, number)
    {
        foreach (Application one in all) applications[one.Id] = one;
        LastApplicationId = applications.Keys.Append(lastId).Max(Databases.SerialOf);
    }

    /// <summary>
    /// Rises with each change. So a node that sees two documents knows which one is newer, even if a shard was lost in between.
    /// </summary>
    public ulong Number { get; }

    /// <summary>The users by their names, in the order of the names. Those of applications are among them.</summary>
    public IReadOnlyDictionary<string, AccessUser> Users { get; }

    /// <summary>The rules that forbid commands for the passwords of <c>--requirepass</c>; null if those may do everything.</summary>
    public AclRules? PasswordRules { get; private init; }

    /// <summary>The applications, in the order of their ids. They are no users, and no list of users has them.</summary>
    public IReadOnlyCollection<Application> Applications => applications.Values;

    /// <summary>The highest serial number that an application has ever had; 0 if there never was one.</summary>
    public int LastApplicationId { get; }

    /// <summary>True if a user has ACL rules or passwords. The open user <c>default</c> of a lone node does not count.</summary>
    public bool HasAclUsers => Users.Any(static one => one.Value.UsesAcl && !IsOpenDefault(one));

    /// <summary>True if it has a login that a node of 0.8.0 would serve wrongly. See <see cref="ConcealedEntries"/>.</summary>
    public bool NeedsLevel11 => Applications.Any(static one => one.NeedsLevel11) || Users.Values.Any(static one => one.Scope.IsApplication);

    private bool IsAnyoneAdmin => Users.GetValueOrDefault(Anyone)?.Has(Rights.Admin) is true;

    private SortedDictionary<string, AccessUser> SortedUsers => (SortedDictionary<string, AccessUser>)Users;

    /// <summary>Returns true if a user may have this name.</summary>
    public static bool IsName(string name) =>
        name.Length is > 0 and <= MaxNameLength && !name.Any(static c => char.IsWhiteSpace(c) || char.IsControl(c) || c == '\uFFFD');

    /// <summary>Returns a document without users that is newer than all earlier ones, even if those are lost.</summary>
    public static AccessDocument Begin(DateTimeOffset now) =>
        new(new SortedDictionary<string, AccessUser>(StringComparer.Ordinal), (ulong)now.ToUnixTimeSeconds());

    /// <summary>Returns such a document in place of one that this node cannot trust. It keeps the applications, but no password.</summary>
    /// <remarks>Their keys are still in the store, so a later application must not get one of their ids.</remarks>
    public static AccessDocument BeginAfter(ReadOnlyMemory<byte> foreign, DateTimeOffset now) =>
        Parse(foreign, key: null, out _, out _) is { } lost ? Begin(now).WithLost(lost.Applications, lost.LastApplicationId) : Begin(now);

    /// <summary>Returns a document that also has the applications whose ids this one has never known, without their passwords.</summary>
    /// <param name="found">The applications. One whose name is taken is left out, but its id stays used.</param>
    /// <param name="lastId">A further id that was used.</param>
    public AccessDocument WithLost(IReadOnlyCollection<Application> found, int lastId)
    {
        IEnumerable<Application> lost = found
            .Where(one => Databases.SerialOf(one.Id) > LastApplicationId)
            .Where(one => FindApplication(one.Name) is null && !Users.ContainsKey(one.Name))
            .Select(static one => one with { PasswordHashes = [] });
        int last = found.Select(static one => one.Id).Append(lastId).Append(LastApplicationId).Max(Databases.SerialOf);
        return new(SortedUsers, Number, Applications.Concat(lost), last) { PasswordRules = PasswordRules };
    }

    /// <summary>Returns why the users of this document cannot stand beside its applications; null if the change made no conflict.</summary>
    /// <param name="before">The document before the change. A conflict that it has already must not block a revocation.</param>
    public string? ConflictSince(AccessDocument before)
    {
        if (Applications.FirstOrDefault(one => Users.ContainsKey(one.Name) && !before.Users.ContainsKey(one.Name)) is { } taken)
            return $"an application has the name '{taken.Name}'. Choose another name";

        bool addsApplication = Applications.Any(one => before.FindApplication(one.Id) is null);
        return Applications.Count > 0 && IsAnyoneAdmin && (addsApplication || !before.IsAnyoneAdmin)
            ? "the user 'anyone' cannot be an administrator in a cluster with applications, because any client could reach their keys"
            : ApplicationLogins.ConflictOf(this, before);
    }

    /// <summary>Returns a document in which one user is replaced, added or removed. The other users stay.</summary>
    /// <param name="name">The user's name.</param>
    /// <param name="user">The user, or null to remove it.</param>
    public AccessDocument With(string name, AccessUser? user)
    {
        var users = new SortedDictionary<string, AccessUser>(SortedUsers, StringComparer.Ordinal);
        if (user is null) users.Remove(name);
        else users[name] = user;
        return With(users, Number + 1, PasswordRules);
    }

    /// <summary>Returns a document with other <see cref="PasswordRules"/>, or this one if it has them already.</summary>
    public AccessDocument WithPasswordRules(AclRules rules) =>
        rules.Text == (PasswordRules ?? AclRules.All).Text ? this : With(Users, Number + 1, rules.AllowsAll ? null : rules);

    /// <summary>Returns a document in which one application is replaced or added.</summary>
    /// <remarks>The users of an application end when its removal begins.</remarks>
    public AccessDocument With(Application application) => With([.. Applications, application], Number + 1).WithoutOrphans();

    /// <summary>Returns a document without an application. Its id stays used.</summary>
    public AccessDocument WithoutApplication(int id) => With(Applications.Where(one => one.Id != id), Number + 1).WithoutOrphans();

    /// <summary>Returns the application with an id, or null.</summary>
    public Application? FindApplication(int id) => applications.GetValueOrDefault(id);

    /// <summary>Returns the application with a name, or null.</summary>
    public Application? FindApplication(string name) => Applications.FirstOrDefault(one => one.Name == name);

    /// <summary>
    /// Returns the document without all that lets a client in: the tokens, and the rights of <see cref="Anyone"/>. The number stays, so
    /// the result does not replace a document that another node has signed with the present key.
    /// </summary>
    public AccessDocument WithoutLogins()
    {
        var users = new SortedDictionary<string, AccessUser>(StringComparer.Ordinal);
        foreach ((string name, AccessUser user) in Users)
        {
            if (name != Anyone) users[name] = user.Revoke();
        }

        return With(users, Number, PasswordRules).With(Applications.Select(static one => one with { PasswordHashes = [] }), Number);
    }

    /// <summary>Returns the same users with at least this number.</summary>
    public AccessDocument WithLeastNumber(ulong number) => With(Users, Math.Max(Number, number), PasswordRules);

    /// <summary>Returns the digits of the pairs that signed a stored document, as it says itself. Empty if it is no document.</summary>
    public static IReadOnlyList<string> SignersOf(ReadOnlyMemory<byte> bytes) =>
        JsonText.Read(bytes, otherwise: [], root => ClusterKey.SignersOf(root.GetProperty("signature"u8).GetString() ?? ""));

    /// <summary>Returns the document as it is stored. Without a key it is unsigned.</summary>
    public byte[] Write(ClusterKey? key)
    {
        var users = new ByteWriter(1_024);
        using (var json = new Utf8JsonWriter(users, JsonText.Options)) WriteUsers(json);
        var body = new ByteWriter(users.Length + 256);
        using (var json = new Utf8JsonWriter(body, JsonText.Options))
        {
            json.WriteStartObject();
            json.WritePropertyName("users"u8);
            json.WriteRawValue(users.Written, skipInputValidation: true);
            json.WriteNumber("number"u8, Number);
            json.WriteString("signature"u8, key?.Sign(SignedBytes(Number, users.Written)) ?? "");
            json.WriteEndObject();
        }

        return body.Written.ToArray();
    }

    /// <summary>Reads a stored document.</summary>
    /// <param name="bytes">The document.</param>
    /// <param name="key">The cluster's key, which must have signed it.</param>
    /// <param name="isSignedByAll">True if each pair of the key signed it. If not, it must be signed anew before a pair is dropped.</param>
    /// <returns>The document, or null if the bytes are not valid or the cluster's key did not sign them.</returns>
    public static AccessDocument? Read(ReadOnlyMemory<byte> bytes, ClusterKey key, out bool isSignedByAll) =>
        Parse(bytes, key, out isSignedByAll, out _);

    /// <summary>Reads a document that was stored without a key. Returns null for all others.</summary>
    public static AccessDocument? ReadUnsigned(ReadOnlyMemory<byte> bytes) =>
        Parse(bytes, key: null, out _, out bool isUnsigned) is { } read && isUnsigned ? read : null;

    /// <summary>Returns the applications in a stored document. It checks no signature, so it must not decide about a login.</summary>
    public static IReadOnlyCollection<Application> ApplicationsIn(ReadOnlyMemory<byte> bytes) =>
        Parse(bytes, key: null, out _, out _)?.Applications ?? [];

    /// <summary>Returns true if a node that cannot use this document must admit nobody, in place of everybody.</summary>
    /// <remarks>It checks no signature. A document with only tokens never closes, so that a cluster can give up its key.</remarks>
    public static bool Closes(ReadOnlyMemory<byte> bytes) => Parse(bytes, key: null, out _, out bool isUnsigned) is { } read
        && (read.HasAclUsers || read.Applications.Count > 0 || (isUnsigned && !read.Users.All(IsOpenDefault)));

    private AccessDocument With(IReadOnlyDictionary<string, AccessUser> users, ulong number, AclRules? passwordRules) =>
        new((SortedDictionary<string, AccessUser>)users, number, Applications, LastApplicationId) { PasswordRules = passwordRules };

    private AccessDocument With(IEnumerable<Application> all, ulong number) =>
        new(SortedUsers, number, all, LastApplicationId) { PasswordRules = PasswordRules };

    private AccessDocument WithoutOrphans()
    {
        if (!Users.Values.Any(IsOrphan)) return this;
        var users = Users.Where(one => !IsOrphan(one.Value)).ToDictionary();
        return With(new SortedDictionary<string, AccessUser>(users, StringComparer.Ordinal), Number, PasswordRules);

        bool IsOrphan(AccessUser user) => user.Scope.IsApplication && FindApplication(user.Scope.Application) is not { IsRemoved: false };
    }

    private static bool IsOpenDefault(KeyValuePair<string, AccessUser> user) =>
        user is { Key: Passwords.DefaultUser, Value: { IsOff: false, TakesAnyPassword: true, Rules.AllowsAll: true } };

    private static AccessDocument? Parse(ReadOnlyMemory<byte> bytes, ClusterKey? key, out bool isSignedByAll, out bool isUnsigned)
    {
        isSignedByAll = isUnsigned = false;
        try
        {
            using var json = JsonDocument.Parse(bytes);
            JsonElement users = json.RootElement.GetProperty("users"u8);
            string signature = json.RootElement.GetProperty("signature"u8).GetString() ?? "";
            ulong number = json.RootElement.GetProperty("number"u8).GetUInt64();
            byte[] signed = SignedBytes(number, JsonMarshal.GetRawUtf8Value(users));
            if (key?.Verify(signed, signature) is false) return null;
            (isSignedByAll, isUnsigned) = (key?.VerifyAll(signed, signature) is true, signature.Length == 0);
            var read = new SortedDictionary<string, AccessUser>(StringComparer.Ordinal);
            (List<Application> applications, int lastId) = ([], 0);
            foreach (JsonProperty entry in users.EnumerateObject())
            {
                AccessUser user = ReadUser(entry.Value);
                if (Application.IdIn(entry.Name) is { } id) lastId = Math.Max(lastId, Databases.SerialOf(id));
                else read[entry.Name] = Unwrap(user);
                if (!read.ContainsKey(entry.Name) && UnwrapApplication(user) is { } application) applications.Add(application);
            }

            read.Remove(PasswordEntry, out AccessUser? ofPassword);
            lastId = Math.Max(lastId, ConcealedEntries.Reveal(read, applications));

            // A node of 0.8.0 removes an application without its users.
            return new AccessDocument(read, number, applications, lastId) { PasswordRules = ofPassword?.Rules }.WithoutOrphans();
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            return null;
        }
    }

    private static byte[] SignedBytes(ulong number, ReadOnlySpan<byte> users) =>
        [.. Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)), (byte)'\n', .. users];

    /// <remarks>
    /// A user with ACL rules is stored as one without rights, whose only token has the real user in place of a hash. No secret matches
    /// that token. An application is stored in the same way, under a name that has its id. All supported versions read only this form.
    /// </remarks>
    private void WriteUsers(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        SortedDictionary<string, AccessUser> stored = ConcealedEntries.Conceal(this);
        if (PasswordRules is { } rules) stored[PasswordEntry] = UserRules.New.WithRules(rules);
        foreach ((string name, AccessUser user) in stored)
        {
            json.WritePropertyName(name);
            WriteUser(json, user.UsesAcl ? Wrap(WrapperPrefix, inner => WriteUser(inner, user)) : user);
        }

        IEnumerable<int> ids = Applications.Where(static one => !one.NeedsLevel11).Select(static one => one.Id);
        foreach (int id in ids.Append(LastApplicationId).Distinct().Where(static id => id > 0))
        {
            json.WritePropertyName(Application.EntryOf(id));
            Application? one = FindApplication(id);
            WriteUser(json, one is { NeedsLevel11: false } ? Wrap(ApplicationPrefix, one.Write) : AccessUser.Nobody);
        }

        json.WriteEndObject();
    }

    private static AccessUser Wrap(string prefix, Action<Utf8JsonWriter> write)
    {
        string inner = Encoding.UTF8.GetString(AccessText.Write(write).Span).TrimEnd();
        return new AccessUser { Tokens = new Dictionary<string, AccessToken> { [WrapperId] = new(prefix + inner, Ends: null) } };
    }

    private static Application? UnwrapApplication(AccessUser outer)
    {
        if (outer.Tokens.GetValueOrDefault(WrapperId)?.Hash is not { } text) return null;
        if (!text.StartsWith(ApplicationPrefix, StringComparison.Ordinal)) return null;
        using var inner = JsonDocument.Parse(text.AsMemory(ApplicationPrefix.Length));
        return Application.Read(inner.RootElement);
    }

    private static AccessUser Unwrap(AccessUser outer)
    {
        if (outer.Tokens.GetValueOrDefault(WrapperId)?.Hash is not { } text) return outer;
        if (!text.StartsWith(WrapperPrefix, StringComparison.Ordinal)) return outer;
        using var inner = JsonDocument.Parse(text.AsMemory(WrapperPrefix.Length));
        JsonElement json = inner.RootElement;
        AccessUser user = ReadUser(json) with
        {
            IsOff = json.TryGetProperty("off"u8, out _),
            TakesAnyPassword = json.TryGetProperty("nopass"u8, out _),
            Generation = json.TryGetProperty("generation"u8, out JsonElement generation) ? generation.GetUInt64() : 0,
        };
        return json.TryGetProperty("rules"u8, out JsonElement rules) ? user.WithRules(AclRules.Read(rules.GetString() ?? "")) : user;
    }

    private static void WriteUser(Utf8JsonWriter json, AccessUser user)
    {
        json.WriteStartObject();
        AccessText.WriteRights(json, user);
        if (user.Generation != 0) json.WriteNumber("generation"u8, user.Generation);
        json.WriteStartObject("tokens"u8);
        foreach ((string id, AccessToken token) in user.Tokens)
        {
            json.WriteStartObject(id);
            json.WriteString("sha256"u8, token.Hash);
            if (token.Made is { } made) json.WriteString("made"u8, AccessText.TimeOf(made));
            if (token.Ends is { } ends) json.WriteString("ends"u8, ends.ToString("O", CultureInfo.InvariantCulture));
            json.WriteEndObject();
        }

        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static AccessUser ReadUser(JsonElement json)
    {
        var tokens = new SortedDictionary<string, AccessToken>(StringComparer.Ordinal);
        if (json.TryGetProperty("tokens"u8, out JsonElement all))
        {
            foreach (JsonProperty token in all.EnumerateObject())
            {
                DateTimeOffset? ends = token.Value.TryGetProperty("ends"u8, out JsonElement end) ? end.GetDateTimeOffset() : null;
                DateTimeOffset? made = token.Value.TryGetProperty("made"u8, out JsonElement begin) ? begin.GetDateTimeOffset() : null;
                tokens[token.Name] = new AccessToken(token.Value.GetProperty("sha256"u8).GetString() ?? "", ends, made);
            }
        }

        Rights roles = Role("observe", Rights.Observe) | Role("operate", Rights.Operate) | Role("admin", Rights.Admin);
        return new AccessUser { Read = Prefixes("read"), Write = Prefixes("write"), Roles = roles, Tokens = tokens };

        IReadOnlyList<byte[]> Prefixes(string name) => json.TryGetProperty(name, out JsonElement list)
            ? [.. list.EnumerateArray().Select(prefix => JsonBytes.Read(prefix) ?? throw new FormatException())]
            : [];

        Rights Role(string name, Rights role) => json.TryGetProperty(name, out JsonElement has) && has.GetBoolean() ? role : Rights.None;
    }
}
