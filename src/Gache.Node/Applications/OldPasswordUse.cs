using System.Net;
using System.Text;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Node.Applications;

/// <summary>Finds the clients of applications' older passwords: both ends of <see cref="NodeQuestion.OldPasswords"/>.</summary>
internal static class OldPasswordUse
{
    /// <summary>Returns this node's reply.</summary>
    /// <remarks>For each client it has the application (4 bytes), the connections (4), the idle seconds (4), and the address.</remarks>
    /// <param name="rules">This node's copy of the rights; null if it has none.</param>
    /// <param name="connected">The open connections that have logged in with an old password.</param>
    /// <param name="time">The clock.</param>
    public static ReadOnlyMemory<byte> Encode(
        AccessRules? rules, IEnumerable<(int Application, IPAddress? Address)> connected, TimeProvider time)
    {
        var writer = new ByteWriter();
        var counts = connected.CountBy(static one => (one.Application, PasswordSenders.NameOf(one.Address)));
        foreach (((int id, string address), int count) in counts) Write(id, address, count, TimeSpan.Zero);

        foreach (Grant grant in rules?.OldPasswords ?? [])
        {
            foreach ((string address, long at) in grant.OldPassword?.Read() ?? [])
                Write(grant.Scope.Application, address, connections: 0, time.GetElapsedTime(at));
        }

        return writer.WrittenMemory;

        void Write(int id, string address, int connections, TimeSpan idle)
        {
            writer.WriteUInt32((uint)id);
            writer.WriteUInt32((uint)connections);
            writer.WriteUInt32((uint)idle.TotalSeconds);
            writer.WriteBlob(Encoding.UTF8.GetBytes(address));
        }
    }

    /// <summary>Asks all nodes for the clients of all old passwords.</summary>
    public static async Task<OldPasswordReport> AskAsync(AllNodes nodes)
    {
        NodeReply[] replies = await nodes.AskAsync(NodeQuestion.OldPasswords).ConfigureAwait(false);
        Dictionary<(int Id, string Address), OldPasswordClient> found = [];
        foreach (NodeReply reply in replies)
        {
            var reader = new ByteReader(reply.Body.Span);
            while (reader is { IsValid: true, Remaining: > 0 })
            {
                (int id, uint connections, uint idleSeconds) = ((int)reader.ReadUInt32(), reader.ReadUInt32(), reader.ReadUInt32());
                string address = Encoding.UTF8.GetString(reader.ReadBlob());
                found[(id, address)] = found.GetValueOrDefault((id, address)) is { } other
                    ? new(address, other.Connections + connections, Math.Min(other.IdleSeconds, idleSeconds))
                    : new(address, connections, idleSeconds);
            }
        }

        IEnumerable<string> answered = replies.Where(static one => one.Fault is null).Select(static one => one.Node);
        return new(
            found.OrderBy(static one => one.Value.IdleSeconds).ThenBy(static one => one.Key.Address, StringComparer.Ordinal)
                .ToLookup(static one => one.Key.Id, static one => one.Value),
            [.. nodes.AddressesWith(replies).Except(answered)]);
    }
}

/// <summary>A machine that uses an old password.</summary>
/// <param name="Address">Its IP address.</param>
/// <param name="Connections">Its open connections with that password, at all nodes.</param>
/// <param name="IdleSeconds">The time since it last sent the password; 0 while it has a connection.</param>
internal sealed record OldPasswordClient(string Address, long Connections, long IdleSeconds);

/// <summary>The clients of all old passwords.</summary>
/// <param name="Clients">The clients by the id of their application, the most recent first.</param>
/// <param name="SilentNodes">The API addresses of the nodes that have not replied. They may have further clients.</param>
internal sealed record OldPasswordReport(ILookup<int, OldPasswordClient> Clients, string[] SilentNodes);
