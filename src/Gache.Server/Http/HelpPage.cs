using System.Text;
using Gache.Node.Clients;

namespace Gache.Server.Http;

/// <summary>Answers <c>/</c> with a short help text for people who use curl.</summary>
internal sealed class HelpPage(ApiSettings settings)
{
    private readonly byte[] text = Encoding.UTF8.GetBytes(!settings.HasTls
        ? TextOf(settings.Version, settings.Passwords is null ? "curl -L" : "curl -L -u default", settings.AdvertisedApi)
        : TextOf(settings.Version, "curl -L -K ann.curl", settings.Origin)
            + "Replace ann.curl with your own login file, which gache access add creates.\n");

    /// <summary>Sends the help text.</summary>
    public Task AnswerAsync(HttpContext context) => Page.RefuseUnlessRead(context) ?? Page.SendAsync(context, Headers.PlainText, text);

    private static string TextOf(string version, string curl, string address) =>
        $"""
        gache {version}: a replicated key-value database

        {curl} -d 'some value' {address}/key/greeting      set a key (POST; PUT answers 201 if it is new)
        {curl} {address}/key/greeting                      read it; ?level=stale reads this node's copy
        {curl} -X DELETE {address}/key/greeting            remove it
        {curl} '{address}/keys?prefix=gree'                list keys; /batch and /txn handle many keys
        {curl} -d '["INCR","n"]' {address}/redis           run a Redis command

        {address}/ui         the cluster and its keys, in a browser
        {address}/cluster    the shard, its leader, its members
        {address}/top        hot and large keys, slow commands, clients
        {address}/readyz     whether this node can serve, and why not
        {address}/metrics    metrics for Prometheus
        {address}/docs       the API reference; also as /openapi.json

        -L follows redirects to the leader. Add -i to see revisions (ETag) and errors in full.

        """;
}
