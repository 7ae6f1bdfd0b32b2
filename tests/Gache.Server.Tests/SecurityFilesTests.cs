using System.Collections;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Keys;
using Gache.Primitives.Tests.Files;
using Gache.Replication;
using Gache.Server.Hosting;
using Gache.Server.Options;
using Gache.Server.Tls;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>The files of the key and of the API's certificate change while a node runs.</summary>
public sealed class SecurityFilesTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-tls-");
    private readonly ClusterKey first = ClusterKey.Create();

    public SecurityFilesTests() => Write(first.ToSecretPem());

    private string KeyFile => Path.Combine(folder.FullName, "cluster.key");

    private string CertificateFile => Path.Combine(folder.FullName, "api.pem");

    [Theory]
    [InlineData(null)]
    [InlineData("\r\n")]
    [InlineData("a\nb\nc")]
    public void A_password_file_that_cannot_be_used_changes_nothing_until_it_is_repaired(string? broken)
    {
        Write("old");
        Assert.Null(SecurityFiles.ReadPasswords(KeyFile, hasKey: false, out Passwords? old));
        using var files = new SecurityFiles(
            Read(["--requirepass-file", KeyFile]) with { Passwords = old }, null, NullLogger.Instance, TimeProvider.System);
        files.Dispose(); // only this test polls
        if (broken is null) File.Delete(KeyFile);
        else Write(broken);
        files.Look();
        Assert.Equal(AlarmCode.PasswordFile, Assert.Single(files.Alarms).Code);
        Assert.Equal(["old"], files.Required!.Current.All);

        Write("n"); // the writer has only begun
        files.Look();
        Assert.Equal(["old"], files.Required.Current.All);

        Write("\uFEFFnew\r\nold\r\n");
        files.Look();
        files.Look();
        Assert.Empty(files.Alarms);
        Assert.Equal(["new", "old"], files.Required.Current.All);
    }

    [Fact]
    public void A_new_key_is_used_and_a_half_written_one_only_causes_a_warning()
    {
        (SecurityFiles files, ApiSecurity security) = Open();
        using (files)
        {
            Assert.Empty(files.Alarms);
            ClusterKey both = first.WithNewPair();
            Write(both.ToSecretPem()[..^40]);
            files.Look();
            Assert.Contains("keeps its current key", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
            Assert.Equal(first.Digits, security.Keys!.Current.Digits);

            Write(both.ToSecretPem());
            files.Look();
            Assert.Empty(files.Alarms);
            Assert.Equal(both.Digits, security.Keys.Current.Digits);
        }
    }

    [Fact]
    public async Task A_key_and_a_certificate_from_a_pipe_are_not_read_again()
    {
        string pipe = Fifo.Make(folder); // it has no writer any more, so another read would never end
        File.WriteAllText(CertificateFile, Certificate(10));
        Assert.True(OwnCertificate.TryRead(CertificateFile, out OwnCertificate? own, out _));
        var keys = new ClusterKeys(first);
        var certificates = new ServerCertificates(keys, [], TimeProvider.System) { Own = own };
        var security = new ApiSecurity(keys, certificates, AllowsNodesWithoutKey: false);
        ServerOptions options = Read(["--cluster-key", pipe, "--api-certificate", pipe]);

        using SecurityFiles files = await Fifo.RunAsync(
            () => new SecurityFiles(options, security, NullLogger.Instance, TimeProvider.System));

        Assert.Contains("expires in 9 days", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_signal_stops_a_node_that_waits_for_its_key_at_a_pipe()
    {
        string pipe = Fifo.Make(folder);
        using var notices = new ServiceNotices(null, TimeProvider.System, NullLogger<ServiceNotices>.Instance);
        ServerOptions options = Read(["--cluster-key", pipe]);
        var memory = MemoryPlan.Of(MemoryBound.OfProcess(), options);
        var node = new ServerProcess(options, memory, TextWriter.Null, NullLoggerFactory.Instance, notices);

        Assert.Equal(0, await Fifo.RunAsync(() => node.RunAsync(Task.FromResult(PosixSignal.SIGTERM)).GetAwaiter().GetResult()));

        await Fifo.WriteAsync(pipe, ""); // ends the thread that still waits
    }

    [Fact]
    public void A_key_that_others_can_read_causes_a_warning()
    {
        if (OperatingSystem.IsWindows()) return; // it has other permissions
        File.SetUnixFileMode(KeyFile, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        (SecurityFiles files, _) = Open();
        using (files) Assert.Contains("chmod o=", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(60, null)]
    [InlineData(15, null)] // a third of its time is left
    [InlineData(8, "expires in 7 days")]
    [InlineData(-1, "has expired")]
    public void The_expiry_of_the_operators_own_certificate_causes_a_warning(int days, string? words)
    {
        File.WriteAllText(CertificateFile, Certificate(days));
        (SecurityFiles files, ApiSecurity security) = Open("--api-certificate", CertificateFile);
        using (files)
        {
            Assert.Equal("CN=db1.lan", security.Certificates.Own!.Context.TargetCertificate.Subject);
            if (words is null) Assert.Empty(files.Alarms);
            else Assert.Contains(words, Assert.Single(files.Alarms).Text, StringComparison.Ordinal);

            File.WriteAllText(CertificateFile, Certificate(90));
            files.Look();
            Assert.Empty(files.Alarms);
            Assert.True(security.Certificates.Own!.Ends > DateTimeOffset.UtcNow.AddDays(80));
        }
    }

    [Theory]
    [InlineData("If clear text is intended, start with --insecure-api", "--listen", "0.0.0.0", "--advertise", "db1.lan")]
    [InlineData("the password and all data", "--listen", "0.0.0.0", "--advertise", "db1.lan", "--requirepass", "a")]
    [InlineData(null, "--listen", "0.0.0.0", "--advertise", "db1.lan", "--insecure-api")]
    [InlineData("can take part in this cluster", "--raft-addr", "10.0.0.1:7001", "--insecure-cluster")]
    [InlineData(null, "--raft-addr", "127.0.0.1:7001", "--insecure-cluster")]
    [InlineData(null)]
    public void Access_for_strangers_causes_a_warning_with_the_option_that_closes_it(string? words, params string[] args)
    {
        string[] warnings = [.. Exposure.WarningsOf(Read(args))];
        if (words is null) Assert.Empty(warnings);
        else Assert.Contains(words, Assert.Single(warnings), StringComparison.Ordinal);
    }

    public void Dispose() => folder.Delete(recursive: true);

    private (SecurityFiles Files, ApiSecurity Security) Open(params string[] more)
    {
        var keys = new ClusterKeys(first);
        var security = new ApiSecurity(keys, new ServerCertificates(keys, [], TimeProvider.System), AllowsNodesWithoutKey: false);
        return (new SecurityFiles(Read(["--cluster-key", KeyFile, .. more]), security, NullLogger.Instance, TimeProvider.System), security);
    }

    private static ServerOptions Read(string[] args)
    {
        CommandLineResult line = CommandLine.Read(args, new Hashtable(), "1.2.3");
        Assert.True(line.Options is not null, line.Text);
        return line.Options;
    }

    private void Write(string text)
    {
        File.WriteAllText(KeyFile, text);
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(KeyFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private static string Certificate(int days)
    {
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=db1.lan", secret, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-30), DateTimeOffset.UtcNow.AddDays(days));
        return $"{certificate.ExportCertificatePem()}\n{secret.ExportPkcs8PrivateKeyPem()}\n";
    }
}
