using System.Globalization;
using System.Text;
using Gache.Store.Slots;

namespace Gache.Store.Migration;

/// <summary>Lists the imports that have a state in the store. It is derived from those keys, and apply never reads it.</summary>
public sealed class UnfinishedImports
{
    private readonly List<UnfinishedImport> all = [];
    private Dictionary<Scope, ImportedKeys[]> byOwner = [];

    /// <summary>The imports. One may be listed twice, if a moved slot has brought a second state.</summary>
    public IReadOnlyList<UnfinishedImport> All => all;

    /// <summary>A counter that rises whenever the list changes.</summary>
    public long Version { get; private set; }

    /// <summary>True if an import has begun without naming its keys, as in 0.8.0. Then no date passes, and nothing is evicted.</summary>
    public bool HoldAllKeys { get; private set; }

    /// <summary>Returns the beginning of the keys of all states of an owner. A hash tag and the import's name follow.</summary>
    public static byte[] PrefixOf(Scope scope) => scope.IsApplication
        ? [.. ReservedKeys.NamedImport, .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{scope.Application}/"))]
        : [.. ReservedKeys.NamedImport];

    /// <summary>Returns a key in a slot for the state of an import.</summary>
    public static byte[] StateKeyOf(ImportedKeys keys, int slot)
    {
        Span<byte> tag = stackalloc byte[10];
        for (int number = 0; ; number++)
        {
            _ = number.TryFormat(tag, out int length, provider: CultureInfo.InvariantCulture);
            if (Slot.Of(tag[..length]) == slot)
                return [.. PrefixOf(keys.Scope), (byte)'{', .. tag[..length], (byte)'}', .. Encoding.ASCII.GetBytes(keys.Name)];
        }
    }

    /// <summary>Returns true if an import has named a stored key as one of its own.</summary>
    internal bool Contain(ReadOnlySpan<byte> key)
    {
        if (byOwner.Count == 0 || !byOwner.TryGetValue(Scope.OfKey(key), out ImportedKeys[]? ofOwner)) return false;
        foreach (ImportedKeys keys in ofOwner)
            if (keys.Contains(key)) return true;

        return false;
    }

    /// <summary>Notes a reserved key that was added (1) or removed (-1).</summary>
    internal void Count(int slot, ReadOnlySpan<byte> key, int change)
    {
        bool isNamed = key.StartsWith(ReservedKeys.NamedImport);
        if (!isNamed && !key.StartsWith(ReservedKeys.Import)) return;
        byte[] stateKey = key.ToArray();
        ImportedKeys? keys = isNamed ? Parse(Encoding.ASCII.GetString(key[ReservedKeys.NamedImport.Length..])) : null;
        if (change > 0) all.Add(new UnfinishedImport(slot, stateKey, keys));
        else all.RemoveAll(one => one.StateKey.Span.SequenceEqual(stateKey));
        NoteChange();
    }

    /// <summary>Forgets all imports.</summary>
    internal void Clear()
    {
        all.Clear();
        NoteChange();
    }

    /// <summary>Reads <c>[id/]{tag}name</c>.</summary>
    private static ImportedKeys? Parse(string text) => ImportedKeys.Parse(
        int.TryParse(text.Split('/')[0], CultureInfo.InvariantCulture, out int id) ? Scope.Of(id) : Scope.Ordinary, text.Split('}')[^1]);

    private void NoteChange()
    {
        (Version, HoldAllKeys) = (Version + 1, all.Exists(static one => one.Keys is null));
        byOwner = all.Select(static one => one.Keys).OfType<ImportedKeys>()
            .GroupBy(static keys => keys.Scope).ToDictionary(static ofOwner => ofOwner.Key, static ofOwner => ofOwner.ToArray());
    }
}

/// <summary>An import that has a state in the store.</summary>
/// <param name="Slot">The slot of the state.</param>
/// <param name="StateKey">The key of the state.</param>
/// <param name="Keys">The keys that it writes; null if it has not named them.</param>
public sealed record UnfinishedImport(int Slot, ReadOnlyMemory<byte> StateKey, ImportedKeys? Keys)
{
    /// <summary>The owner of the keys.</summary>
    public Scope Scope => Keys?.Scope ?? Scope.Ordinary;
}
