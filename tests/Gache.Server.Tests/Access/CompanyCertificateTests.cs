using System.Collections;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.Cli.Operate.Api;
using Gache.Client;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Replication.Node.Founding;
using Gache.Server.Http.Cluster;
using Gache.Server.Options;
using Gache.Server.Tls;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>A node works with the certificates of a company's CA, and admits only the clients that it should (P12, P13).</summary>
public sealed class CompanyCertificateTests : IDisposable
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";

    private static readonly X509Certificate2 Root = Make("root", null, isAuthority: true);
    private static readonly X509Certificate2 Middle = Make("middle", Root, isAuthority: true);
    private static readonly string[] Required = ["--client-certificates", "required"];

    private readonly string folder = Directory.CreateTempSubdirectory("gache-company-").FullName;

    public CompanyCertificateTests()
    {
        Write("ca.crt", Root.ExportCertificatePem());
        Write("trusted.crt", Middle.ExportCertificatePem());
        WritePair("tls", Make("node", Middle));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Theory]
    [InlineData("required", false)]
    [InlineData("required", true)]
    [InlineData("optional", false)]
    public async Task Only_a_valid_certificate_gets_data_and_probes_need_none(string mode, bool trustsOnlyIntermediate)
    {
        Write("trusted.crt", Root.ExportCertificatePem());
        if (trustsOnlyIntermediate) Write("ca.crt", Middle.ExportCertificatePem());
        await using TestNode node = await TestNode.StartAsync(security: Read("--client-certificates", mode));
        X509Certificate2 valid = Make("ann", Middle), namesake = Make("middle", null, isAuthority: true);
        (X509Certificate2? Shown, X509Certificate2 Issuer, string? Words)[] cases =
        [
            (valid, Middle, null),
            (null, Middle, mode == "required" ? "needs a client certificate" : null),
            (Make("ann", Middle, days: -1), Middle, "has expired"),
            (Make("ann", Middle, use: ServerUse), Middle, "clientAuth"),
            (Make("ann", null), Middle, "was not signed"),
            (Make("ann", namesake), Root, "was not signed"), // the node completes this chain by the name
            (Make("ann", namesake), namesake, "was not signed"),
            (Make("bob", valid), valid, "was not signed"),
            (Make("ann", Root), Root, trustsOnlyIntermediate ? "was not signed" : null),
        ];
        foreach ((X509Certificate2? shown, X509Certificate2 issuer, string? words) in cases)
        {
            Login login = LoginWith(shown, issuer);
            Assert.Contains(words ?? "key-not-found", await GetAsync(node, login, "/key/a"), StringComparison.Ordinal);
            Assert.StartsWith("ready", await GetAsync(node, login, "/readyz"), StringComparison.Ordinal);
            string[] replies = await AskAsync(node, login, "GET a", "AUTH default x", "SET b 1");
            if (words is null) Assert.Equal(["$-1", "+OK", "+OK"], replies);
            else Assert.All(replies, reply => Assert.Matches($"^-NOPERM .*{words}", reply));
        }
    }

    [Theory]
    [InlineData("127.0.0.1:1", true)]
    [InlineData("192.0.2.1:1", false)]
    [InlineData("192.0.2.1:1", false, "--insecure-cluster")]
    [InlineData("192.0.2.1:1", true, "--insecure-api")]
    [InlineData("127.0.0.1:2", false, "--insecure-api")]
    [InlineData("127.0.0.1:1", false, "--client-certificates", "required")]
    public void Clear_text_needs_loopback_or_an_option_and_never_passes_at_the_tls_port(string local, bool passes, params string[] args)
    {
        ApiSecurity security = Read(args);
        security = security with { Options = security.Options with { SecondPort = 2 } };

        Assert.Equal(passes, security.TakesClearTextAt(IPEndPoint.Parse(local)));
    }

    [Fact]
    public async Task Neither_a_tool_nor_a_joining_node_sends_its_password_to_a_node_that_refuses_clear_text()
    {
        await using TestNode node = await TestNode.StartAsync(security: Read(Required));
        RawAnswer careless = await node.AskAsync("GET", "/key/a", "Authorization: Bearer phrase\r\n");
        AssertProblem.Is(careless, 403, "clear-text");
        Assert.Contains("Replace that token or password", careless.Text, StringComparison.Ordinal);
        Assert.Equal(200, (await node.AskAsync("GET", "/livez")).Status);

        using HttpClient tool = NodeHttp.CreateClient(new Login("phrase"));
        using HttpClient joiner = JoinClient.CreateHttpClient(passwords: new(PasswordOptionTests.ReadFile("phrase", out _)!));
        foreach (HttpClient client in (HttpClient[])[tool, joiner])
        {
            var failure = await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync($"http://{node.EndPoint}/cluster", Cancel));
            Assert.StartsWith(ConnectFaults.NeedsTls, ConnectFaults.Describe(failure), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_name_in_a_certificate_is_the_user_while_that_user_exists()
    {
        string[] options = [.. Required, "--cluster-key", Write("cluster.key", SecuredNode.Key.ToSecretPem())];
        await using TestNode node = await TestNode.StartAsync(security: Read([.. options, "--client-certificate-user"]));
        await using TestNode unnamed = await TestNode.StartAsync(security: Read(options));
        AccessDocument users = SecuredNode.With(("ann", new AccessUser { Read = ["a"u8.ToArray()] }));
        await SecuredNode.StoreAsync(node, users);
        await SecuredNode.StoreAsync(unnamed, users);
        Assert.Contains("login-required", await GetAsync(node, LoginWith(Make("bob", Middle)), "/key/a"), StringComparison.Ordinal);
        Assert.Contains("key-not-found", await GetAsync(node, new Login(SecuredNode.Key), "/key/a"), StringComparison.Ordinal);

        Login ann = LoginWith(Make("ann", Middle));
        Assert.Contains("key-not-found", await GetAsync(node, ann, "/key/a"), StringComparison.Ordinal);
        Assert.Contains("forbidden", await GetAsync(node, ann, "/key/b"), StringComparison.Ordinal);
        Assert.Contains("login-unknown", await GetAsync(node, ann.WithPassword("wrong"), "/key/a"), StringComparison.Ordinal);
        Assert.Contains("login-required", await GetAsync(unnamed, ann, "/key/a"), StringComparison.Ordinal);
        Assert.Matches(@"^\$-1-NOPERM", string.Concat(await AskAsync(node, ann, "GET a", "GET b")));
        AccessRules rules = node.Host.Parts.Access!.Rules!;
        Grant grant = rules.FindUser("ann")!;
        Assert.Same(grant, rules.Find(new ForwardedLogin(rules.Document.Number, grant.Token, grant.Name)));

        using RespClient open = await RespClient.OpenAsync(node.EndPoint, stream => ann.SecureAsync(stream, "127.0.0.1", Cancel));
        using var http = new HttpClient(ann.Over(new SocketsHttpHandler { UseProxy = false }));
        Assert.Equal("nil", await open.AskLineAsync("GET a"));
        await http.GetStringAsync($"http://{node.EndPoint}/access/me", Cancel);

        // Her open connections must not become those of a client without a login.
        await SecuredNode.StoreAsync(node, SecuredNode.With(("anyone", new AccessUser { Read = ["b"u8.ToArray()] })));
        Assert.True(grant.HasEnded && await open.IsClosedAsync());
        using HttpResponseMessage refused = await http.GetAsync($"http://{node.EndPoint}/key/b", Cancel);
        Assert.Equal((401, true), ((int)refused.StatusCode, refused.Headers.ConnectionClose));
        Assert.StartsWith("-NOAUTH", (await AskAsync(node, ann, "GET a"))[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nodes_ask_each_other_with_their_certificates_also_while_they_change_over()
    {
        await using TestNode secure = await TestNode.StartAsync(security: Read(Required));
        await using TestNode clear = await TestNode.StartAsync();
        string key = Write("cluster.key", SecuredNode.Key.ToSecretPem());
        Assert.True(await ReportsAsync(secure, Required));
        Assert.True(await ReportsAsync(secure, "--cluster-key", key, "--insecure-cluster"));
        Assert.True(await ReportsAsync(clear, "--insecure-api"));
        Assert.False(await ReportsAsync(clear, "--insecure-cluster"));

        WritePair("tls", Make("other", Middle, use: ServerUse));
        Assert.False(await ReportsAsync(secure));
        using var files = new SecurityFiles(
            OptionsOf([.. Required, "--raft-addr", "127.0.0.1:1"]), Read(Required), NullLogger.Instance, TimeProvider.System);
        Assert.Contains("clientAuth", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);

        await using TestNode open = await TestNode.StartAsync(security: Read());
        WritePair("tls", Make("third", Middle));
        Assert.True(await ReportsAsync(open));
        Write("ca.crt", Make("another", null, isAuthority: true).ExportCertificatePem());
        Assert.False(await ReportsAsync(open));

        async Task<bool> ReportsAsync(TestNode node, params string[] args)
        {
            using HttpClient http = JoinClient.CreateHttpClient(Read(args));
            FolderReport? report = await new JoinClient(http).ReportAsync($"{node.EndPoint}", Cancel);
            Assert.NotNull(report); // a living node never looks dead
            return !report.Node.IsNone;
        }
    }

    [Fact]
    public void A_node_follows_the_link_that_Kubernetes_swaps_and_keeps_its_certificate_while_the_key_does_not_fit()
    {
        X509Certificate2 nextRoot = Make("next", null, isAuthority: true);
        Mount("..1", Make("first", Root), Root);
        foreach (string name in (string[])["tls.crt", "tls.key", "ca.crt"])
        {
            File.Delete(PathOf(name));
            File.CreateSymbolicLink(PathOf(name), $"..data/{name}");
        }

        ApiSecurity security = Read(Required);
        using var files = new SecurityFiles(OptionsOf(Required), security, NullLogger.Instance, TimeProvider.System);
        Directory.Delete(PathOf("..data"));
        Mount("..2", Make("second", nextRoot), nextRoot);
        files.Look();
        Assert.Empty(files.Alarms);

        Write("..2/tls.crt", Make("third", nextRoot).ExportCertificatePem());
        Write("..2/ca.crt", "");
        files.Look();

        Assert.Equal("CN=second", security.Certificates.Of(null, null).TargetCertificate.Subject);
        Assert.Equal("CN=next", Assert.Single(security.Certificates.Authorities!.All).Subject);
        Assert.Matches("keeps its current CAs.*belongs to another certificate", string.Concat(files.Alarms.Select(alarm => alarm.Text)));

        void Mount(string version, X509Certificate2 certificate, X509Certificate2 authority)
        {
            Directory.CreateDirectory(PathOf(version));
            WritePair($"{version}/tls", certificate);
            Write($"{version}/ca.crt", authority.ExportCertificatePem());
            Directory.CreateSymbolicLink(PathOf("..data"), version);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_clusters_key_never_signs_clients_neither_at_a_start_nor_later(bool isThroughIntermediate)
    {
        if (isThroughIntermediate) Write("ca.crt", Middle.ExportCertificatePem());
        string[] args = [.. Required, "--cluster-key", Write("cluster.key", SecuredNode.Key.ToSecretPem())];
        ApiSecurity security = Read(args);
        using var files = new SecurityFiles(OptionsOf(args), security, NullLogger.Instance, TimeProvider.System);

        Write("cluster.key", $"{Root.ExportCertificatePem()}\n{KeyOf(Root)}");
        files.Look();

        Assert.Equal(SecuredNode.Key.Digits, security.Keys!.Current.Digits);
        Assert.StartsWith(ApiAuthorities.Overlap, Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
        Assert.Equal(ApiAuthorities.Overlap, SecurityFiles.ReadSecurity(OptionsOf(args), TimeProvider.System, out _));
    }

    [Fact]
    public void An_intermediate_CA_as_the_clusters_key_is_refused_as_what_it_is()
    {
        Assert.False(ClusterKey.TryParse($"{Middle.ExportCertificatePem()}\n{KeyOf(Middle)}", out _, out string? fault));
        Assert.Contains("intermediate CA", fault, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_dotnet_client_shows_its_renewed_certificate_without_a_restart()
    {
        await using TestNode node = await TestNode.StartAsync(security: Read(Required));
        WritePair("client", Make("ann", Middle, days: -1));
        using var client = new GacheClient(new GacheClientOptions
        {
            Addresses = $"{node.EndPoint}",
            CaFile = PathOf("trusted.crt"),
            CertificateFile = PathOf("client.crt"),
            CertificateKeyFile = PathOf("client.key"),
            UsesOnlyGivenAddresses = true,
        });
        var refusal = await Assert.ThrowsAsync<GacheException>(() => client.GetAsync("a", Cancel));
        Assert.Equal("certificate-required", refusal.Code);

        WritePair("client", Make("ann", Middle));

        Assert.Null(await client.GetAsync("a", Cancel));
    }

    [Fact]
    public void The_curl_line_of_a_dry_run_has_the_login_but_not_its_password()
    {
        using var client = new ClusterClient("127.0.0.1:1", LoginWith(null).WithPassword("phrase"));

        Assert.Equal($"-K '{PathOf("client.curl")}' -u \"default:$GACHE_PASSWORD\" https://127.0.0.1:1", client.CurlTarget);
    }

    private static async Task<string> GetAsync(TestNode node, Login login, string path)
    {
        using var client = new HttpClient(login.Over(new SocketsHttpHandler { UseProxy = false }));
        using HttpResponseMessage answer = await client.GetAsync($"http://{node.EndPoint}{path}", Cancel);
        return await answer.Content.ReadAsStringAsync(Cancel);
    }

    /// <summary>Sends Redis commands whose replies have one line each.</summary>
    private static async Task<string[]> AskAsync(TestNode node, Login login, params string[] commands)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(node.EndPoint, Cancel);
        using var reader = new StreamReader(await login.SecureAsync(socket.GetStream(), "127.0.0.1", Cancel));
        await reader.BaseStream.WriteAsync(Encoding.ASCII.GetBytes(string.Join("\r\n", commands) + "\r\n"), Cancel);
        string[] replies = new string[commands.Length];
        for (int i = 0; i < replies.Length; i++) replies[i] = await reader.ReadLineAsync(Cancel) ?? "closed";
        return replies;
    }

    private static string KeyOf(X509Certificate2 certificate) => certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();

    /// <summary>All certificates have the same serial number, so that only their signatures tell namesakes apart.</summary>
    private static X509Certificate2 Make(string name, X509Certificate2? issuer, bool isAuthority = false, int days = 60, string? use = null)
    {
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", secret, HashAlgorithmName.SHA256);
        var hosts = new SubjectAlternativeNameBuilder();
        hosts.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(hosts.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, critical: true));
        if (use is not null) request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], critical: false));
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? secret);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return request.Create(issuer?.SubjectName ?? request.SubjectName, signer, now.AddDays(-2), now.AddDays(days), [1])
            .CopyWithPrivateKey(secret);
    }

    private Login LoginWith(X509Certificate2? certificate, X509Certificate2? issuer = null)
    {
        if (certificate is not null) WritePair("client", certificate, issuer);
        string lines = certificate is null ? "" : "cert = \"client.crt\"\r\n--key client.key\r\n";
        Assert.True(Login.TryRead(Write("client.curl", $"\uFEFFcacert = trusted.crt\r\n{lines}"), out Login? login, out string? why), why);
        return login;
    }

    private ServerOptions OptionsOf(string[] more) => CommandLine.Read(
        ["--api-certificate", PathOf("tls.crt"), "--api-certificate-key", PathOf("tls.key"), "--api-ca", PathOf("ca.crt"), .. more],
        new Hashtable(), "1").Options!;

    private ApiSecurity Read(params string[] more)
    {
        Assert.Null(SecurityFiles.ReadSecurity(OptionsOf(more), TimeProvider.System, out ApiSecurity? security));
        return security!;
    }

    private void WritePair(string name, X509Certificate2 certificate, X509Certificate2? issuer = null)
    {
        Write($"{name}.crt", $"{certificate.ExportCertificatePem()}\n{(issuer ?? Middle).ExportCertificatePem()}\n");
        Write($"{name}.key", KeyOf(certificate));
    }

    private string PathOf(string name) => Path.Combine(folder, name);

    private string Write(string name, string text)
    {
        UserFile.WriteText(PathOf(name), text, isSecret: true);
        return PathOf(name);
    }
}
