using System.Globalization;
using System.Runtime.Versioning;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Checks <c>deploy/systemd/gache.service</c> with systemd, and runs a node under its restrictions.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class SystemdTests
{
    private const string Analyze = "/usr/bin/systemd-analyze";

    /// <summary>The highest exposure that systemd still rates as OK, in tenths. Its scale is from 0 to 10.</summary>
    private const string MostExposure = "20";

    /// <summary>Settings of the unit that do not restrict the node.</summary>
    private static readonly string[] NoRestrictions =
    [
        "Type", "NotifyAccess", "EnvironmentFile", "TimeoutStartSec", "KillSignal", "KillMode", "TimeoutStopSec", "Restart", "RestartSec", "RestartPreventExitStatus", "LimitNOFILE",
    ];

    /// <summary>
    /// Settings that <see cref="Sandbox"/> and the command after it apply as systemd would, and those that the failing system calls stand
    /// for.
    /// </summary>
    private static readonly string[] Imitated =
    [
        "ExecStart", "User", "Group", "StateDirectory", "StateDirectoryMode", "UMask", "NoNewPrivileges", "CapabilityBoundingSet", "AmbientCapabilities",
        "ProtectSystem", "ProtectHome", "PrivateTmp", "PrivateDevices", "ProtectControlGroups", "ProtectKernelLogs", "ProtectKernelTunables", "ProtectProc",
        "ProtectClock", "ProtectHostname", "ProtectKernelModules", "RemoveIPC", "RestrictAddressFamilies", "RestrictNamespaces", "RestrictRealtime", "RestrictSUIDSGID",
        "LockPersonality", "SystemCallArchitectures", "SystemCallFilter", "SystemCallErrorNumber", "MemoryDenyWriteExecute",
    ];

    /// <summary>
    /// System calls that <c>SystemCallFilter</c> allows, but <c>RestrictNamespaces</c>, <c>RestrictRealtime</c> and <c>LockPersonality</c>
    /// forbid.
    /// </summary>
    private static readonly string[] Restricted = ["unshare", "setns", "sched_setscheduler", "sched_setattr", "personality"];

    /// <summary>
    /// Creates the folders of the unit in a separate mount namespace, and then runs its arguments. $1 is the folder with the programs, $2
    /// the data folder.
    /// </summary>
    private const string Sandbox = """
        set -eu
        programs=$1 data=$2
        shift 2
        mount --make-rprivate /
        mount -t tmpfs -o mode=755 tmpfs /opt
        mkdir /opt/gache
        mount --bind "$programs" /opt/gache
        mount -t tmpfs -o mode=755 tmpfs /var/lib
        mkdir /var/lib/gache
        mount --bind "$data" /var/lib/gache
        mount -t tmpfs -o mode=1777 tmpfs /var/tmp
        mkdir /var/tmp/dev
        mount -t tmpfs -o mode=755,nosuid,noexec tmpfs /var/tmp/dev
        for device in null zero full random urandom tty; do
            : >/var/tmp/dev/$device
            mount --bind /dev/$device /var/tmp/dev/$device
        done
        mkdir /var/tmp/dev/shm
        mount -t tmpfs -o mode=1777 tmpfs /var/tmp/dev/shm
        mount --move /var/tmp/dev /dev
        mount -t proc -o hidepid=invisible proc /proc
        mount --bind /proc/sys /proc/sys
        mount --bind /dev/null /proc/kmsg
        for home in /home /root /run/user; do
            if [ -d $home ]; then mount -t tmpfs -o mode=755 tmpfs $home; fi
        done
        mount -t tmpfs -o mode=1777 tmpfs /tmp
        while read -r _ _ _ _ place options _; do
            case $options,$place in
            ro,* | *,/var/lib/gache | *,/tmp | *,/var/tmp | *,/dev | *,/dev/* | *,/proc) ;;
            *) mount -o remount,bind,ro "$place" ;;
            esac
        done </proc/self/mountinfo
        cd /
        umask 0077
        exec "$@"
        """;

    private static readonly string Unit = Path.Combine(ServerBinary.Root, "deploy/systemd/gache.service");

    private static readonly (string Key, string Value)[] Service =
    [
        .. File.ReadLines(Unit).SkipWhile(line => line != "[Service]").Skip(1).TakeWhile(line => !line.StartsWith('['))
            .Where(line => line.Length > 0 && line[0] != '#').Select(line => (line[..line.IndexOf('=', StringComparison.Ordinal)], line[(line.IndexOf('=', StringComparison.Ordinal) + 1)..])),
    ];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Systemd_finds_no_fault_in_the_unit_and_little_that_it_exposes()
    {
        using var folder = new TestFolder();
        // systemd also looks for the program, which is not installed here.
        string unit = folder["gache.service"];
        await File.WriteAllTextAsync(unit, (await File.ReadAllTextAsync(Unit, Cancel)).Replace("ExecStart=/usr/bin/gache ", "ExecStart=/bin/sh ", StringComparison.Ordinal), Cancel);

        await using var verify = new ChildProcess("verify", Analyze, ["verify", "--man=no", unit], folder.Path);
        Assert.Equal(0, await verify.ExitAsync());
        Assert.False(verify.Log.Lines.Skip(1).Any(line => line.Contains("gache", StringComparison.Ordinal)), verify.Log.ToString()); // it may complain about other units, too
        await using var security = new ChildProcess("security", Analyze, ["security", "--offline=true", "--no-pager", $"--threshold={MostExposure}", unit], folder.Path);
        Assert.Equal(0, await security.ExitAsync());
    }

    [Fact]
    public async Task A_node_under_the_restrictions_of_the_unit_takes_a_write_restarts_and_has_it()
    {
        Assert.Empty(Service.Select(setting => setting.Key).Except(NoRestrictions).Except(Imitated)); // a new setting must be applied here as well
        using var folder = new TestFolder();
        using var manager = new NotifyListener($"@gache-systemd-{Guid.NewGuid():n}");
        using var client = new Client();
        int port = Ports.Free();
        string[] command = await CommandAsync(folder, manager.Address, port);
        string url = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}");

        await using (var first = new ChildProcess("first", command[0], command[1..], folder.Path))
        {
            await ReadyAsync(first, manager, count: 1);
            Assert.Equal(200, (await client.SendAsync(HttpMethod.Post, $"{url}/key/a", "v"u8.ToArray())).Status);
            AssertRestricted(first.Id);
            first.Send(UnixSignal.Terminate);
            Assert.Equal(0, await first.ExitAsync());
        }

        await using var second = new ChildProcess("second", command[0], command[1..], folder.Path);
        await ReadyAsync(second, manager, count: 2);
        Assert.Equal("v", (await client.SendAsync(HttpMethod.Get, $"{url}/key/a")).Text);
        second.Send(UnixSignal.Terminate);
        Assert.Equal(0, await second.ExitAsync());
    }

    private static string Value(string key) => Assert.Single(Service, setting => setting.Key == key).Value;

    private static Task ReadyAsync(ChildProcess node, NotifyListener manager, int count) => Wait.UntilAsync("it says that it is ready", () =>
    {
        if (node.HasExited) throw new InvalidOperationException($"it ended:\n{node.Log}");
        return Task.FromResult(manager.Told.Count(notice => notice.StartsWith("READY=1\n", StringComparison.Ordinal)) == count && manager.Status == "ready");
    });

    /// <summary>Returns the unit's command within its restrictions, and with only those variables that systemd sets.</summary>
    private static async Task<string[]> CommandAsync(TestFolder folder, string notify, int port)
    {
        const string Nobody = "65534";
        string data = folder["data"];
        Directory.CreateDirectory(data, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        await using var chown = new ChildProcess("chown", "/usr/bin/chown", [$"{Nobody}:{Nobody}", data], folder.Path);
        Assert.Equal(0, await chown.ExitAsync()); // needs root, as systemd does

        string[] allowed = [.. (await CallsOfAsync(Value("SystemCallFilter"), folder)).Except(Restricted)];
        string denied = $"!{string.Join(',', allowed.Select(call => $"?{call}"))}"; // ?: strace ignores names that this processor does not have
        string shown = $"!{string.Join(',', allowed.Where(call => call != "socket").Select(call => $"?{call}"))}";
        return
        [
            "/usr/bin/unshare", "--mount", "/bin/sh", "-c", Sandbox, "sandbox", Path.GetDirectoryName(ServerBinary.Cli)!, data,
            "/usr/bin/env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "LANG=C.UTF-8", "HOME=/home/gache", "USER=gache", $"NOTIFY_SOCKET={notify}",
            string.Create(CultureInfo.InvariantCulture, $"GACHE_PORT={port}"),
            "/usr/bin/strace", "-D", "-f", "--seccomp-bpf", "-o", "/var/tmp/calls", "-e", $"trace={shown}", "-e", $"inject={denied}:error={Value("SystemCallErrorNumber")}",
            "/usr/bin/setpriv", "--reuid", Nobody, "--regid", Nobody, "--clear-groups", "--no-new-privs", "--bounding-set=-all", "--inh-caps=-all",
            "/opt/gache/gache", .. Value("ExecStart").Split(' ')[1..], // an installed gache is a link to this program
        ];
    }

    /// <summary>Returns the names of the system calls in one of systemd's sets, including nested sets.</summary>
    private static async Task<HashSet<string>> CallsOfAsync(string set, TestFolder folder)
    {
        await using var list = new ChildProcess("calls", Analyze, ["syscall-filter", "--no-pager"], folder.Path);
        Assert.Equal(0, await list.ExitAsync());
        Dictionary<string, List<string>> sets = [];
        List<string> members = [];
        foreach (string line in list.Output.Lines.Where(line => line.Length > 0 && !line.TrimStart().StartsWith('#')))
        {
            if (line[0] == '@') sets[line] = members = [];
            else members.Add(line.Trim());
        }

        HashSet<string> calls = [];
        Add(set);
        Assert.Contains("openat", calls);
        return calls;

        void Add(string name)
        {
            if (name[0] != '@') calls.Add(name);
            else foreach (string member in sets[name]) Add(member);
        }
    }

    /// <summary>Checks the running process. Otherwise the test would also pass without the restrictions.</summary>
    private static void AssertRestricted(int process)
    {
        string[] status = File.ReadAllLines($"/proc/{process}/status");
        Assert.Contains("NoNewPrivs:\t1", status);
        Assert.Contains("CapBnd:\t0000000000000000", status);
        Assert.Contains("Name:\tgache", status);

        string[] calls = File.ReadAllLines($"/proc/{process}/root/var/tmp/calls");
        Assert.DoesNotContain(calls, call => call.Contains("(INJECTED)", StringComparison.Ordinal)); // the node makes no forbidden call
        string[] families = Value("RestrictAddressFamilies").Split(' ');
        string[] sockets = [.. calls.Where(call => call.Contains(" socket(", StringComparison.Ordinal))];
        Assert.NotEmpty(sockets);
        Assert.All(sockets, socket => Assert.Contains(socket.Split('(')[1].Split(',')[0], families));
    }
}
