using Gache.Node.Access;
using Gache.Store;

namespace Gache.Server.Tests.Applications;

/// <summary>Moves the nodes, shards and connections that a test creates into an application. The test itself does not know of it.</summary>
internal static class InsideApplication
{
    private const string Password = "gache_shop";

    private static readonly AsyncLocal<Scope> Present = new();

    /// <summary>The scope of the running test.</summary>
    public static Scope Scope
    {
        get => Present.Value;
        set => Present.Value = value;
    }

    /// <summary>Returns the stored key for a name.</summary>
    public static byte[] KeyOf(ReadOnlySpan<byte> name) => [.. Databases.PrefixOf(Scope.DatabaseOf(0)), .. name];

    /// <summary>Adds the application's password to each request in a text.</summary>
    public static string WithLogin(string requests) => Scope.IsApplication
        ? requests.Replace(" HTTP/1.1\r\n", $" HTTP/1.1\r\nAuthorization: Bearer {Password}\r\n", StringComparison.Ordinal)
        : requests;

    /// <summary>Returns the stored list of users. A shard keeps it apart, so that keys have the same revisions as without it.</summary>
    public static byte[] Users(Scope scope) => AccessDocument.Empty
        .With(new Application(new(scope.Application, "shop")) { PasswordHashes = [AccessRules.HashOf(Password)] }).Write(key: null);
}
