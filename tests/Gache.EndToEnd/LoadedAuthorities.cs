using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;

namespace Gache.EndToEnd;

/// <summary>Reads the machine's certificate authorities before any test runs.</summary>
/// <remarks>The first TLS handshake would do that. Among many busy nodes it can take longer than a node waits for a handshake.</remarks>
internal static class LoadedAuthorities
{
    [ModuleInitializer]
    internal static void Load()
    {
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        foreach (X509Certificate2 authority in store.Certificates) authority.Dispose();
    }
}
