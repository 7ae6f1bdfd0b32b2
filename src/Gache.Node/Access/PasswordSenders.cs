using System.Net;
using Gache.Primitives;

namespace Gache.Node.Access;

/// <summary>The clients that have lately sent one password to this node. Any thread may use it.</summary>
internal sealed class PasswordSenders
{
    /// <summary>The most addresses that a node remembers for one password, and the most that a report names.</summary>
    public const int MaxAddresses = 32;

    private readonly Dictionary<string, long> lastUses = [];

    /// <summary>Returns the name under which a client is listed.</summary>
    public static string NameOf(IPAddress? address) => address?.Unmapped().ToString() ?? "unix-socket";

    /// <summary>Records a login or an HTTP request. Beyond <see cref="MaxAddresses"/>, it forgets the longest idle client.</summary>
    public void Add(IPAddress? address, long timestamp)
    {
        string name = NameOf(address);
        lock (lastUses)
        {
            lastUses[name] = timestamp;
            if (lastUses.Count > MaxAddresses) lastUses.Remove(lastUses.MinBy(static one => one.Value).Key);
        }
    }

    /// <summary>Returns each client's name, with the timestamp of its last use.</summary>
    public KeyValuePair<string, long>[] Read()
    {
        lock (lastUses) return [.. lastUses];
    }
}
