using System.Collections;
using System.Net;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Options;
using Gache.Store.Settings;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks the defaults and the parsing of options.</summary>
public sealed class OptionsTests
{
    [Theory]
    [InlineData(null, null, "127.0.0.1:8000")]
    [InlineData(" 8001\r", "", "127.0.0.1:8001")]
    [InlineData("8001", "10.0.0.1", "10.0.0.1:8001")]
    [InlineData(null, "10.0.0.1, ::1", "[::1]:8000")]
    [InlineData(null, "0.0.0.0", "127.0.0.1:8000")]
    [InlineData(null, "::", "127.0.0.1:8000")]
    [InlineData("tcp://10.0.0.1:80", null, "127.0.0.1:8000")]
    public void The_variables_of_a_node_tell_where_it_is_reached_on_its_machine(string? port, string? listen, string address) =>
        Assert.Equal(address, LocalNode.Address(new Hashtable { ["GACHE_PORT"] = port, ["GACHE_LISTEN"] = listen }).ToString());

    [Fact]
    public void A_node_that_is_given_none_takes_neither_eviction_nor_notifications_from_its_cluster()
    {
        ServerOptions options = Read("--raft-addr", "127.0.0.1:7000", "--evict", "None", "--redis-notify", "none");

        Assert.Null(options.Defaults.Evict);
        Assert.Equal(
            ["--redis-mode", "--routing", "--redis-flush", "--redis-reads", "--count-downtime", "--overflow", "--max-data"],
            options.Taken.Select(option => option.Name));
    }

    [Theory]
    [InlineData("all", "--overflow")]
    [InlineData("all", "--overflow", "--max-memory", "1GiB")]
    [InlineData("all", "-p", "8001", "--overflow=Yes")]
    [InlineData(null, "--overflow", "off")]
    [InlineData(null, "--overflow", "Disabled")]
    [InlineData(null, "--overflow=none")]
    [InlineData("db0/bull:*,db2/*", "--overflow", "bull:", "--overflow", "db2")]
    public void Overflow_is_a_switch_that_still_takes_a_list(string? keys, params string[] args) =>
        Assert.Equal(keys == "all" ? Gache.Store.Eviction.CacheKeys.All.ToString() : keys, Read(args).Defaults.Overflow?.ToString());

    [Theory]
    [InlineData("--count-downtime=false")]
    [InlineData("--count-downtime", "off")]
    [InlineData("--COUNT_DOWNTIME", "=", "No\r")]
    [InlineData("--count-downtime=0", "--ACCESS-LOG")]
    public void A_switch_that_is_turned_off_on_the_command_line_wins_over_its_variable_and_the_cluster(params string[] line)
    {
        ServerOptions options = Read(new Hashtable { ["GACHE_COUNT_DOWNTIME"] = "true" }, ["--raft-addr", "127.0.0.1:7000", .. line]);

        Assert.False(options.Defaults.CountsDowntime);
        Assert.DoesNotContain("--count-downtime", options.Taken.Select(option => option.Name));
    }

    [Theory]
    [InlineData("--redis-reads=fast", "--redis-reads 'fast' is not valid: use quorum, lease or follower-lease")]
    [InlineData("--count-downtime=maybe", "--count-downtime 'maybe' is not valid: use true or false")]
    [InlineData("--count-downtime never", "To turn a switch off, add =false, as in --redis-flush=false")]
    [InlineData("--count-downtime=false --prot 1", "--prot is not an option of gache, but --port is")]
    public void A_wrong_value_of_a_choice_or_a_switch_is_refused_with_the_right_form(string line, string reason) =>
        Assert.Contains(reason, CommandLine.Read(line.Split(' '), new Hashtable(), "1.2.3").Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("7", null)]
    [InlineData("\" 604800\"\r", null)]
    [InlineData("0", 0)]
    [InlineData("7s", 7)]
    public void The_time_of_the_history_needs_a_unit_unless_it_is_zero(string value, int? seconds)
    {
        CommandLineResult[] both =
        [
            CommandLine.Read(["--keep-log", value], new Hashtable(), "1.2.3"),
            CommandLine.Read([], new Hashtable { ["GACHE_KEEP_LOG"] = value }, "1.2.3"),
        ];

        Assert.All(both, line => Assert.Equal(
            (seconds, seconds is null),
            ((int?)line.Options?.KeepLog.TotalSeconds, line.Text.Contains("add a unit", StringComparison.Ordinal))));
    }

