using System.Text.RegularExpressions;
using Gache.Compare.Network.Clusters;
using Gache.Compare.Subjects;

namespace Gache.Compare.Network;

/// <summary>A program with one way to write.</summary>
/// <param name="Title">The program's name and version, and the way to write.</param>
/// <param name="Create">Creates a cluster for a round trip, without starting it.</param>
/// <param name="Operations">The operations whose speed is measured, each with its title.</param>
/// <param name="Settings">A sentence on the settings for failover.</param>
internal sealed partial record NetworkContestant(
    string Title, Func<TimeSpan, NetworkCluster> Create, (LoadOperation Operation, string Title)[] Operations, string Settings)
{
    private const string GacheName = "gache";
    private const string EtcdName = "etcd";
    private const string RedisName = "redis";
    private const string WaitingRedisName = "redis-waitaof";

    /// <summary>Returns the contestants that are selected and installed.</summary>
    public static List<NetworkContestant> Select(Workbench bench, CompareOptions options)
    {
        string[] names = [GacheName, EtcdName, RedisName, WaitingRedisName];
        if (options.Only?.Except(names).FirstOrDefault() is { } unknown)
            throw new CompareException($"network has no contestant \"{unknown}\". Choose from {string.Join(", ", names)}");

        var all = new List<NetworkContestant>();
        if (options.Wants(GacheName)) all.Add(OfGache(bench));
        if (options.Wants(EtcdName) && Contestants.Installed(EtcdName, "etcd", "apt-get install etcd-server") is { } etcd)
            all.Add(OfEtcd(bench, etcd));
        if (options.Wants(RedisName) || options.Wants(WaitingRedisName)) all.AddRange(OfRedis(bench, options));
        return all.Count > 0 ? all : throw new CompareException("no contestant is left. Install one, or leave out --only");
    }

    private static NetworkContestant OfGache(Workbench bench)
    {
        string program = Workbench.Built("GACHE_COMPARE_NODE");
        (LoadOperation, string)[] operations =
        [
            (LoadOperation.Write, "gache, `SET`"),
            (LoadOperation.Script, "gache, a script that writes"),
            (LoadOperation.Push, "gache, `LPUSH`"),
            (LoadOperation.Read, "gache, `GET`"),
        ];
        return new("gache", roundTrip => new GacheOnHosts(bench, program, roundTrip), operations, "gache has its default settings.");
    }

    private static NetworkContestant OfEtcd(Workbench bench, string program)
    {
        string title = $"etcd {VersionIn(Workbench.FirstLine(program, "--version"))}";
        (LoadOperation, string)[] operations = [(LoadOperation.Write, $"{title}, put"), (LoadOperation.Read, $"{title}, get")];
        return new(title, roundTrip => new EtcdOnHosts(bench, program, roundTrip), operations, EtcdOnHosts.Settings);
    }

    private static IEnumerable<NetworkContestant> OfRedis(Workbench bench, CompareOptions options)
    {
        string? program = Workbench.Find("valkey-server")
            ?? Contestants.Installed(RedisName, "redis-server", "apt-get install redis-server");
        if (program is null) yield break;

        // Valkey also installs itself as redis-server, so the program must say what it is.
        string line = Workbench.FirstLine(program, "--version");
        Version version = VersionIn(line);
        string title = $"{(line.StartsWith("Redis", StringComparison.Ordinal) ? "Redis" : "Valkey")} {version}";
        NetworkContestant With(string name, bool waitsForSync, params (LoadOperation, string)[] operations) =>
            new(name, roundTrip => new SentinelOnHosts(bench, program, roundTrip, waitsForSync), operations, SentinelOnHosts.Settings);

        if (options.Wants(WaitingRedisName) && version < new Version(7, 2))
            Console.Error.WriteLine($"bench/compare: {WaitingRedisName} is left out, because {title} has no WAITAOF");
        else if (options.Wants(WaitingRedisName))
            yield return With($"{title} with `WAITAOF 1 1`", waitsForSync: true, (LoadOperation.Write, $"{title}, `SET`, `WAITAOF 1 1`"));

        if (!options.Wants(RedisName)) yield break;
        yield return With(
            title,
            waitsForSync: false,
            (LoadOperation.WriteAndWait, $"{title}, `SET`, `WAIT 1`"),
            (LoadOperation.Write, $"{title}, `SET` (may be lost)"),
            (LoadOperation.Read, $"{title}, `GET` (may be stale)"));
    }

    private static Version VersionIn(string line) => Version.TryParse(VersionPattern().Match(line).Value, out Version? version)
        ? version
        : throw new CompareException($"a contestant names no version: \"{line}\". Check that it runs on this machine");

    [GeneratedRegex(@"\d+\.\d+\.\d+")]
    private static partial Regex VersionPattern();
}
