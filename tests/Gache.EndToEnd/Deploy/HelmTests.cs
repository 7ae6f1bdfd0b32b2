using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Deploy;

/// <summary>Runs the commands that the chart renders as processes. The tests are explicit, because Debian has no <c>helm</c>.</summary>
public sealed class HelmTests
{
    private const string Password = "an-old-password";
    private const string Domain = $".{Manifest.Namespace}.svc";

    [Theory(Explicit = true)]
    [InlineData(5, "passwordSecret=login", Password)]
    [InlineData(3, "passwordSecret=login,tls.secret=tls,tls.clientCertificates=optional", Password)]
    [InlineData(3, "keySecret=key", null)]
    [InlineData(3, "keySecret=key,backup.userSecret=user", null)]
    [InlineData(3, "keySecret=key,backup.userSecret=user,tls.secret=tls,tls.clientCertificates=required", null)]
    public async Task The_jobs_keep_the_last_backups_and_restore_the_latest_for_all_pods(int voters, string secret, string? password)
    {
        string values = $"voters={voters},{secret},backup.enabled=true,backup.keep=2";
        Manifest running = await RenderAsync(values), restoring = await RenderAsync($"{values},restore=latest");
        Yaml backup = running["CronJob"]["spec"]["jobTemplate"];
        await using DeployedNodes nodes = await StartAsync(running, password);
        await nodes.OneShardAsync(voters);
        Assert.Equal(0, await RunAsync(nodes, running["Job"])); // it tries the volume, and leaves no file
        bool hasKey = backup["spec"]["template"]["spec"]["volumes"].Items.Any(volume => volume["name"].Text == "key");
        Assert.Equal(secret == "keySecret=key", hasKey);
        if (password is null && !hasKey)
        {
            const string AddUser = "cd /backup-user; gache key show \"$0\" --ca cluster.ca; "
                + "gache access add backup --read '' --observe --at 0.0.0.0:8000 --as \"$0\" > backup.curl";
            Assert.Equal(0, await nodes.RunAsync(0, ["sh", "-ec", AddUser, "/key/cluster.key"]));
        }

        foreach (byte[] value in Enumerable.Range(1, 3).Select(night => Encoding.UTF8.GetBytes($"night {night}")))
        {
            await Wait.ForAnswerAsync(() => nodes.Client.SendAsync(HttpMethod.Post, $"{nodes.Url(1)}/key/a", value));
            Assert.Equal(0, await RunAsync(nodes, backup));
        }

        string[] copies = Directory.GetFiles(nodes.Here(0, "/backups"));
        Assert.Equal(2, copies.Length);
        await nodes.StopAsync(Wait.Deadline);
        Assert.NotEqual(0, await RunAsync(nodes, backup));
        Assert.Equal(copies, Directory.GetFiles(nodes.Here(0, "/backups")));
        Assert.NotEqual(0, await RunAsync(nodes, restoring["Job"])); // the volume still has data

        for (int i = 0; i < voters; i++) Directory.Delete(nodes.Here(i, "/data/gache"), recursive: true);
        Assert.Equal(0, await RunAsync(nodes, restoring["Job"]));
        await nodes.StartAsync();

        await nodes.OneShardAsync(voters);
        Assert.Equal("night 3", (await Wait.ForAnswerAsync(() => nodes.Client.SendAsync(HttpMethod.Get, $"{nodes.Url(2)}/key/a"))).Text);
        Assert.Equal(0, await RunAsync(nodes, backup)); // the job's user has come back, too

        for (int night = 0; night < 2; night++) Assert.Equal(0, await RunAsync(nodes, backup));
        string kept = Assert.Single(Directory.GetFiles(nodes.Here(0, "/backups"), "old-cluster-*"));
        Assert.EndsWith(Path.GetFileName(copies.Max(StringComparer.Ordinal)), kept, StringComparison.Ordinal);
        await nodes.StopAsync(Wait.Deadline);
        Directory.Delete(nodes.Here(0, "/data/gache"), recursive: true);
        Assert.NotEqual(0, await RunAsync(nodes, restoring["Job"])); // "latest" does not choose between two clusters
    }

