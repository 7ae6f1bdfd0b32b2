using System.Text;

namespace Gache.Store.Backlogs;

/// <summary>Keys that a limit counts together. See WriteLimits/DESIGN.md, "Groups".</summary>
/// <param name="Database">Their database; <see cref="Databases.None"/> for gache's own keys.</param>
/// <param name="Kind">Their type.</param>
/// <param name="Name">Their prefix, or the name of the only key, cut to printable bytes; empty if they have none in common.</param>
public sealed record KeyGroup(int Database, ValueKind Kind, string Name)
{
    private const int MaxNameBytes = 64;

    /// <summary>Returns the group whose stored keys begin with these bytes.</summary>
    internal static KeyGroup Of(ReadOnlySpan<byte> start, ValueKind kind)
    {
        ReadOnlySpan<byte> name = Databases.NameOf(start);
        int safe = name.IndexOfAnyExceptInRange((byte)' ', (byte)'~');
        int length = Math.Min(MaxNameBytes, safe < 0 ? name.Length : safe);
        return new(Databases.Of(start), kind, Encoding.ASCII.GetString(name[..length]) + (length < name.Length ? "…" : ""));
    }
}
