using System.Globalization;
using Gache.Compare.Wires;

namespace Gache.Compare.Subjects;

/// <summary>The server that a load is sent to, and all processes that work for it.</summary>
internal sealed record Target(string Address, string TlsAddress, IReadOnlyList<MeasuredServer> Processes);

/// <summary>An installed server of Valkey or Redis.</summary>
/// <param name="Name">Its name in <c>--only</c>.</param>
/// <param name="File">The path of the program.</param>
/// <param name="Version">The version that the program prints.</param>
internal sealed record RedisProgram(string Name, string File, Version Version)
{
    private const int Replicas = 2;

    /// <summary>The product and its version, such as "Valkey 9.1.0".</summary>
    public string Title => $"{(Name == Contestants.Valkey ? "Valkey" : "Redis")} {Version}";

    /// <summary>True if it has the command <c>WAITAOF</c>.</summary>
    public bool HasWaitAof => Version >= new Version(7, 2);

    /// <summary>Returns the first Valkey and the first Redis on the PATH, in this order.</summary>
    /// <remarks>It asks each program for its name, because Valkey also installs itself as <c>redis-server</c>.</remarks>
    public static RedisProgram[] FindAll() =>
    [
        .. Workbench.FindAll("valkey-server").Concat(Workbench.FindAll("redis-server")).Select(Identify)
            .DistinctBy(static program => program.Name).OrderBy(static program => program.Name != Contestants.Valkey),
    ];

    /// <summary>Returns the program that ratios refer to: Valkey, or else Redis.</summary>
    /// <exception cref="CompareException">Neither is installed.</exception>
    public static RedisProgram FindFirst() => FindAll().FirstOrDefault()
        ?? throw new CompareException("neither valkey-server nor redis-server is on the PATH. bench/README.md says how to install them");

    /// <summary>Starts one process that syncs each write before it answers.</summary>
    public async Task<(MeasuredServer Process, int Port)> StartAsync(Workbench bench, string[] more, CancellationToken stop)
    {
        int port = bench.FreePort();
        string number = port.ToString(CultureInfo.InvariantCulture);
        string folder = Directory.CreateDirectory(Path.Combine(bench.Folder, $"{Name}-{number}")).FullName;
        MeasuredServer process = bench.Start(
            Name, File,
            ["--port", number, "--bind", "127.0.0.1", "--dir", folder, "--appendonly", "yes", "--appendfsync", "always", "--save", "",
                .. more]);
        await Contestants.ListensAsync(process, port, stop).ConfigureAwait(false);
        return (process, port);
    }

    /// <summary>Starts a primary with two replicas, and waits until all three have synced a write.</summary>
    /// <remarks>With a secret, the replicas follow over TLS, and clients need the password.</remarks>
    public async Task<Target> StartReplicatedAsync(Workbench bench, CancellationToken stop, ClusterSecret? secret = null)
    {
        int tlsPort = bench.FreePort();
        string? certificate = secret?.WriteServerCertificate();
        string[] secured = secret is null ? [] :
        [
            "--tls-cert-file", certificate!, "--tls-key-file", certificate!, "--tls-ca-cert-file", secret.AuthorityFile,
            "--tls-auth-clients", "no", "--tls-replication", "yes", "--requirepass", secret.Password!, "--masterauth", secret.Password!,
        ];
        string[] leading = ["--repl-diskless-sync-delay", "0", .. secured, .. secret is null ? (string[])[] : ["--tls-port", $"{tlsPort}"]];
        (MeasuredServer primary, int port) = await StartAsync(bench, leading, stop).ConfigureAwait(false);
        List<MeasuredServer> processes = [primary];
        string[] following = ["--replicaof", "127.0.0.1", $"{(secret is null ? port : tlsPort)}", .. secured];
        while (processes.Count <= Replicas) processes.Add((await StartAsync(bench, following, stop).ConfigureAwait(false)).Process);

        using RespConnection connection =
            await RespConnection.OpenAsync(Workbench.Local(port), stop, secret?.Password).ConfigureAwait(false);
        await Workbench.UntilAsync($"the replicas of {Title} sync", primary, async () =>
        {
            await connection.AskAsync(["SET", "first", "write"], stop).ConfigureAwait(false);
            string synced = await connection.AskAsync(["WAITAOF", "1", $"{Replicas}", "500"], stop).ConfigureAwait(false);
            return synced == $"*2\r\n:1\r\n:{Replicas}\r\n";
        }, stop).ConfigureAwait(false);
        return new Target(Workbench.Local(port), Workbench.Local(tlsPort), processes);
    }

    private static RedisProgram Identify(string file)
    {
        string line = Workbench.FirstLine(file, "--version"); // Redis server v=8.8.0 sha=…
        string? number = Array.Find(line.Split(' '), static part => part.StartsWith("v=", StringComparison.Ordinal));
        if (!Version.TryParse(number?[2..].Split('-')[0], out Version? version))
            throw new CompareException($"{file} prints no version. Repair it, or take it from the PATH");

        return new RedisProgram(line.StartsWith("Redis", StringComparison.Ordinal) ? Contestants.Redis : Contestants.Valkey, file, version);
    }
}
