using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Scripts;

/// <summary>Names the reserved keys of each scope's stored scripts and libraries, and bounds their memory (P10, P13).</summary>
/// <remarks>
/// Such a key of an application has the prefix of its database 0, and then a tag. The first tag of a key chooses the slot.
/// So an application in one slot has its code in that slot, and a spread one has it beside that of the ordinary users.
/// </remarks>
public static class CodeKeys
{
    /// <summary>The scripts of a job library fit, however small the quota is.</summary>
    private const int LeastShareBytes = 512 << 10;

    /// <summary>Returns the beginning of all such keys of an application.</summary>
    public static byte[] PrefixOf(Scope application) => [.. ReservedKeys.Code, .. Databases.PrefixOf(application.DatabaseOf(0))];

    /// <summary>Returns the beginning of the keys of a scope's stored scripts.</summary>
    internal static byte[] ScriptsOf(Scope scope) => Within(scope, ReservedKeys.Scripts);

    /// <summary>Returns the beginning of the keys of a scope's libraries.</summary>
    internal static byte[] LibrariesOf(Scope scope) => Within(scope, ReservedKeys.Functions);

    /// <summary>Returns the most bytes of a scope's scripts, and also of its libraries. That is a quarter of its quota.</summary>
    internal static long ShareOf(Keyspace keys, Scope scope) =>
        keys.QuotaOf(scope.Application) is > 0 and var quota ? Math.Max(LeastShareBytes, quota / 4) : long.MaxValue;

    private static byte[] Within(Scope scope, ReadOnlySpan<byte> ofOrdinary) =>
        scope.IsApplication ? [.. PrefixOf(scope), .. ofOrdinary[ReservedKeys.Prefix.Length..]] : ofOrdinary.ToArray();
}
