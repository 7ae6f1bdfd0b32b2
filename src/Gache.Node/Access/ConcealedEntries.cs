using System.Globalization;
using System.Text.Json;
using Gache.Store;

namespace Gache.Node.Access;

/// <summary>Stores the logins of feature level 11 so that a node of 0.8.0 keeps them, but admits nobody. This is a format.</summary>
/// <remarks>
/// Each is a user that is off, and whose name has blanks. So 0.8.0 cannot turn it on, and copies it when it writes the document.
/// Only its secrets are tokens, because that version drops all tokens after the theft of a key. See DESIGN.md.
/// </remarks>
internal static class ConcealedEntries
{
    private const string Mark = "level11";
    private const string OfApplication = "application";
    private const string OfUser = "user";
    private const string OfLastId = "last";

    private static readonly AccessUser Off = new() { IsOff = true };

    /// <summary>Returns the users to store for a document. Its other applications have a form that 0.8.0 reads.</summary>
    public static SortedDictionary<string, AccessUser> Conceal(AccessDocument document)
    {
        var stored = new SortedDictionary<string, AccessUser>(StringComparer.Ordinal);
        foreach ((string name, AccessUser user) in document.Users)
        {
            if (!user.Scope.IsApplication) stored[name] = user;
            else stored[$"{EntryOf(OfUser, user.Scope.Application)} {(user.IsOff ? "off" : "on")} {name}"] = user with { IsOff = true };
        }

        foreach (Application application in document.Applications.Where(static one => one.NeedsLevel11))
        {
            stored[EntryOf(OfApplication, application.Id)] = Off with
            {
                Read = [AccessText.Write((application with { PasswordHashes = [] }).Write).Span.TrimEnd((byte)'\n').ToArray()],
                Tokens = application.PasswordHashes.Index().ToDictionary(
                    static one => one.Index.ToString(CultureInfo.InvariantCulture), static one => new AccessToken(one.Item, Ends: null)),
            };
            stored.TryAdd(application.Name, AccessUser.Nobody); // so 0.8.0 gives the name to no other application
        }

        // 0.8.0 may replace its own entry for the highest id with the id of an application in one slot.
        if (document.NeedsLevel11) stored[EntryOf(OfLastId, document.LastApplicationId)] = Off;
        return stored;
    }

    /// <summary>Undoes <see cref="Conceal"/>. Throws as the members of <see cref="JsonElement"/> do.</summary>
    /// <param name="users">The stored users. On return they are the real ones.</param>
    /// <param name="applications">Takes the applications.</param>
    /// <returns>The highest serial number of an application that the entries name; else 0.</returns>
    public static int Reveal(SortedDictionary<string, AccessUser> users, List<Application> applications)
    {
        int lastId = 0;
        foreach ((string entry, AccessUser stored) in users.Where(static one => one.Key.Contains(' ', StringComparison.Ordinal)).ToArray())
        {
            if (entry.Split(' ') is not [Mark, var kind, var digits, .. var rest]) continue;
            if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int id)) throw new FormatException();
            switch (kind, rest, stored.Read)
            {
                case (OfLastId, [], _):
                    lastId = Math.Max(lastId, id);
                    break;
                case (OfUser, [var state, var name], _):
                    // This user had the name first. 0.8.0 cannot see that, and may have given it to another one.
                    users[name] = stored with { Scope = Scope.Of(id), IsOff = state != "on" };
                    break;
                case (OfApplication, [], [var json]):
                    Application application = Application.Read(JsonElement.Parse(json));
                    applications.Add(application with { PasswordHashes = [.. stored.Tokens.Values.Select(static one => one.Hash)] });
                    if (IsPlaceholder(users.GetValueOrDefault(application.Name))) users.Remove(application.Name);
                    break;
                default:
                    continue; // an entry of a later version stays as it is
            }

            users.Remove(entry);
        }

        return lastId;
    }

    private static bool IsPlaceholder(AccessUser? user) =>
        user is { UsesAcl: false, Roles: Rights.None, Read: [], Write: [], Tokens.Count: 0 };

    private static string EntryOf(string kind, int id) => string.Create(CultureInfo.InvariantCulture, $"{Mark} {kind} {id}");
}