    [Fact]
    public void Without_options_one_durable_node_serves_loopback()
    {
        ServerOptions options = Read();

        Assert.Equal(8000, options.Port);
        Assert.Empty(options.Listen); // empty means both loopback addresses
        Assert.Equal(new HostPort("127.0.0.1", 8000), options.AdvertisedApi);
        Assert.Null(options.AdvertisedRaft);
        Assert.Empty(options.RaftJoin);
        Assert.Equal(Path.Combine(Environment.CurrentDirectory, "gache-data", "8000"), options.RaftDir);
        Assert.Null(options.MaxValueBytes);
        Assert.Null(options.MaxMemoryBytes);
        Assert.Equal(TimeSpan.FromSeconds(5), options.RequestTimeout);
        Assert.Equal((LogLevel.Information, LogFormat.Auto), (options.LogLevel, options.LogFormat));
    }

    [Fact]
    public void The_three_commands_of_the_original_program_are_accepted()
    {
        ServerOptions first = Read("--raft-addr", "127.0.0.1:7001", "--raft-dir", "./tmp/node1", "-p", "8001");
        ServerOptions second = Read("--raft-addr", "127.0.0.1:7002", "--raft-dir", "./tmp/node2", "-p", "8002", "--raft-join", "127.0.0.1:8001");

        Assert.Equal((new HostPort("127.0.0.1", 7001), 0), (first.AdvertisedRaft, first.RaftJoin.Count));
        Assert.Equal(Path.Combine(Environment.CurrentDirectory, "tmp/node1"), first.RaftDir);
        Assert.Equal((new HostPort("127.0.0.1", 8002), new HostPort("127.0.0.1", 8001)), (second.AdvertisedApi, Assert.Single(second.RaftJoin)));
    }

    /// <summary>
    /// All nodes have identical arguments, so a node's own address is on its list. The addresses may be in one option or in several.
    /// </summary>
    [Theory]
    [InlineData("--raft-join", "127.0.0.1:8000, gache.test:8000,127.0.0.1:8002")]
    [InlineData("--raft-join", "127.0.0.1:8000", "--raft-join", "gache.test:8000,127.0.0.1:8000", "--raft-join", "127.0.0.1:8002")]
    public void The_list_of_nodes_to_join_may_contain_the_node_itself(params string[] join) => Assert.Equal(
        [new("127.0.0.1", 8000), new("gache.test", 8000), new("127.0.0.1", 8002)], Read(["--raft-addr", "127.0.0.1:7001", .. join]).RaftJoin);

    [Theory]
    [InlineData("--shards 2 --raft-join a:1,b:1,c:1", "cannot split the 3")]
    [InlineData("--shards 2", "--shards needs --raft-join")]
    [InlineData("--shards 0 --raft-join a:1,b:1", "from 1 to")]
    [InlineData("--shards 2 --raft-join a:1,b:1 --add-to c:1", "only one of these options")]
    [InlineData("--add-to a:1 --raft-join a:1,b:1", "the new shard itself")]
    [InlineData("--add-to a:1 --cluster-slot none", "remove --cluster-slot")]
    public void A_plan_that_cannot_work_is_refused_with_its_reason(string line, string reason)
    {
        CommandLineResult result = CommandLine.Read(["--raft-addr", "127.0.0.1:7001", .. line.Split(' ')], new Hashtable(), "1.2.3");

        Assert.Contains(reason, $"{result}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--data-dir", "--join")]
    [InlineData("--DATA_DIR", "-join")]
    public void The_usual_names_for_the_folder_and_the_nodes_to_join_are_accepted(string folder, string join)
    {
        ServerOptions options = Read("--raft-addr", "127.0.0.1:7001", folder, "/data", join, "a.test:1", "--raft-join", "b.test:1");

        Assert.Equal("/data", options.RaftDir);
        Assert.Equal([new("a.test", 1), new("b.test", 1)], options.RaftJoin);
    }

