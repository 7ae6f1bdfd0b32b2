using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;

namespace Gache.Outside;

/// <summary>Lets clients of several languages log in to a node with the cluster's key, by its name and by both kinds of address.</summary>
public sealed class LoginTests : IAsyncLifetime
{
    private const string User = "ann";
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(3); // Go compiles its own library first

    /// <summary>Both programs take the file with the CA, the token, and URLs. They write "told" there and print what they read.</summary>
    private const string Python = """
        import ssl, sys, urllib.request
        trust = ssl.create_default_context(cafile=sys.argv[1])
        client = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
        for url in sys.argv[3:]:
            for body in (b"told", None):
                with client.open(urllib.request.Request(url, body, {"Authorization": "Bearer " + sys.argv[2]})) as answer:
                    if body is None: print(url, answer.read().decode())
        """;

    private const string Go = """
        package main

        import (
            "crypto/tls"
            "crypto/x509"
            "fmt"
            "io"
            "net/http"
            "os"
            "strings"
        )

        func main() {
            authority, _ := os.ReadFile(os.Args[1])
            trust := x509.NewCertPool()
            trust.AppendCertsFromPEM(authority)
            client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trust}, ForceAttemptHTTP2: true}}
            for _, url := range os.Args[3:] {
                for _, method := range []string{"PUT", "GET"} {
                    request, _ := http.NewRequest(method, url, strings.NewReader(map[string]string{"PUT": "told"}[method]))
                    request.SetBasicAuth("ann", os.Args[2])
                    answer, err := client.Do(request)
                    if err != nil {
                        panic(err)
                    }
                    body, _ := io.ReadAll(answer.Body)
                    if method == "GET" {
                        fmt.Println(url, string(body))
                    }
                }
            }
        }
        """;

    private static readonly string[] Hosts = ["localhost", "127.0.0.1", "[::1]"];

    private readonly TestFolder folder = new();
    private readonly ClusterKey key = ClusterKey.Create();
    private readonly Node node;
    private string token = "";

    public LoginTests()
    {
        File.WriteAllText(folder["cluster.key"], key.ToSecretPem());
        File.WriteAllText(folder["cluster.ca"], key.ToAuthorityPem());
        node = new Node("node", folder["node"], null, ["--cluster-key", folder["cluster.key"]]);
    }

    private string[] Urls => [.. Hosts.Select(host => $"https://{host}:{node.Port}/key/app/1")];

    public async ValueTask InitializeAsync()
    {
        await node.StartReadyAsync();
        string login = await NewUser.AddAsync(node, folder, User, "--read", "app/", "--write", "app/");
        await File.WriteAllTextAsync(folder["ann.curl"], login, TestContext.Current.CancellationToken);
        token = login.Split($"user = \"{User}:")[1].Split('"')[0];
    }

    public async ValueTask DisposeAsync()
    {
        await node.DisposeAsync();
        folder.Dispose();
    }

    [Fact]
    public async Task Curl_reads_and_writes_with_the_file_of_the_user()
    {
        foreach (string url in Urls)
        {
            await SaysAsync(Run("curl", "--noproxy", "*", "-sSK", "ann.curl", url, "-d", "told"), "");
            await SaysAsync(Run("curl", "--noproxy", "*", "-sSK", "ann.curl", url), "told");
        }
    }

    [Theory]
    [InlineData("-tls1_3", true)]
    [InlineData("-tls1_2", true)]
    [InlineData("-tls1_1", false)]
    public async Task Openssl_gets_in_with_the_present_versions_of_TLS_only(string version, bool getsIn)
    {
        await using ChildProcess client = Run("bash", "-c", $"exec openssl s_client -connect {node.Api} -servername localhost -CAfile cluster.ca -verify_return_error -brief -cipher DEFAULT@SECLEVEL=0 {version} </dev/null");
        Assert.Equal(getsIn, await client.ExitAsync(Long) == 0);
        Assert.Equal(getsIn, $"{client.Log}".Contains("Verification: OK", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Pythons_standard_client_reads_and_writes()
    {
        await File.WriteAllTextAsync(folder["ask.py"], Python, TestContext.Current.CancellationToken);
        await SaysAsync(Run("python3", ["ask.py", "cluster.ca", token, .. Urls]), string.Join('\n', Urls.Select(url => $"{url} told")));
    }

    [Fact]
    public async Task Gos_standard_client_reads_and_writes()
    {
        await File.WriteAllTextAsync(folder["ask.go"], Go, TestContext.Current.CancellationToken);
        await SaysAsync(Run("go", ["run", "ask.go", "cluster.ca", token, .. Urls]), string.Join('\n', Urls.Select(url => $"{url} told")));
    }

    private ChildProcess Run(string file, params string[] arguments) =>
        new(file, file, arguments, folder.Path, new Dictionary<string, string> { ["GOCACHE"] = GoCache.Folder, ["HOME"] = folder.Path });

    private static async Task SaysAsync(ChildProcess client, string expected)
    {
        await using (client)
        {
            Assert.True(await client.ExitAsync(Long) == 0, $"{client.Log}");
            Assert.Equal(expected, string.Join('\n', client.Output.Lines));
        }
    }
}
