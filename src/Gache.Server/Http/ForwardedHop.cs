using System.Globalization;
using Gache.Replication.Proposals;
using Gache.Store.Effects;

namespace Gache.Server.Http;

/// <summary>Marks a request that came over the cluster port, and says how many nodes have forwarded it.</summary>
/// <param name="Hops">1 for a request that came directly from the node that the client asked.</param>
/// <param name="Ticket">The ticket of a write whose sender looks for it in this shard's log; else the default.</param>
internal sealed record ForwardedHop(int Hops, TermTicket Ticket = default)
{
    /// <summary>The most times that a request is forwarded: from any node to the owner's shard, and there to its leader.</summary>
    public const int Most = 2;

    /// <summary>Returns how often the request was forwarded; 0 for a request that came from a client.</summary>
    public static int CountOf(HttpContext context) => context.Features.Get<ForwardedHop>()?.Hops ?? 0;

    /// <summary>Returns the ticket of a forwarded write; the default for any other request.</summary>
    public static TermTicket TicketOf(HttpContext context) => context.Features.Get<ForwardedHop>()?.Ticket ?? default;

    /// <summary>Returns the value of the header <see cref="Headers.Ticket"/>: the term, the process and the number.</summary>
    public static string Write(TermTicket ticket) =>
        string.Create(CultureInfo.InvariantCulture, $"{ticket.Term} {ticket.Id.Process} {ticket.Id.Number}");

    /// <summary>Reads what <see cref="Write"/> wrote. Returns null if it is malformed.</summary>
    public static TermTicket? Read(string text)
    {
        return text.Split(' ') is [var first, var second, var third]
            && TryParse(first, out ulong term) && TryParse(second, out ulong process) && TryParse(third, out ulong number)
            ? new TermTicket(new ReceiptId(process, number), term)
            : null;

        static bool TryParse(string part, out ulong value) =>
            ulong.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out value);
    }
}
