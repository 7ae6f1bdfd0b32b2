using System.Text;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Scripts;

/// <summary>Orders the <see cref="StoredScripts"/> by their last loads, and evicts the oldest. A load changes only a few keys.</summary>
/// <remarks>
/// The list is doubly linked, with a key for each script's link. A link has the hashes of the older and the newer neighbour (each a blob),
/// and a count (4 bytes) and a length (8) of texts. The root has the empty hash, and closes the list to a circle: its newer neighbour is
/// the oldest script. Its count and length are the totals. A further byte marks a script that was first stored after
/// <see cref="Store.Commands.FeatureGates.OwnCode"/>, so that no other scope can have loaded it.
/// </remarks>
/// <param name="keys">The keys of the running command.</param>
/// <param name="scope">The owner of the scripts.</param>
internal sealed class ScriptList(Keyspace keys, Scope scope)
{
    private const string Root = "";

    private readonly byte[] prefix = CodeKeys.ScriptsOf(scope);
    private readonly Dictionary<string, Link?> changed = []; // null for a removed link

    /// <summary>Makes a script the newest one. It need not be in the list yet.</summary>
    /// <param name="hash">Its hash.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="isPrivate">True if only this scope has loaded it.</param>
    public void Renew(ReadOnlySpan<byte> hash, long bytes, bool isPrivate = false)
    {
        string name = Encoding.Latin1.GetString(hash);
        if (Find(Root).Older == name) return; // a client that loads before each call must cause no write
        isPrivate |= Find(name).IsPrivate;
        Unlink(name);
        string newest = Find(Root).Older;
        changed[name] = new Link(newest, Root, Count: 1, bytes, isPrivate);
        changed[newest] = Find(newest) with { Newer = name };
        Link root = Find(Root);
        changed[Root] = root with { Older = name, Count = root.Count + 1, Bytes = root.Bytes + bytes };
    }

    /// <summary>Returns true if only this scope has loaded a script.</summary>
    public bool IsPrivate(ReadOnlySpan<byte> hash) => Find(Encoding.Latin1.GetString(hash)).IsPrivate;

    /// <summary>Removes the oldest scripts until the others fit (P10), and writes the changed links.</summary>
    public void Save()
    {
        long maxBytes = Math.Min(StoredScripts.MaxBytes, CodeKeys.ShareOf(keys, scope));
        while (Find(Root) is var root && (root.Count > StoredScripts.MaxCount || (root.Count > 1 && root.Bytes > maxBytes)))
            if (!TryRemoveOldest()) break;

        Write();
    }

    /// <summary>Removes the list and its scripts.</summary>
    public void Clear()
    {
        bool hasMore = true;
        while (hasMore) hasMore = TryRemoveOldest();
        changed[Root] = null;
        Write();
    }

    private byte[] KeyOf(string name) => [.. prefix, .. "link"u8, .. Encoding.Latin1.GetBytes(name)];

    /// <summary>Returns a link. A missing one has the count 0, and the root as both neighbours.</summary>
    private Link Find(string name)
    {
        if (changed.TryGetValue(name, out Link? known)) return known ?? Link.Missing;
        var reader = new ByteReader(keys.Find(KeyOf(name)).Value);
        var link = new Link(
            Encoding.Latin1.GetString(reader.ReadBlob()), Encoding.Latin1.GetString(reader.ReadBlob()),
            (int)reader.ReadUInt32(), (long)reader.ReadUInt64(), IsPrivate: reader.Remaining > 0);

        // Clients of a node without the cluster's key can write anything there.
        return reader.IsValid && link is { Older.Length: <= Script.HashBytes, Newer.Length: <= Script.HashBytes } ? link : Link.Missing;
    }

    /// <summary>Returns false if the script is not in the list.</summary>
    private bool Unlink(string name)
    {
        if (name == Root || Find(name) is not { Count: 1 } link) return false;
        changed[link.Older] = Find(link.Older) with { Newer = link.Newer };
        changed[link.Newer] = Find(link.Newer) with { Older = link.Older };
        changed[name] = null;
        Link root = Find(Root);
        changed[Root] = root with { Count = root.Count - 1, Bytes = root.Bytes - link.Bytes };
        return true;
    }

    private bool TryRemoveOldest()
    {
        string oldest = Find(Root).Newer;
        if (!Unlink(oldest)) return false;
        keys.Remove(StoredScripts.KeyOf(scope, Encoding.Latin1.GetBytes(oldest)));
        return true;
    }

    private void Write()
    {
        foreach ((string name, Link? link) in changed)
        {
            if (link is null) keys.Remove(KeyOf(name));
            else keys.Put(KeyOf(name), link.Encode(), Expiry.Never);
        }
    }

    private sealed record Link(string Older, string Newer, int Count, long Bytes, bool IsPrivate = false)
    {
        public static readonly Link Missing = new(Root, Root, 0, 0);

        public ReadOnlySpan<byte> Encode()
        {
            var writer = new ByteWriter();
            writer.WriteBlob(Encoding.Latin1.GetBytes(Older));
            writer.WriteBlob(Encoding.Latin1.GetBytes(Newer));
            writer.WriteUInt32((uint)Count);
            writer.WriteUInt64((ulong)Bytes);
            if (IsPrivate) writer.WriteBoolean(true);
            return writer.Written;
        }
    }
}
