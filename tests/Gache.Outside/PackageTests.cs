using System.IO.Compression;
using System.Runtime.Versioning;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Installs the packages on a machine without this clone, and uses them there.</summary>
/// <remarks>
/// The packages contain the programs that the other tests run, and some of these need .NET. To test real ones, set <c>GACHE_PACKAGES</c> to
/// a folder that <c>./gache package</c> made. Then the machine has no .NET.
/// </remarks>
[UnsupportedOSPlatform("windows")]
public sealed class PackageTests : IClassFixture<PackageTests.Made>
{
    private readonly Made made;

    public PackageTests(Made made) => this.made = made;

    [Fact]
    public Task The_archive_is_unpacked_and_runs() => RunAsync($"tar -C /opt -xzf /packages/*x64.tar.gz\n{FreshMachine.Use("/opt/gache-*/bin/gache")}");

    [Fact]
    public Task The_archive_installs_the_same_service_as_the_Debian_package_and_starts_nothing() => RunAsync($"""
        tar -C /opt -xzf /packages/*x64.tar.gz
        mkdir -p /var/lib/gache/lost+found # as on a disk that is mounted there
        /opt/gache-*/install --service
        rm -r /opt/gache-*
        id gache
        test "$(stat -c '%U %a' /var/lib/gache)" = 'gache 700'
        test -f /etc/gache/gache.env
        systemd-analyze verify /etc/systemd/system/gache*
        test ! -e /etc/systemd/system/multi-user.target.wants/gache.service
        {FreshMachine.Use("gache")}
        """);

    [Fact]
    public Task The_Debian_package_brings_a_user_a_unit_and_a_data_folder_and_starts_nothing() => RunAsync($"""
        mkdir -p /var/lib/gache/lost+found # as on a disk that is mounted there
        apt-get install -y --no-install-recommends /packages/*.deb
        id gache
        test "$(stat -c '%U %a' /var/lib/gache)" = 'gache 700'
        test -f /usr/lib/systemd/system/gache.service
        test -f /etc/needrestart/conf.d/gache.conf
        test ! -e /etc/systemd/system/multi-user.target.wants/gache.service
        {FreshMachine.Use("gache")}
        mkdir -p /run/systemd/system /var/lib/gache-backup
        touch /var/lib/gache/data /var/lib/gache-backup/latest.gache
        printf '#!/bin/sh\necho "$*" >>/tmp/asked\n' >/usr/sbin/systemctl
        chmod +x /usr/sbin/systemctl
        apt-get purge -y gache | tee /tmp/purged
        grep 'disable --now .*gache-backup.timer' /tmp/asked
        grep /var/lib/gache-backup /tmp/purged
        test ! -e /usr/bin/gache
        test -e /var/lib/gache/data
        """);

    [Fact]
    public Task Each_package_has_the_manual_and_the_licences() => RunAsync("""
        tar -tzf /packages/*x64.tar.gz >/tmp/archive
        dpkg-deb -c /packages/*.deb >/tmp/debian
        python3 -m zipfile -l /packages/gache.*.nupkg >/tmp/tool
        for package in archive debian tool; do
            for file in LICENSE THIRD-PARTY-NOTICES.txt docs/ui.png deploy/systemd/README.md; do grep -F $file /tmp/$package; done
        done
        """);

    [Theory]
    [InlineData("Gache.Client", false)]
    [InlineData("Gache.Extensions", true)]
    public async Task A_library_has_its_own_assembly_and_needs_no_part_of_the_server(string name, bool needsClient)
    {
        string package = Directory.GetFiles(made.Folder, $"{name}.*.nupkg").Single();
        using ZipArchive zip = await ZipFile.OpenReadAsync(package, TestContext.Current.CancellationToken);
        using var spec = new StreamReader(await zip.GetEntry($"{name}.nuspec")!.OpenAsync(TestContext.Current.CancellationToken));
        string text = await spec.ReadToEndAsync(TestContext.Current.CancellationToken);

        string[] files = [.. zip.Entries.Select(entry => entry.FullName).Where(file => file.StartsWith("lib/", StringComparison.Ordinal))];
        Assert.Equal([$"lib/net11.0/{name}.dll", $"lib/net11.0/{name}.xml"], files.Order(StringComparer.Ordinal));
        Assert.Equal(needsClient ? 1 : 0, text.Split("<dependency id=\"Gache.").Length - 1);
    }

