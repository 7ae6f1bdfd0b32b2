using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Store.Slots;

namespace Gache.Bench.Load;

/// <summary>The known servers, and the owner of each slot as far as redirects have named it. Shared by all callers.</summary>
internal sealed class Owners
{
    /// <summary>The maximum number of servers. Without it, redirects from a broken server could open any number of sockets.</summary>
    public const int MaxEndpoints = 256;

    private const short Unknown = -1;

    private readonly Login? login;
    private readonly Lock gate = new();
    private readonly short[] ownerOf = new short[Slot.Count];
    private volatile Endpoint[] endpoints = [];
    private volatile bool knowsAny;
    private volatile Endpoint? latest; // the owner learned last; with only one shard it owns all slots

    /// <param name="addresses">The first servers, as HOST:PORT.</param>
    /// <param name="login">The login of the caller; null for a cluster without a key.</param>
    /// <exception cref="SocketException">A host name is unknown.</exception>
    public Owners(IEnumerable<string> addresses, Login? login = null)
    {
        this.login = login;
        Array.Fill(ownerOf, Unknown);
        foreach (string address in addresses) Meet(address);
        Given = endpoints.Length;
    }

    /// <summary>The number of servers given at the start. They have the lowest numbers.</summary>
    public int Given { get; }

    /// <summary>All known servers.</summary>
    public IReadOnlyList<Endpoint> All => endpoints;

    /// <summary>True if the owner of any slot is known. Without redirects, no slot needs to be computed.</summary>
    public bool KnowsAny => knowsAny;

    /// <summary>Returns the server with this number.</summary>
    public Endpoint this[int number] => endpoints[number];

    /// <summary>Returns the owner of a slot. If no redirect has named it, returns the owner learned last, which may be in the same shard, or null.</summary>
    public Endpoint? Of(int slot) => Volatile.Read(ref ownerOf[slot]) is var number and >= 0 ? endpoints[number] : latest;

    /// <summary>Learns the owner of a slot from a redirect.</summary>
    /// <returns>The owner, or null if its host name is unknown or there are too many servers.</returns>
    public Endpoint? Learn(int slot, string address)
    {
        Endpoint? owner;
        try
        {
            owner = endpoints.FirstOrDefault(known => known.Name == address) ?? Meet(address);
        }
        catch (Exception fault) when (fault is SocketException or FormatException)
        {
            return null;
        }

        if (owner is null) return null;
        owner.IsOwner = true;
        latest = owner;
        Volatile.Write(ref ownerOf[slot], (short)owner.Number);
        knowsAny = true;
        return owner;
    }

    /// <summary>Forgets all slots of a server, because it does not answer.</summary>
    public void Forget(Endpoint endpoint)
    {
        if (latest == endpoint) latest = null;
        if (!endpoint.IsOwner) return;
        endpoint.IsOwner = false;
        for (int slot = 0; slot < ownerOf.Length; slot++)
        {
            if (Volatile.Read(ref ownerOf[slot]) == endpoint.Number) Interlocked.CompareExchange(ref ownerOf[slot], Unknown, (short)endpoint.Number);
        }
    }

    private Endpoint? Meet(string address)
    {
        int colon = address.LastIndexOf(':');
        if (colon < 0) (address, colon) = ($"{address}:80", address.Length); // a Location without a port
        string host = address[..colon].Trim('[', ']');
        int port = int.Parse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture);
        if (Array.Find(endpoints, known => known.Name == address) is { } met) return met;
        if (!IPAddress.TryParse(host, out IPAddress? ip))
        {
            IPAddress[] found = AddressRace.ResolveAsync(host, CancellationToken.None).GetAwaiter().GetResult();
            ip = Choose([.. found.OrderBy(one => one.AddressFamily)], port);
        }

        lock (gate)
        {
            if (endpoints.FirstOrDefault(known => known.Name == address) is { } known) return known;
            if (endpoints.Length == MaxEndpoints) return null;
            var endpoint = new Endpoint(endpoints.Length, address, new IPEndPoint(ip, port), login);
            endpoints = [.. endpoints, endpoint];
            return endpoint;
        }
    }

    /// <summary>Returns the address of a name that accepts a connection, or the first if none does.</summary>
    private static IPAddress Choose(IPAddress[] addresses, int port)
    {
        if (addresses.Length == 1) return addresses[0];
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            (Socket socket, IPAddress address) = AddressRace.ConnectAsync(addresses, port, timeout.Token).GetAwaiter().GetResult();
            socket.Dispose();
            return address;
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException)
        {
            return addresses[0];
        }
    }
}