    [Theory(Explicit = true)]
    [InlineData("onePerHost=false", null)]
    [InlineData("passwordSecret=login,tls.secret=tls,tls.clientCertificates=optional", Password)]
    [InlineData("keySecret=key,backup.userSecret=user", null)]
    public async Task The_init_job_creates_the_cluster_and_may_run_again(string secret, string? password)
    {
        Manifest manifest = await RenderAsync($"{secret},bootstrap=manual,init=true");
        Assert.All(manifest.PodsOf(), pod => Assert.Equal("manual", pod.Environment["GACHE_BOOTSTRAP"]));

        await using DeployedNodes nodes = await StartAsync(manifest, password, started => RunAsync(started, manifest["Job"]));

        await nodes.OneShardAsync(voters: 3);
        Assert.Equal(0, await RunAsync(nodes, manifest["Job"]));
    }

    [Theory(Explicit = true)]
    [InlineData("passwordSecret=login", Password)]
    [InlineData("keySecret=key", null)]
    public async Task The_init_job_restores_each_shard_with_its_slots(string secret, string? password)
    {
        string values = $"{secret},shards=2,bootstrap=manual,backup.enabled=true";
        Manifest first = await RenderAsync($"{secret},shards=2,bootstrap=manual,init=true"), running = await RenderAsync(values);
        Manifest restoring = await RenderAsync($"{secret},shards=2,bootstrap=manual,init=true,initFrom=latest");
        await using DeployedNodes nodes = await StartAsync(first, password, started => RunAsync(started, first["Job"]));
        await Wait.ForAnswerAsync(() => nodes.Client.SendAsync(HttpMethod.Post, $"{nodes.Url(1)}/key/a", "kept"u8.ToArray()));
        await nodes.SlotsOfShardsAsync(node: 0, count: 2);
        string[] move = ["sh", "-ec", "gache cluster move 15495 --to $0 --yes --at 0.0.0.0:8000", nodes.Here(3, "0.0.0.0:8000")];
        Dictionary<string, string> login = new() { [password is null ? "GACHE_LOGIN" : "GACHE_PASSWORD"] = password ?? "/key/cluster.key" };
        Assert.Equal(0, await nodes.RunAsync(0, move, login));
        Assert.Equal(0, await RunAsync(nodes, running["CronJob"]["spec"]["jobTemplate"]));
        Assert.NotEqual(0, await RunAsync(nodes, restoring["Job"])); // the pods still have data
        await nodes.StopAsync(Wait.Deadline);
        for (int i = 0; i < 6; i++) Directory.Delete(nodes.Here(i, "/data/gache"), recursive: true);

        await nodes.StartAsync(() => RunAsync(nodes, restoring["Job"]));

        int[] slots = await nodes.SlotsOfShardsAsync(node: 1, count: 2);
        Assert.Equal([16_383, 1], slots);
        Assert.Equal("kept", (await Wait.ForAnswerAsync(() => nodes.Client.SendAsync(HttpMethod.Get, $"{nodes.Url(2)}/key/a"))).Text);
    }