    /// <summary>Real packages get all checks. The programs of the other tests are not built as those of a package are.</summary>
    [Fact]
    public async Task Lintian_finds_no_error_in_the_Debian_package()
    {
        const string Checks = "debian/changelog,debian/copyright,debian/copyright/apache-notice,fields/mail-address,libraries/embedded";
        string package = Directory.GetFiles(made.Folder, "*.deb").Single();
        string[] only = Environment.GetEnvironmentVariable("GACHE_PACKAGES") is { Length: > 0 } ? [] : ["--check-part", Checks];
        await using var lintian = new ChildProcess("lintian", "/usr/bin/lintian", [.. only, "--fail-on", "error", package], made.Folder);

        Assert.True(await lintian.ExitAsync(TimeSpan.FromMinutes(5)) == 0, lintian.Log.ToString());
    }

    [Fact]
    public async Task The_dotnet_tool_is_installed_from_the_folder_and_runs()
    {
        using var folder = new TestFolder();
        await InstallToolAsync(folder, made.Folder);

        await FreshMachine.RunAsync(folder, folder["tools"], made.NotThere, FreshMachine.Use("/packages/gache"));
    }

    [Fact]
    public async Task The_dotnet_tool_says_how_to_install_gache_where_it_has_no_program()
    {
        using var folder = new TestFolder();
        string package = Directory.GetFiles(made.Folder, "gache.*.nupkg").Single();
        string other = Path.Combine(Directory.CreateDirectory(folder["other"]).FullName, Path.GetFileName(package));
        File.Copy(package, other);
        using (ZipArchive zip = await ZipFile.OpenAsync(other, ZipArchiveMode.Update, TestContext.Current.CancellationToken))
        {
            foreach (ZipArchiveEntry entry in zip.Entries.Where(entry => entry.FullName.StartsWith("tools/any/linux-x64/", StringComparison.Ordinal)).ToArray()) entry.Delete();
        }

        await InstallToolAsync(folder, Path.GetDirectoryName(other)!);

        await using var gache = new ChildProcess("gache", folder["tools/gache"], [], folder.Path);
        Assert.Equal(69, await gache.ExitAsync(TimeSpan.FromMinutes(1)));
        Assert.Contains("./gache install", gache.Log.ToString(), StringComparison.Ordinal);
    }

    private static async Task InstallToolAsync(TestFolder folder, string source)
    {
        // NuGet caches packages by name and version, so it could return one of an earlier run.
        var environment = new Dictionary<string, string> { ["NUGET_PACKAGES"] = folder["kept"], ["DOTNET_CLI_HOME"] = folder.Path, ["DOTNET_NOLOGO"] = "1" };
        await using var install = new ChildProcess("install", "dotnet", ["tool", "install", "gache", "--tool-path", folder["tools"], "--source", source], folder.Path, environment);
        Assert.True(await install.ExitAsync(TimeSpan.FromMinutes(5)) == 0, install.Log.ToString());
    }

    private async Task RunAsync(string script)
    {
        using var folder = new TestFolder();
        await FreshMachine.RunAsync(folder, made.Folder, made.NotThere, script);
    }

    /// <summary>The packages, which are made once for all tests of the class.</summary>
    public sealed class Made : IAsyncLifetime
    {
        private readonly TestFolder folder = new();

        /// <summary>The folder with the packages.</summary>
        public string Folder { get; private set; } = "";

        /// <summary>Folders that do not exist on the machine where the packages are installed.</summary>
        public string NotThere { get; private set; } = ServerBinary.Root;

        public async ValueTask InitializeAsync()
        {
            if (Environment.GetEnvironmentVariable("GACHE_PACKAGES") is { Length: > 0 } real)
            {
                (Folder, NotThere) = (Path.GetFullPath(real, ServerBinary.Root), $"{ServerBinary.Root} {FreshMachine.Dotnet}");
                return;
            }

            Folder = folder["packages"];
            const string Native = "runtimes/linux-x64"; // the folder beside it has the libraries of all other platforms
            string bench = Path.GetDirectoryName(ServerBinary.Bench)!;
            TestFolder.Copy(Path.Combine(bench, Native), folder[$"programs/{Native}"]);
            string[] files = [.. Directory.GetFiles(bench), .. Directory.GetFiles(Path.GetDirectoryName(ServerBinary.Cli)!)];
            foreach (string file in files) File.Copy(file, Path.Combine(folder["programs"], Path.GetFileName(file)), overwrite: true);
            await using var package = new ChildProcess(
                "package", Path.Combine(ServerBinary.Root, "gache"), ["package", "--programs", folder["programs"], "--out", Folder], folder.Path);
            Assert.True(await package.ExitAsync(TimeSpan.FromMinutes(5)) == 0, package.Log.ToString());
        }

        public ValueTask DisposeAsync()
        {
            folder.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
