using System.Text;

namespace Gache.Search.Tests;

/// <summary>Hashes and JSON documents in a dictionary. A document is its text, and a hash is a list of fields.</summary>
internal sealed class MemoryDocuments : IDocuments
{
    private object? current;

    public Dictionary<string, object> Keys { get; } = [];

    public Dictionary<string, ulong> Revisions { get; } = [];

    public ulong Revision { get; private set; }

    public HashSet<string> Hidden { get; } = [];

    public bool HidesKeys => Hidden.Count > 0;

    public ReadOnlySpan<byte> Json => (byte[])current!;

    private KeyValuePair<byte[], byte[]>[] Hash => (KeyValuePair<byte[], byte[]>[])current!;

    public bool IsHidden(ReadOnlySpan<byte> key) => Hidden.Contains(Encoding.UTF8.GetString(key));

    public bool MayBeOnDisk => false;

    public bool AreLoaded => true;

    public void BeginLoads()
    {
    }

    public bool Load(ReadOnlySpan<byte> key) => true;

    public bool TryOpen(ReadOnlySpan<byte> key, bool asJson)
    {
        string name = Encoding.UTF8.GetString(key);
        Revision = Revisions.GetValueOrDefault(name);
        return Keys.TryGetValue(name, out current) && (current is byte[]) == asJson;
    }

    public bool TryGetField(ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        foreach (KeyValuePair<byte[], byte[]> field in Hash)
        {
            value = field.Value;
            if (name.SequenceEqual(field.Key)) return true;
        }

        value = default;
        return false;
    }

    public void ReadFields(List<KeyValuePair<byte[], byte[]>> fields) => fields.AddRange(Hash);
}
