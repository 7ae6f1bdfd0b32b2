using System.Diagnostics;
using System.Runtime.Versioning;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>
/// Checks <c>./gache install</c> with a <c>dotnet</c> whose "build" makes programs that print their path and their arguments.
/// </summary>
[UnsupportedOSPlatform("windows")]
public sealed class InstallTests : IDisposable
{
    private readonly ShellScript script = ShellScript.Copy("gache", FakeSdk.Dotnet);
    private readonly DirectoryInfo home = Directory.CreateTempSubdirectory("gache-home-");

    public InstallTests()
    {
        script.Write("src/Gache.Server/Program.cs", "return 0;\n");
        script.Write("deploy/install", Repository.Read("deploy/install"), isExecutable: true);
        script.Write("deploy/shell-files", Repository.Read("deploy/shell-files"));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Installed => Path.Combine(home.FullName, ".local/bin/gache");

    private string[] Versions => Directory.GetDirectories(Path.Combine(home.FullName, ".local/lib/gache"));

    [Fact]
    public async Task An_installed_program_runs_from_any_folder_without_the_clone()
    {
        (int code, string output, string errors) = await InstallAsync();
        Assert.True(code == 0, errors);
        Assert.Empty(output);
        Assert.Contains($"as {Installed}\n", errors, StringComparison.Ordinal);
        Assert.Contains("is not on your PATH", errors, StringComparison.Ordinal);

        Directory.Move(Path.Combine(script.Folder, ".gache-build"), Path.Combine(script.Folder, "gone"));
        (code, output, _) = await script.RunAsync(Cancel, Installed, home.FullName, "cluster", "a b");
        Assert.Equal((3, $"{home.FullName}|cluster a b"), (code, output[..output.LastIndexOf('|')]));
        string share = Path.Combine(home.FullName, ".local/share");
        Assert.Equal("completion bash\n", await File.ReadAllTextAsync(Path.Combine(share, "bash-completion/completions/gache"), Cancel));
        Assert.True(File.Exists(Path.Combine(share, "man/man1/gache.1.gz")));
    }

    [Fact]
    public async Task It_installs_into_the_named_folder_even_with_a_space_and_does_not_touch_home()
    {
        (int code, _, string errors) = await InstallAsync("--to", "my programs");

        Assert.True(code == 0, errors);
        Assert.Equal(3, (await script.RunAsync(Cancel, Path.Combine(home.FullName, "my programs/bin/gache"))).Code);
        Assert.False(Directory.Exists(Path.Combine(home.FullName, ".local")));
    }

    [Fact]
    public async Task A_new_version_replaces_the_old_one_which_stays_while_it_runs()
    {
        await InstallAsync();
        string first = Assert.Single(Versions);
        ShellScript.CopyProgram("/usr/bin/sleep", Path.Combine(first, "node"));
        using Process running = script.Start(Path.Combine(first, "node"), arguments: "60");

        script.Write("src/Gache.Server/Program.cs", "return 1;\n");
        (_, _, string errors) = await InstallAsync();
        Assert.Contains($"left {first}, because something still runs from it", errors, StringComparison.Ordinal);
        Assert.Equal(2, Versions.Length);
        Assert.DoesNotContain(first, File.ResolveLinkTarget(Installed, returnFinalTarget: true)!.FullName, StringComparison.Ordinal);

        running.Kill();
        await running.WaitForExitAsync(Cancel);
        await InstallAsync();
        Assert.DoesNotContain(first, Versions);
    }

    /// <summary>Where the programs are not native code, <c>gache</c> is only .NET's launcher, and the same in each version.</summary>
    [Fact]
    public async Task An_archive_leaves_the_running_version_even_if_only_a_library_differs()
    {
        string archive = Path.Combine(script.Folder, "archive"), programs = Path.Combine(archive, "lib/gache");
        script.Write("archive/install", Repository.Read("deploy/install"), isExecutable: true);
        script.Write("archive/lib/gache/gache.dll", "one");
        ShellScript.CopyProgram("/usr/bin/sleep", Path.Combine(programs, "gache"));
        (int code, _, string errors) = await InstallArchiveAsync();
        Assert.True(code == 0, errors);
        string first = Assert.Single(Versions);
        using Process running = script.Start(Path.Combine(first, "gache"), arguments: "60");

        await InstallArchiveAsync();
        Assert.Equal(Path.Combine(first, "gache"), new FileInfo($"/proc/{running.Id}/exe").LinkTarget); // the same again replaces nothing

        script.Write("archive/lib/gache/gache.dll", "two");
        (code, _, errors) = await InstallArchiveAsync();

        Assert.True(code == 0, errors);
        Assert.Equal("one", await File.ReadAllTextAsync(Path.Combine(first, "gache.dll"), Cancel));
        Assert.Equal(2, Versions.Length);
        running.Kill();
        await running.WaitForExitAsync(Cancel);

        Task<(int Code, string Out, string Err)> InstallArchiveAsync() =>
            script.RunAsync(Cancel, "/usr/bin/env", home.FullName, $"HOME={home.FullName}", Path.Combine(archive, "install"));
    }

    /// <summary>The service runs as a user of its own.</summary>
    [Fact]
    public async Task Other_users_can_read_all_that_is_installed_whatever_the_umask_is()
    {
        WriteUnits();
        string machine = Path.Combine(home.FullName, "machine");

        (int code, _, string errors) = await script.RunAsync(
            Cancel, "/bin/bash", home.FullName, "-c", "umask 077; exec \"$0\" install --service --machine \"$1\"", script.Path, machine);

        Assert.True(code == 0, errors);
        const UnixFileMode Others = UnixFileMode.OtherRead;
        string[] closed = [.. Directory.GetFileSystemEntries(machine, "*", SearchOption.AllDirectories).Where(path => (File.GetUnixFileMode(path) & Others) == 0)];
        Assert.Empty(closed);
    }

    /// <summary>Ubuntu restarts services after it has upgraded a library. It would do so on all machines at the same time.</summary>
    [Fact]
    public async Task Needrestart_does_not_restart_the_node()
    {
        const string Ask = "our %nrconf; do $ARGV[0] // die $@; print join ',', grep { my $unit = $_; grep { $unit =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} } qw(gache.service other-gache.service gache.service.d cron.service)";

        (int code, string output, string errors) = await script.RunAsync(Cancel, "/usr/bin/perl", Repository.Root, "-e", Ask, "./deploy/systemd/gache-needrestart.conf");

        Assert.Equal((0, "gache.service", ""), (code, output, errors));
    }

    [Fact]
    public async Task A_service_gets_units_that_start_the_installed_program_and_keeps_its_options()
    {
        string[] units = WriteUnits();
        string machine = Path.Combine(home.FullName, "machine"), options = Path.Combine(machine, "etc/gache/gache.env");

        (int code, _, string errors) = await InstallAsync("--service", "--machine", machine);
        Assert.True(code == 0, errors);
        await File.WriteAllTextAsync(options, "GACHE_PORT=8001\n", Cancel);
        (code, _, errors) = await InstallAsync("--service", "--machine", machine);
        Assert.True(code == 0, errors);

        Assert.Equal(units, Directory.GetFiles(Path.Combine(machine, "etc/systemd/system")).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        string[] commands = [.. units.SelectMany(unit => File.ReadLines(Path.Combine(machine, "etc/systemd/system", unit))).Where(line => line.StartsWith("ExecStart=", StringComparison.Ordinal))];
        Assert.Contains("ExecStart=/usr/local/bin/gache --raft-dir /var/lib/gache", commands);
        Assert.DoesNotContain(commands, line => line.Contains("/usr/bin/gache", StringComparison.Ordinal));
        Assert.Equal(3, (await script.RunAsync(Cancel, Path.Combine(machine, "usr/local/bin/gache"))).Code);
        Assert.Equal("GACHE_PORT=8001\n", await File.ReadAllTextAsync(options, Cancel));
        Assert.True(File.Exists(Path.Combine(machine, "etc/needrestart/conf.d/gache.conf")));
        Assert.False(Directory.Exists(Path.Combine(home.FullName, ".local")));
    }

    [Theory]
    [InlineData(64, "'--too' is no option", "--too", "x")]
    [InlineData(64, "a service cannot run a program in /home/ann", "--service", "--to", "/home/ann")]
    [InlineData(64, "--to needs a folder", "--to")]
    [InlineData(73, "choose another folder", "--to", "/proc/none")]
    [InlineData(73, "was not made by this command", "--to", "taken")]
    public async Task An_impossible_installation_is_refused_in_one_line_before_the_build(int expected, string words, params string[] arguments)
    {
        Directory.CreateDirectory(Path.Combine(home.FullName, "taken/bin"));
        await File.WriteAllTextAsync(Path.Combine(home.FullName, "taken/bin/gache"), "another program", Cancel);

        (int code, _, string errors) = await InstallAsync(arguments);

        Assert.Equal(expected, code);
        Assert.Contains(words, Assert.Single(errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(script.Tools, "builds")));
    }

    public void Dispose()
    {
        script.Dispose();
        home.Delete(recursive: true);
    }

    /// <summary>Copies what a service needs, and returns the names of the units.</summary>
    private string[] WriteUnits()
    {
        string[] units = ["gache-archive.service", "gache-backup.service", "gache-backup.timer", "gache.service"];
        foreach (string file in units.Append("gache.env").Append("gache-needrestart.conf")) script.Write($"deploy/systemd/{file}", Repository.Read($"deploy/systemd/{file}"));
        return units;
    }

    private Task<(int Code, string Out, string Err)> InstallAsync(params string[] arguments) =>
        script.RunAsync(Cancel, "/usr/bin/env", home.FullName, [$"HOME={home.FullName}", script.Path, "install", .. arguments]);
}
