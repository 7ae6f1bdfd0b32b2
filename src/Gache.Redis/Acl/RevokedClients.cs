using System.Text;
using Gache.Commands.Channels;
using Gache.Node.Access;

namespace Gache.Redis.Acl;

/// <summary>Disconnects the clients of a deleted user, and subscribers that have lost a channel, as Redis does.</summary>
/// <remarks>P13 does not depend on it, because each command and each message is checked. It tells idle clients.</remarks>
internal static class RevokedClients
{
    /// <summary>Disconnects them all. <see cref="AclChange"/> checks its own client, which needs its reply first.</summary>
    public static void Disconnect(RedisHost server)
    {
        foreach ((_, RedisSession session) in server.Sessions)
            if (!session.IsChangingUsers && IsRevoked(session)) session.Connection.Abort();
    }

    /// <summary>Returns true if a client must be disconnected.</summary>
    public static bool IsRevoked(RedisSession session)
    {
        RedisHost server = session.Host;
        session.Login.Identify(out Grant grant);
        if (grant is { Scope.IsApplication: true, HasEnded: true }) return true;
        if (session.Login.HasLostUser && !server.Logins.Keeper.Rules!.Document.Users.ContainsKey(grant.Name)) return true;
        if (session.Subscriber is not { Count: > 0 } subscriber || server.ChannelGrantOf(grant).User.Rules is not { } rules) return false;
        return !server.Channels.TopicsOf(subscriber).All(topic => Topics.KindOf(topic) == TopicKind.Pattern
            ? rules.AllowsPattern(Encoding.UTF8.GetString(Topics.NameOf(topic)))
            : rules.AllowsChannel(Topics.NameOf(topic)));
    }
}