    [Fact]
    public void The_number_of_names_to_join_is_limited()
    {
        string[] many = [.. Enumerable.Range(1, OptionTable.MostJoinAddresses + 1).Select(port => $"127.0.0.1:{port}")];
        Assert.Equal(OptionTable.MostJoinAddresses, Read("--raft-addr", "127.0.0.1:7001", "--raft-join", string.Join(',', many[1..])).RaftJoin.Count);
        Assert.Contains("at most 32 addresses", CommandLine.Read(["--raft-addr", "127.0.0.1:7001", "--raft-join", string.Join(',', many)], new Hashtable(), "1.2.3").Text, StringComparison.Ordinal);
    }

    /// <summary>Otherwise the node would serve an empty database and keep its data where nobody looks for it.</summary>
    [Theory]
    [InlineData("\"/data\"", "quotes")]
    [InlineData("'/data'", "quotes")]
    [InlineData("/data\r", "control character")]
    [InlineData("/data ", "space")]
    [InlineData("$HOME/data", "full path")]
    [InlineData("~/data", "full path")]
    public void A_folder_name_that_is_probably_a_mistake_is_refused_with_the_reason(string folder, string cause)
    {
        CommandLineResult refused = CommandLine.Read([], new Hashtable { ["GACHE_RAFT_DIR"] = folder }, "1.2.3");
        Assert.Equal(64, refused.ExitCode);
        Assert.Contains(cause, refused.Text, StringComparison.Ordinal);
        Assert.DoesNotContain('\r', refused.Text);
    }

    /// <summary>An earlier version created the folder, and it has the data.</summary>
    [Fact]
    public void A_folder_with_an_odd_name_that_exists_is_used()
    {
        string odd = Directory.CreateDirectory($"{Path.GetTempPath()}gache-{Guid.NewGuid()} ").FullName;
        try
        {
            Assert.Equal(odd, Read("--raft-dir", odd).RaftDir);
        }
        finally
        {
            Directory.Delete(odd);
        }
    }