    [Theory(Explicit = true)]
    [InlineData("passwordSecret=login", Password)]
    [InlineData("keySecret=key", null)]
    public async Task The_job_of_applications_adds_them_and_follows_their_values_and_secrets(string secret, string? password)
    {
        const string First = "the-first-password-of-the-shop", Second = "the-second-password-of-the-shop";
        string values = $"{secret},applications[0].name=pages,applications[0].secret=pages,applications[0].spread=true,"
            + "applications[0].evict=it's:,applications[1].name=shop,applications[1].secret=shop";
        Manifest manifest = await RenderAsync($"{values},applications[1].memory=8MiB,applications[1].forbid={{keys,config|set}}");
        await using DeployedNodes nodes = await StartAsync(manifest, password);
        await File.WriteAllTextAsync(nodes.Here(0, "/passwords/pages"), "too short", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(nodes.Here(0, "/passwords/shop"), First, TestContext.Current.CancellationToken);

        Assert.NotEqual(0, await RunAsync(nodes, manifest["Job"]));
        Assert.Matches("""passwords":1,"memoryBytes":8388608,.*"forbid":\["config.set","keys"]""", await ReadAsync("shop"));

        await File.WriteAllTextAsync(nodes.Here(0, "/passwords/pages"), $"{First}-pages", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(nodes.Here(0, "/passwords/shop"), $"{Second}\n{First}\n", TestContext.Current.CancellationToken);
        Assert.Equal(0, await RunAsync(nodes, (await RenderAsync($"{values},applications[1].suspended=true"))["Job"]));
        Assert.Matches("""passwords":2,"memoryBytes":0,.*"suspended":true,"forbid":\[]""", await ReadAsync("shop"));
        Assert.Matches("""evict":"[^"]*it's:.*"spread":true""", await ReadAsync("pages"));

        async Task<string> ReadAsync(string name) => (await nodes.Client.SendAsync(HttpMethod.Get, $"{nodes.Url(1)}/apps/{name}")).Text;
    }

    [Fact(Explicit = true)]
    public async Task The_archive_and_its_restore_get_the_bucket_and_only_the_restore_gets_the_key()
    {
        const string Bucket = "s3://copies/shop";
        const string Values = $"keySecret=key,backup.userSecret=user,archive.address={Bucket},archive.secret=aws";
        Yaml archive = (await RenderAsync(Values))["Deployment"]["spec"]["template"]["spec"];
        Yaml restore = (await RenderAsync($"{Values},restore={Bucket}"))["Job"]["spec"]["template"]["spec"];

        foreach ((Yaml pod, string variable, string names) in new[] { (archive, "ARCHIVE", "user"), (restore, "FILE", "key data backups") })
        {
            Yaml container = Assert.Single(pod["containers"].Items);
            Assert.Equal(Bucket, Manifest.VariablesOf(container, "job")[variable]);
            Assert.Equal("aws", Assert.Single(container["envFrom"].Items)["secretRef"]["name"].Text);
            Assert.Equal(names, string.Join(' ', pod["volumes"].Items.Select(volume => volume["name"].Text)));
        }

        Assert.False(restore["volumes"].Items[^1].Has("persistentVolumeClaim"));
    }

    [Fact(Explicit = true)]
    public async Task With_local_reads_each_pod_holds_a_lease_and_shows_the_zone_of_its_label()
    {
        await using DeployedNodes nodes = await StartAsync(await RenderAsync("profile=redis,localReads=true"), password: null);

        for (int pod = 0; pod < 3; pod++)
        {
            using RespClient client = await RespClient.OpenAsync(IPEndPoint.Parse(nodes.Here(pod, "0.0.0.0:8000")));
            Assert.EndsWith(pod == 0 ? "[]]" : $"\"zone-{pod}\"]", await client.AskAsync("HELLO"), StringComparison.Ordinal);
            await Wait.UntilAsync("the pod reads under a lease", async () =>
            {
                for (int read = 0; read < 10; read++) await client.AskAsync("GET", "a");
                return (await nodes.Client.SendAsync(HttpMethod.Get, $"{nodes.Url(pod)}/metrics")).Text.Split('\n')
                    .Any(line => line.StartsWith("gache_server_leased_reads", StringComparison.Ordinal) && line.Split(' ')[1] != "0");
            });
        }
    }

    [Fact(Explicit = true)]
    public async Task A_pod_is_a_Sentinel_and_shows_its_metrics_only_after_a_login()
    {
        Manifest manifest = await RenderAsync(
            "passwordSecret=login,sentinel.enabled=true,sentinel.name=jobs,monitoring.enabled=true,monitoring.tokenSecret=token");
        await using DeployedNodes nodes = await StartAsync(manifest, Password);

        using RespClient sentinel = await RespClient.OpenAsync(IPEndPoint.Parse(nodes.Here(1, "0.0.0.0:26379")));
        await sentinel.AskAsync("AUTH", Password);
        await Wait.UntilAsync("the Sentinel names a master", async () =>
            (await sentinel.AskLineAsync("SENTINEL GET-MASTER-ADDR-BY-NAME jobs")).Contains("8000", StringComparison.Ordinal));

        string metrics = nodes.Url(1) + manifest["PodMonitor"]["spec"]["podMetricsEndpoints"].Items[0]["path"].Text;
        using var anonymous = new Client();
        Assert.Equal(401, (await anonymous.SendAsync(HttpMethod.Get, metrics)).Status);
        Assert.Equal(200, (await nodes.Client.SendAsync(HttpMethod.Get, metrics)).Status);
        Assert.Equal(200, (await anonymous.SendAsync(HttpMethod.Get, $"{nodes.Url(1)}/readyz")).Status);
    }

    [Theory(Explicit = true)]
    [InlineData("passwordSecret=login", Password)]
    [InlineData("keySecret=key", null)]
    public async Task A_higher_number_of_shards_changes_no_pod_and_adds_a_shard_to_the_cluster(string secret, string? password)
    {
        Manifest one = await RenderAsync(secret), two = await RenderAsync($"{secret},shards=2");
        Assert.Equal(one.PodsOf().SelectMany(pod => pod.Arguments), two.PodsOf().Take(3).SelectMany(pod => pod.Arguments));
        await using DeployedNodes nodes = two.Deploy(Domain, password);
        await File.WriteAllTextAsync(nodes.Here(0, "/login/password"), Password, TestContext.Current.CancellationToken);
        await nodes.StartMoreAsync(3);

        await nodes.StartMoreAsync(3);

        int[] slots = await nodes.SlotsOfShardsAsync(node: 1, count: 2);
        Assert.Equal([16_384, 0], slots);
        await nodes.AllServeAsync();
    }

    [Theory(Explicit = true)]
    [InlineData("shards=0", "shards")]
    [InlineData("init=true", "bootstrap=manual")]
    [InlineData("initFrom=latest", "bootstrap=manual")]
    [InlineData("keySecret=key,archive.address=s3://copies/shop", "backup.userSecret")]
    [InlineData("tls.clientCertificates=required", "tls.secret")]
    [InlineData("applications[0].name=shop,applications[0].secret=shop", "passwordSecret")]
    [InlineData("passwordSecret=login,applications[0].name=shop", "secret")]
    [InlineData("voters=4", "voters")]
    [InlineData("backup.keep=0", "keep")]
    [InlineData("passwordSecrets=login", "passwordSecrets")]
    [InlineData("keySecret=key,monitoring.enabled=true", "monitoring.tokenSecret")]
    public async Task A_wrong_value_is_refused_by_its_name(string values, string name)
    {
        await using ChildProcess helm = StartHelm(values);

        Assert.NotEqual(0, await helm.ExitAsync());
        Assert.Contains(name, $"{helm.Errors}", StringComparison.Ordinal);
    }

    private static ChildProcess StartHelm(string values) =>
        new("helm", "helm", ["template", "store", "deploy/helm", "--namespace", Manifest.Namespace, "--set", values], ServerBinary.Root);

    private static async Task<Manifest> RenderAsync(string values)
    {
        await using ChildProcess helm = StartHelm(values);
        Assert.Equal(0, await helm.ExitAsync());
        return new Manifest(Yaml.Parse("the chart", $"{helm.Output}"));
    }

    private static async Task<DeployedNodes> StartAsync(Manifest manifest, string? password, Func<DeployedNodes, Task<int>>? init = null)
    {
        DeployedNodes nodes = manifest.Deploy(Domain, password);
        try
        {
            const string FromWindows = $"\uFEFF{Password}\r\na new one\r\n";
            await File.WriteAllTextAsync(nodes.Here(0, "/login/password"), FromWindows, TestContext.Current.CancellationToken);
            WriteCertificate(nodes, manifest.PodsOf().Count());
            await nodes.StartMoreAsync(manifest.PodsOf().Count(), init is null ? null : () => init(nodes));
            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    /// <summary>Writes the files of cert-manager's self-signed issuer.</summary>
    private static void WriteCertificate(DeployedNodes nodes, int count)
    {
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=store", secret, HashAlgorithmName.SHA256);
        var hosts = new SubjectAlternativeNameBuilder();
        for (int i = 0; i < count; i++) hosts.AddIpAddress(IPAddress.Parse(nodes.Here(i, "0.0.0.0")));
        request.CertificateExtensions.Add(hosts.Build());
        using X509Certificate2 made = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        File.WriteAllText(nodes.Here(0, "/certs/tls.crt"), made.ExportCertificatePem());
        File.WriteAllText(nodes.Here(0, "/certs/ca.crt"), made.ExportCertificatePem());
        File.WriteAllText(nodes.Here(0, "/certs/tls.key"), secret.ExportECPrivateKeyPem());
    }

    private static Task<int> RunAsync(DeployedNodes nodes, Yaml job)
    {
        Yaml container = Assert.Single(job["spec"]["template"]["spec"]["containers"].Items);
        return nodes.RunAsync(0, container["command"].Texts, container.Has("env") ? Manifest.VariablesOf(container, "job") : null);
    }
}
