using Gache.Lua.Codecs;

namespace Gache.Lua.Libraries;

/// <summary>The state of the libraries. It belongs to one run, so that no script leaves anything for another.</summary>
internal sealed class LibraryState
{
    private Dictionary<LuaValue, int>? addresses;
    private JsonSettings? json;
    private ulong random;

    public JsonSettings Json => json ??= new JsonSettings();

    /// <summary>Seeds the generator like <c>srand48</c>, which Redis uses.</summary>
    public void Seed(int seed) => random = ((ulong)(uint)seed << 16) | 0x330E;

    /// <summary>Returns 31 bits like <c>lrand48</c>.</summary>
    public int NextRandom()
    {
        random = ((random * 0x5DEECE66D) + 11) & ((1UL << 48) - 1);
        return (int)(random >> 17);
    }

    /// <summary>Numbers the tables and functions that <c>tostring</c> sees. A real address would differ from run to run.</summary>
    public int AddressOf(LuaValue value)
    {
        addresses ??= [];
        return addresses.TryGetValue(value, out int address) ? address : addresses[value] = addresses.Count + 1;
    }

    public void Clear() => (addresses, json) = (null, null);
}