    [Fact]
    public void Every_option_is_also_a_variable_and_the_flag_wins()
    {
        string[] switches =
        [
            "insecure-cluster", "insecure-api", "access-log", "redis-flush", "sentinel-open", "spare", "client-certificate-user",
            "count-downtime",
        ];
        var good = new Dictionary<string, string>
        {
            ["port"] = "8007", ["listen"] = "0.0.0.0", ["advertise"] = "node7.test", ["raft-addr"] = "0.0.0.0:7007", ["raft-dir"] = "/data",
            ["raft-join"] = "node8.test:8008", ["insecure-cluster"] = "true", ["max-value"] = "2MiB", ["max-memory"] = "2GiB",
            ["max-command-time"] = "30s",
            ["unix-socket"] = "/run/gache.sock", ["unix-socket-mode"] = "660", ["idle-timeout"] = "5m", ["subscriber-buffer"] = "64mb",
            ["request-timeout"] = "1500ms", ["allowed-hosts"] = "a.test, B.test", ["allow-origin"] = "http://App.test:80/",
            ["log-level"] = "debug", ["log-format"] = "json", ["cluster-port"] = "9007", ["cluster-slot"] = "0-99,200",
            ["cluster-members"] = "node7.test:9007, node8.test:9008", ["routing"] = "redirect",
            ["access-log"] = "true", ["slow-request"] = "2s", ["log-keys"] = "none", ["otlp-endpoint"] = "http://127.0.0.1:4318",
            ["cluster-key"] = "/keys/cluster.key", ["api-certificate"] = "/keys/api.pem", ["insecure-api"] = "true", ["requirepass"] = "a",
            ["sentinel-port"] = "26379", ["sentinel-name"] = "Jobs", ["sentinel-advertise"] = "out.test:36379", ["sentinel-open"] = "true",
            ["evict"] = "cache:*,DB2", ["keep-log"] = "7d", ["keep-log-size"] = "20GiB", ["replica-reads"] = "Stale",
            ["close-clients-after"] = "3s", ["spare"] = "true", ["zone"] = "EU-1a", ["replace-after"] = "45s",
            ["api-certificate-key"] = "tls.key", ["api-ca"] = "ca.crt", ["client-certificates"] = "Optional",
            ["client-certificate-user"] = "true", ["bootstrap"] = "Manual",
            ["voters"] = "5", ["priority"] = "0", ["redis-reads"] = "Follower-Lease", ["count-downtime"] = "on", ["profile"] = "none",
            ["overflow"] = "bull:,db2", ["max-data"] = "20GiB",
            ["redis-mode"] = "standalone", ["redis-flush"] = "true", ["redis-notify"] = "Ex", ["election-timeout"] = "1s",
        };
        string[] names = [.. good.Keys, "requirepass-file", "shards", "add-to", "temporary"]; // they do not go with the others
        Assert.Equal(OptionTable.Rows.Where(row => row.IsShown).Select(row => row.Name).Order(), names.Order());

        var environment = new Hashtable();
        foreach ((string name, string value) in good) environment["GACHE_" + name.Replace('-', '_').ToUpperInvariant()] = value;
        ServerOptions fromVariables = Read(environment);
        ServerOptions fromFlags = Read([.. good.SelectMany(pair => (string[])(switches.Contains(pair.Key) ? ["--" + pair.Key] : ["--" + pair.Key, pair.Value]))]);

        foreach (ServerOptions options in (ServerOptions[])[fromVariables, fromFlags])
        {
            Assert.Equal([IPAddress.Any], options.Listen);
            Assert.Equal(new SentinelOptions(26379, "Jobs", new HostPort("out.test", 36379), IsOpen: true), options.Sentinel);
            Assert.Equal("db0/cache:*,db2/*", options.Defaults.Evict?.ToString());
            Assert.Equal(TimeSpan.FromSeconds(3), options.CloseClientsAfter);
            Assert.True(options.HasStaleReplicaReads);
            Assert.Equal((RedisReads.FollowerLease, true), (options.Defaults.Reads, options.Defaults.CountsDowntime));
            Assert.Equal((TimeSpan.FromDays(7), 20L << 30), (options.KeepLog, options.KeepLogBytes));
            Assert.Equal((true, "eu-1a", TimeSpan.FromSeconds(45)), (options.IsSpare, options.Zone, options.ReplaceAfter));
            Assert.Equal((RedisMode.Standalone, true), (options.RedisMode, options.Defaults.AllowsFlush));
            Assert.Equal((new HostPort("node7.test", 8007), new HostPort("node7.test", 7007)), (options.AdvertisedApi, options.AdvertisedRaft));
            Assert.Equal((new HostPort("0.0.0.0", 7007), new HostPort("node8.test", 8008)), (options.RaftListen, Assert.Single(options.RaftJoin)));
            Assert.Equal(("/data", 2 << 20, 2L << 30), (options.RaftDir, options.MaxValueBytes, options.MaxMemoryBytes));
            Assert.Equal(TimeSpan.FromMilliseconds(1_500), options.RequestTimeout);
            Assert.Equal(TimeSpan.FromSeconds(30), options.Defaults.MaxCommandTime);
            Assert.Equal(TimeSpan.FromSeconds(1), options.ElectionTimeout);
            Assert.Equal(["a.test", "b.test"], options.AllowedHosts);
            Assert.Equal(["http://app.test"], options.AllowedOrigins);
            Assert.Equal((LogLevel.Debug, LogFormat.Json), (options.LogLevel, options.LogFormat));
            Assert.Equal(new Uri("http://127.0.0.1:4318"), options.OtlpEndpoint);
            Assert.Equal((true, TimeSpan.FromSeconds(2), LoggedKeys.None), (options.IsAccessLogged, options.SlowRequest, options.LoggedKeys));
            Assert.Equal((new HostPort("0.0.0.0", 9007), new HostPort("node7.test", 9007)), (options.ClusterListen, options.AdvertisedCluster));
            Assert.Equal(("/keys/cluster.key", "/keys/api.pem", true), (options.ClusterKeyFile, options.ApiCertificateFile, options.AllowsInsecureApi));
            Assert.Equal(
                ("0-99,200", 2, RoutingMode.Redirect),
                (options.ClusterSlots!.ToString(), options.ClusterMembers.Count, options.Defaults.Routing));
        }

        Assert.Equal(9, Read(environment, "-p", "9").Port);
    }

