using System.Collections;
using System.Net;
using Gache.Server.Hosting;
using Gache.Server.Options;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks where the raft and cluster ports of the machine db1 listen, if its name leads to loopback.</summary>
public sealed class OwnHostNameTests
{
    [Theory]
    [InlineData("db1:7000 --listen 0.0.0.0", "10.0.0.1", false, "db1")]
    [InlineData("db1:7000 --listen 0.0.0.0", "127.0.1.1", false, "0.0.0.0")]
    [InlineData("DB1.example.com:7000 --listen ::", "::1 127.0.0.1", false, "::")]
    [InlineData("db1:7000 --listen 127.0.0.1,10.0.0.1", "127.0.1.1", false, "10.0.0.1")]
    [InlineData("db1:7000 --listen 0.0.0.0", "127.0.1.1 10.0.0.1", true, "10.0.0.1")]
    [InlineData("db1:7000", "127.0.1.1", false, "db1")]
    [InlineData("alias:7000 --listen 0.0.0.0", "127.0.1.1", false, "alias")]
    [InlineData("db1:7000 --listen 0.0.0.0 --raft-join db1:8002", "127.0.1.1", true, "db1")]
    [InlineData("db1:7000 --listen 0.0.0.0 --raft-join db2:8000", "127.0.1.1", true, null)]
    [InlineData("db1:7000 --listen 10.0.0.1,10.1.0.1 --raft-join db2:8000", "127.0.1.1", false, null)]
    public void The_ports_follow_the_API_only_if_that_opens_nothing_new(string line, string addresses, bool hasLogins, string? host)
    {
        string[] arguments = ["--insecure-cluster", "--cluster-port", "9000", "--raft-addr", .. line.Split(' ')];
        ServerOptions given = CommandLine.Read(arguments, new Hashtable(), "1").Options!;

        (ServerOptions? used, _) = OwnHostName.Apply(given, hasLogins, "db1", _ => [.. addresses.Split(' ').Select(IPAddress.Parse)]);

        Assert.Equal(host, used?.RaftListen?.Host, ignoreCase: true);
        Assert.Equal(host, used?.ClusterListen?.Host, ignoreCase: true);
    }

    [Theory]
    [InlineData(false, "0.0.0.0")]
    [InlineData(true, "db1")]
    public void A_key_opens_the_raft_port_only_if_clear_text_is_refused(bool allowsClearText, string host)
    {
        string[] arguments = ["--insecure-cluster", "--raft-addr", "db1:7000", "--listen", "0.0.0.0"];
        ServerOptions given = CommandLine.Read(arguments, new Hashtable(), "1").Options!;
        given = given with { ClusterKeyFile = "key", AllowsInsecureCluster = allowsClearText };
        Assert.Equal(host, OwnHostName.Apply(given, hasLogins: true, "db1", static _ => [IPAddress.Loopback]).Options?.RaftListen?.Host);
    }
}
