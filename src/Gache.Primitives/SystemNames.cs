using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Gache.Primitives;

/// <summary>Asks the system for the addresses of a host name. The calls block.</summary>
/// <remarks>
/// For the machine's own name, <see cref="Dns"/> adds the addresses of all interfaces, also those of containers and link-local ones.
/// Other machines do not get these for the name, so a node must not listen there.
/// </remarks>
public static unsafe partial class SystemNames
{
    private const int Inet = 2;
    private const int Inet6 = 10;

    /// <summary>Returns the addresses at which to reach a host.</summary>
    /// <exception cref="SocketException">The name is unknown, or the name servers do not answer.</exception>
    public static IPAddress[] LookUp(string host)
    {
        if (!string.Equals(host, Dns.GetHostName(), StringComparison.OrdinalIgnoreCase)) return Dns.GetHostAddresses(host);
        IPAddress[] exact = LookUpExactly(host);
        if (!Array.TrueForAll(exact, IPAddress.IsLoopback)) return exact;

        // If /etc/hosts maps the name to loopback, the address that other machines know is among those of the interfaces.
        return [.. Dns.GetHostAddresses(host).Where(static ip => !ip.IsIPv6LinkLocal)];
    }

    /// <summary>Returns only what the system says, without link-local addresses. It is empty after a failure, and outside Linux.</summary>
    public static IPAddress[] LookUpExactly(string host)
    {
        AddressEntry anyFamily = default;
        AddressEntry* first;
        if (!OperatingSystem.IsLinux() || GetAddresses(host, null, &anyFamily, &first) != 0) return [];
        List<IPAddress> found = [];
        for (AddressEntry* entry = first; entry is not null; entry = entry->Next)
        {
            var socketAddress = new ReadOnlySpan<byte>(entry->Address, entry->AddressLength);
            if (entry->Family == Inet) found.Add(new IPAddress(socketAddress.Slice(4, 4)));
            if (entry->Family == Inet6) found.Add(new IPAddress(socketAddress.Slice(8, 16)));
        }

        FreeAddresses(first);
        return [.. found.Where(static ip => !ip.IsIPv6LinkLocal).Distinct()];
    }

    [LibraryImport("libc", EntryPoint = "getaddrinfo", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetAddresses(string host, string? service, AddressEntry* hints, AddressEntry** first);

    [LibraryImport("libc", EntryPoint = "freeaddrinfo")]
    private static partial void FreeAddresses(AddressEntry* first);

    /// <summary>Linux's <c>struct addrinfo</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct AddressEntry
    {
        public int Flags;
        public int Family;
        public int SocketType;
        public int Protocol;
        public int AddressLength;
        public byte* Address;
        public byte* CanonicalName;
        public AddressEntry* Next;
    }
}