    /// <summary>The key is the leave to listen beyond loopback, because strangers are refused.</summary>
    [Fact]
    public void With_the_key_all_ports_may_listen_beyond_loopback_and_requests_are_forwarded()
    {
        ServerOptions options = Read("--raft-addr", "10.0.0.1:7001", "--cluster-port", "9001", "--cluster-key", "cluster.key");
        Assert.Equal(
            (new HostPort("10.0.0.1", 7001), new HostPort("10.0.0.1", 9001), RoutingMode.Proxy),
            (options.RaftListen, options.ClusterListen, options.AutoRouting));
        Assert.Equal(Path.Combine(Environment.CurrentDirectory, "cluster.key"), options.ClusterKeyFile);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1", "--listen", "::1")]
    [InlineData("::1", "--raft-addr", "[::1]:7001")]
    [InlineData("127.0.0.2", "--listen", "127.0.0.2")]
    [InlineData("127.0.0.1", "--listen", "::", "--advertise", "2001:db8::1")]
    [InlineData("::", "--listen", "::", "--advertise", "db1.test", "--insecure-cluster")]
    [InlineData("0.0.0.0", "--listen", "0.0.0.0", "--advertise", "db1.test", "--insecure-cluster")]
    public void The_cluster_port_listens_where_the_node_is_advertised(string host, params string[] args) =>
        Assert.Equal(new HostPort(host, 9001), Read(["--cluster-port", "9001", .. args]).ClusterListen);

    [Fact]
    public void An_unknown_option_is_named_with_where_to_look()
    {
        CommandLineResult line = CommandLine.Read(["--raft-adr", "127.0.0.1:7001"], new Hashtable(), "1.2.3");
        Assert.Contains("--raft-adr", line.Text, StringComparison.Ordinal);
        Assert.EndsWith("; see gache --help\n", line.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_invalid_port_is_named_as_the_mistake()
    {
        CommandLineResult line = CommandLine.Read(["--raft-addr", "localhost:99999"], new Hashtable(), "1.2.3");
        Assert.Contains("a port from 1 to 65535", line.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Raft_and_api_may_have_one_port_number_on_different_addresses_only()
    {
        Assert.Equal(8000, Read("--raft-addr", "127.0.0.2:8000").RaftListen!.Value.Port);
        CommandLineResult line = CommandLine.Read(["--raft-addr", "127.0.0.1:8000"], new Hashtable(), "1.2.3");
        Assert.Contains("--raft-addr 127.0.0.1:8000 uses the same port as this node's API (-p 8000)", line.Text, StringComparison.Ordinal);
    }

    /// <summary>Options in another common spelling mean the same.</summary>
    [Theory]
    [InlineData("--RAFT_ADDR", "127.0.0.1:7001", "--Raft-Join=a:1,b:2", "--port", "8001")]
    [InlineData("\u2013raft-addr", "127.0.0.1:7001", "-raft-join", "a:1,b:2", "-P", "8001")] // as text programs write dashes
    [InlineData("--raft-addr", "=", "127.0.0.1:7001", "--raft-join", "=a:1,b:2", "--port=", "8001")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "a:1,", "b:2", "--port", "8001")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "a:1", ",", "b:2,", "--port", "8001")]
    [InlineData("--raft-addr 127.0.0.1:7001", "--raft-join a:1,b:2", "--port 8001")] // as lists of arguments in YAML have it
    [InlineData("--raft-addr", "127.0.0.1:7001\r", "--raft-join", "a:1,b:2", "--port", "8001", "\r")]
    [InlineData("--raft-addr", "'127.0.0.1:7001'", "--raft-join", "\"a:1\", \"b:2\"", "--port", "\"8001\"")]
    [InlineData("--raft-addr", "127.0.0.1:7001\r", "--raft-join", "a:1; b:2,\r\n", "--port", " 8001 ")]
    [InlineData("--raft-addr", "http://127.0.0.1:7001/", "--raft-join", "http://a:1/ http://b:2", "--port", "8001")]
    public void Common_spellings_of_options_and_lists_are_taken(params string[] args)
    {
        ServerOptions options = Read(args);
        Assert.Equal((new HostPort("127.0.0.1", 7001), 8001), (options.RaftListen, options.Port));
        Assert.Equal([new("a", 1), new("b", 2)], options.RaftJoin);
    }

    /// <summary>Files with variables may keep quotes, and those from Windows a carriage return.</summary>
    [Fact]
    public void Common_spellings_of_values_are_taken()
    {
        ServerOptions options = Read(
            new Hashtable
            {
                ["GACHE_PORT"] = "\"8001\"\r", ["GACHE_LOG_LEVEL"] = "WARNING", ["GACHE_LOG_FORMAT"] = "JSON", ["GACHE_ACCESS_LOG"] = "Yes", ["GACHE_MAX_MEMORY"] = "512Mi",
                ["GACHE_REQUEST_TIMEOUT"] = "1.5 sec", ["GACHE_SLOW_REQUEST"] = "1m30s", ["GACHE_CLUSTER_SLOT"] = "0 - 99, 200", ["GACHE_LISTEN"] = "localhost",
                ["GACHE_ADVERTISE"] = "fd00::1", ["GACHE_ROUTING"] = "Redirect", ["GACHE_RAFT_DIR"] = "/data",
            },
            "--insecure-cluster=true");
        Assert.Equal((8001, LogLevel.Warning, LogFormat.Json, true, 512L << 20), (options.Port, options.LogLevel, options.LogFormat, options.IsAccessLogged, options.MaxMemoryBytes));
        Assert.Equal((TimeSpan.FromSeconds(1.5), TimeSpan.FromSeconds(90), "0-99,200"), (options.RequestTimeout, options.SlowRequest, options.ClusterSlots!.ToString()));
        Assert.Empty(options.Listen); // empty means both loopback addresses, if there are two
        Assert.Equal(
            (new HostPort("fd00::1", 8001), RoutingMode.Redirect, true),
            (options.AdvertisedApi, options.AutoRouting, options.AllowsInsecureCluster));
    }

    [Theory]
    [InlineData("--raft-adr is not an option of gache, but --raft-addr is", "--raft-adr", "127.0.0.1:7001")]
    [InlineData("but --raft-join is", "--raftjoin", "127.0.0.1:7001")]
    [InlineData("but --cluster-slot is", "--cluster-slots=0-99")]
    [InlineData("--bind is not an option of gache, but --listen is", "--bind", "0.0.0.0")]
    [InlineData("--no-such-thing is not an option of gache; see", "--no-such-thing")]
    [InlineData("a list with commas", "--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8001", "127.0.0.1:8002")]
    [InlineData("fractions are not allowed", "--max-value", "1.5MB")]
    [InlineData("its own directory", "--temporary", "--raft-dir", "/data")]
    [InlineData("cannot be combined with --raft-addr", "--temporary", "--raft-addr", "127.0.0.1:7001")]
    [InlineData("cannot be combined with --cluster-port", "--temporary", "--cluster-port", "9001")]
    [InlineData("--port 0 cannot be combined with", "-p", "0", "--unix-socket", "/s", "--raft-addr", "127.0.0.1:7001")]
    [InlineData("octal", "--unix-socket", "/s", "--unix-socket-mode", "680")]
    [InlineData("set the port with --port", "--listen", "127.0.0.1:8001")]
    [InlineData("0.0.0.0 and :: mean all", "--listen", "*")]
    [InlineData("with a port needs brackets, as in [::1]:7001", "--raft-addr", "::1:7001")]
    [InlineData("'8002': the host is missing", "--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8001,8002")]
    [InlineData("brackets", "--advertise", "fd00::1:8001")]
    [InlineData("equals sign", "--raft-dir", "=/data")]
    [InlineData("Start with --cluster-key", "--raft-addr", "10.0.0.1:7001")]
    [InlineData("needs --api-certificate", "--api-certificate-key", "tls.key")]
    [InlineData("needs --api-certificate", "--api-ca", "ca.crt", "--client-certificates", "required")]
    [InlineData("needs --api-ca", "--api-certificate", "api.pem", "--client-certificates", "optional")]
    [InlineData("needs --client-certificates", "--api-certificate", "api.pem", "--client-certificate-user")]
    public void Each_invalid_value_is_refused_with_its_cause(string words, params string[] args)
    {
        CommandLineResult refused = CommandLine.Read(args, new Hashtable(), "1.2.3");
        Assert.Equal(64, refused.ExitCode);
        Assert.Contains(words, refused.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--unknown")]
    [InlineData("--port")]
    [InlineData("-p", "0")]
    [InlineData("-p", "65536")]
    [InlineData("-p", "80a")]
    [InlineData("-p", "")]
    [InlineData("-p", "1", "-p", "2")]
    [InlineData("extra")]
    [InlineData("@file")]
    [InlineData("--listen", "somewhere")]
    [InlineData("--listen", "1")]
    [InlineData("--listen", ",")]
    [InlineData("--listen", "0.0.0.0")]
    [InlineData("--listen", "::")]
    [InlineData("--advertise", "0.0.0.0")]
    [InlineData("--advertise", "a b")]
    [InlineData("--advertise", "http://a")]
    [InlineData("--raft-addr", "7001")]
    [InlineData("--raft-addr", "127.0.0.1:0")]
    [InlineData("--raft-addr", "10.0.0.1:7001")]
    [InlineData("--raft-addr", "0.0.0.0:7001", "--insecure-cluster")]
    [InlineData("--raft-addr", "node1.test:7001")]
    [InlineData("--raft-addr", "127.0.0.1:8000")]
    [InlineData("--raft-addr", "localhost:8001", "-p", "8001")]
    [InlineData("--raft-addr", "0.0.0.0:8000", "--insecure-cluster", "--advertise", "node1.test")]
    [InlineData("--raft-addr", "10.0.0.1:8000", "--insecure-cluster", "--listen", "0.0.0.0")]
    [InlineData("--raft-dir", "")]
    [InlineData("--raft-join", "127.0.0.1:8001")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", ",")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8001,8002")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8001,0.0.0.0:8002")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8001", "127.0.0.1:8002")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8000,127.0.0.1:8000")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8000", "--raft-join", "127.0.0.1:8000")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "ftp://127.0.0.1:8001")]
    [InlineData("--raft-addr", "127.0.0.1:7001", "--raft-join", "127.0.0.1:8000")]
    [InlineData("--max-value", "0")]
    [InlineData("--slow-request", "1ms")]
    [InlineData("--slow-request", "6m")]
    [InlineData("--log-keys", "all")]
    [InlineData("--otlp-endpoint", "127.0.0.1:4318")]
    [InlineData("--otlp-endpoint", "http://127.0.0.1:4318/v1/traces")]
    [InlineData("--max-value", "15MiB")]
    [InlineData("--max-value", "15MB")]
    [InlineData("--max-memory", "1MiB")]
    [InlineData("--max-memory", "99999999999GiB")]
    [InlineData("--election-timeout", "100ms")]
    [InlineData("--election-timeout", "500")]
    [InlineData("--request-timeout", "50ms")]
    [InlineData("--request-timeout", "6m")]
    [InlineData("--request-timeout", "-5s")]
    [InlineData("--allowed-hosts", "a:1")]
    [InlineData("--allow-origin", "app.test")]
    [InlineData("--allow-origin", "http://app.test/page")]
    [InlineData("--insecure-cluster", "maybe")]
    [InlineData("--insecure-cluster", "never")]
    [InlineData("--log-level", "loud")]
    [InlineData("--log-format", "xml")]
    [InlineData("--cluster-port", "0")]
    [InlineData("--cluster-port", "8000")]
    [InlineData("--cluster-slot", "100-0")]
    [InlineData("--cluster-slot", "0-16384")]
    [InlineData("--cluster-members", "a")]
    [InlineData("--cluster-members", "0.0.0.0:9001")]
    [InlineData("--routing", "sometimes")]
    [InlineData("--routing", "proxy")]
    public void What_is_not_possible_is_one_line_and_exit_code_64(params string[] args)
    {
        CommandLineResult result = CommandLine.Read(args, new Hashtable(), "1.2.3");

        Assert.Null(result.Options);
        Assert.Equal(64, result.ExitCode);
        Assert.StartsWith("gache: ", result.Text, StringComparison.Ordinal);
        Assert.Equal(result.Text.Length - 1, result.Text.IndexOf('\n', StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("GACHE_PROT", "8000")]
    [InlineData("GACHE_PASSWORD_FILE", "x")]
    [InlineData("GACHE_PORT", "tcp://10.0.0.1:8000")]
    [InlineData("GACHE_REQUIRE_PASS", "x")]
    [InlineData("GACHE_CLUSTER_SLOT", "1-0")]
    [InlineData("GACHE_PORT", "x")]
    public void An_invalid_variable_is_an_error_that_names_it(string name, string value)
    {
        CommandLineResult result = CommandLine.Read([], new Hashtable { [name] = value }, "1.2.3");
        Assert.Equal(64, result.ExitCode);
        Assert.Contains(name, result.Text, StringComparison.Ordinal);
        if (name == "GACHE_PROT") Assert.Contains("but GACHE_PORT is", result.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GACHE_URL")]
    [InlineData("GACHE_VERSION")]
    [InlineData("GACHE_HOST")]
    [InlineData("GACHE_IMAGE")]
    [InlineData("gache_profile")]
    public void A_stray_variable_gets_only_a_warning(string name) =>
        Assert.Contains(name, Assert.Single(Read(new Hashtable { [name] = "tcp://cache:6379" }).Warnings), StringComparison.Ordinal);

    [Fact]
    public void Variables_of_others_and_empty_ones_are_left_alone()
    {
        ServerOptions options = Read(new Hashtable { ["PATH"] = "/bin", ["GACHE_PORT"] = "", ["GACHES"] = "x" });
        Assert.Equal(8000, options.Port);
    }

    [Fact]
    public void The_advertised_addresses_follow_from_the_options()
    {
        Assert.Equal("10.0.0.1:8000", Read("--raft-addr", "10.0.0.1:7001", "--insecure-cluster").AdvertisedApi.ToString());
        Assert.Equal("10.0.0.5:8000", Read("--listen", "10.0.0.5").AdvertisedApi.ToString());
        Assert.Equal("a.test:80", Read("--listen", "::", "--advertise", "a.test:80").AdvertisedApi.ToString());
        Assert.Equal("[fd00::1]:8000", Read("--advertise", "[fd00::1]").AdvertisedApi.ToString());
        Assert.Equal([IPAddress.IPv6Any], Read("--listen", "0.0.0.0,::", "--advertise", "a").Listen);
        Assert.Equal("[::1]:7001", Read("--raft-addr", "[::1]:7001").AdvertisedRaft.ToString());
        Assert.Equal("localhost:7001", Read("--raft-addr", "localhost:7001").AdvertisedRaft.ToString());
    }

    [Fact]
    public void Help_and_version_are_answers_on_stdout()
    {
        CommandLineResult help = CommandLine.Read(["--help"], new Hashtable(), "1.2.3");
        Assert.Equal((0, true), (help.ExitCode, help.WantsHelp));
        Assert.Equal(new CommandLineResult(null, "gache 1.2.3\n", 0), CommandLine.Read(["--version"], new Hashtable(), "1.2.3"));
    }

    [Fact]
    public void Options_for_programs_work_and_are_not_shown()
    {
        Assert.False(Read().StopsWithStdin);
        Assert.True(Read("--stop-with-stdin").StopsWithStdin);
        Assert.DoesNotContain("stop-with-stdin", OptionsMarkdown.Write(), StringComparison.Ordinal);
    }

    /// <summary>The manual's table of options is generated from the table in the code.</summary>
    [Fact]
    public void The_manual_shows_all_options()
    {
        string page = File.ReadAllText(SourceFiles.PathOf("docs/options.md"));
        int begin = page.IndexOf(OptionsMarkdown.Begin, StringComparison.Ordinal);
        int end = page.IndexOf(OptionsMarkdown.End, StringComparison.Ordinal) + OptionsMarkdown.End.Length;
        string shown = begin < 0 || end < begin ? "" : page[begin..end];

        Assert.True(shown == OptionsMarkdown.Write(), $"docs/options.md must have this, word for word:\n{OptionsMarkdown.Write()}");
    }

    private static ServerOptions Read(params string[] args) => Read(new Hashtable(), args);

    private static ServerOptions Read(Hashtable environment, params string[] args)
    {
        CommandLineResult result = CommandLine.Read(args, environment, "1.2.3");
        Assert.True(result.Options is not null, result.Text);
        return result.Options;
    }
}
