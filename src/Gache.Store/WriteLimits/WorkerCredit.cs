using System.IO.Hashing;
using System.Text;

namespace Gache.Store.WriteLimits;

/// <summary>Holds what the limits know about a connection and its client. See DESIGN.md, "Clients and connections".</summary>
/// <remarks>Requests to several shards may change it at once. A lost change is harmless, so it has no lock.</remarks>
/// <param name="client">The result of <see cref="ClientOf"/>; 0 if the connection's node has not told it.</param>
/// <param name="pops">This node's table; null if it keeps none.</param>
public sealed class WorkerCredit(ulong client = 0, PoppingClients? pops = null)
{
    private const int MaxTakenBytes = 8 << 20; // unless one command takes more

    /// <summary>The client of the connection; 0 if it is not known.</summary>
    public ulong Client => client;

    /// <summary>The bytes that the connection has taken out, and not added again. Its next push may complete a move.</summary>
    public int TakenBytes { get; set; }

    /// <summary>The bytes that it has added above its ceiling, since its last growth below the limit.</summary>
    public int OverdraftBytes { get; set; }

    /// <summary>True if the client has lately shortened a list, blocked on one, or read as a consumer group.</summary>
    public bool HasPopped { get => field || pops?.Contains(client) is true; init; }

    /// <summary>Returns the number that all nodes give a client, which is an address with a login. It is never 0.</summary>
    public static ulong ClientOf(string? address, string login) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{address}\n{login}")) | 1;

    /// <summary>Returns a copy, for commands that may never commit.</summary>
    public WorkerCredit Copy() => (WorkerCredit)MemberwiseClone();

    /// <summary>Notes the outcome of a command of the connection.</summary>
    public void Note(in CreditChange change)
    {
        if (change.Pops) pops?.Note(client);
        if (change.OverdraftBytes != 0) OverdraftBytes = (int)Math.Clamp((long)OverdraftBytes + change.OverdraftBytes, 0, int.MaxValue);
        if (change.GrowthBytes == 0) return;
        long most = Math.Max(MaxTakenBytes, Math.Max(TakenBytes, -(long)change.GrowthBytes));
        TakenBytes = (int)Math.Clamp((long)TakenBytes - change.GrowthBytes, 0, Math.Min(most, int.MaxValue));
    }

    /// <summary>Returns true if the taken bytes pay for a write. A job may come back twice as large, as with a stack trace.</summary>
    internal bool PaysFor(long growthBytes) => growthBytes <= 2L * TakenBytes;
}

/// <summary>The effect of a command on its connection's <see cref="WorkerCredit"/>.</summary>
/// <param name="GrowthBytes">The bytes that it has used of the credit; negative if it has taken items out.</param>
/// <param name="OverdraftBytes">The change of <see cref="WorkerCredit.OverdraftBytes"/>.</param>
/// <param name="Pops">True if it has shortened a list, blocked on one, or read as a consumer group.</param>
public readonly record struct CreditChange(int GrowthBytes, int OverdraftBytes = 0, bool Pops = false);
