using Gache.EndToEnd.Harness;

namespace Gache.Outside.Sentinel;

/// <summary>The long form of the trial in DESIGN.md. It prints the figures for docs/queues.md.</summary>
public sealed class SentinelMeasures
{
    private static readonly TimeSpan FaultDuration = TimeSpan.FromSeconds(30);

    public static TheoryData<MachineFault> Faults => [.. Enum.GetValues<MachineFault>()];

    [Theory(Explicit = true)]
    [MemberData(nameof(Faults))]
    public async Task The_clients_own_machine_fails_on_gache(MachineFault fault)
    {
        ClientResult[] results = await FailAsync(machines => new GacheWithSentinels(machines), fault);

        Assert.DoesNotContain(results, result => result is { IsWriter: true, Lost: > 0 });
    }

    [Theory(Explicit = true)]
    [MemberData(nameof(Faults))]
    public Task The_clients_own_machine_fails_on_Valkey(MachineFault fault) =>
        FailAsync(machines => new ValkeyWithSentinels(machines), fault);

    [Theory(Explicit = true)]
    [InlineData("Sentinel")]
    [InlineData("HAProxy")]
    public async Task A_rolling_restart_loses_nothing(string way)
    {
        using var folder = new TestFolder();
        await using var machines = new Machines();
        await machines.SeparateAsync();
        await using var store = new GacheWithSentinels(machines);
        await store.StartAsync(Machines.All);
        string? balancer = way == "HAProxy" ? $"127.0.0.1:{Ports.Free()}" : null;
        await using ChildProcess? haproxy = balancer is null ? null : StartHaproxy(store, balancer, folder);
        await using var trial = new SentinelTrial(store);
        await trial.StartAsync(isLongForm: true, balancer);

        ClientResult[] results = await trial.RestartEachAsync();

        Print($"a rolling restart, by {way}", results);
        Assert.DoesNotContain(results, result => result.Lost > 0);
    }

    private static async Task<ClientResult[]> FailAsync(Func<Machines, SentinelStore> create, MachineFault fault)
    {
        await using var machines = new Machines();
        await machines.SeparateAsync();
        await using SentinelStore store = create(machines);
        await store.StartAsync(Machines.All);
        await using var trial = new SentinelTrial(store);
        await trial.StartAsync(isLongForm: true);

        (TimeSpan untilNamed, ClientResult[] results) = await trial.FailAsync(fault, FaultDuration);

        Print($"{store}, {fault}: the new master is named after {untilNamed.TotalSeconds:0.00} s", results);
        return results;
    }

    private static ChildProcess StartHaproxy(SentinelStore store, string address, TestFolder folder)
    {
        string text = File.ReadAllText(Path.Combine(ServerBinary.Root, "deploy/balancers/haproxy-redis.cfg"));
        foreach (int one in Machines.All) text = text.Replace($"127.0.0.1:800{one + 1}", $"{store.Servers[one]}", StringComparison.Ordinal);
        File.WriteAllText(folder["haproxy.cfg"], text.Replace("127.0.0.1:6379", address, StringComparison.Ordinal));
        return new ChildProcess("HAProxy", "/usr/sbin/haproxy", ["-db", "-f", "haproxy.cfg"], folder.Path);
    }

    private static void Print(string heading, ClientResult[] results) =>
        TestContext.Current.SendDiagnosticMessage(heading + string.Concat(results.Select(result => $"\n    {result}")));
}
