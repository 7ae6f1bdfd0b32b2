using Gache.Compare.Network.Hosts;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Network.Clusters;

/// <summary>A primary and two replicas of Redis or Valkey, with this value of <c>appendfsync</c>.</summary>
internal class ReplicasOnHosts(Workbench bench, string program, TimeSpan roundTrip, string appendFsync)
    : NetworkCluster(bench, Path.GetFileName(program), roundTrip)
{
    public override int Port => 6379;

    protected string Program => program;

    public override async Task StartAsync(CancellationToken stop)
    {
        foreach (int host in AllHosts)
        {
            string[] role = host == 0 ? [] : ["--replicaof", AddressOf(0), $"{Port}"];
            Run(
                host, program, [
                    "--bind", AddressOf(host), "--protected-mode", "no", "--dir", FolderOf(host), "--save", "",
                    "--appendonly", "yes", "--appendfsync", appendFsync, "--repl-diskless-sync-delay", "0", .. role]);
        }

        foreach (int host in AllHosts.Skip(1))
            await UntilInfoAsync(host, Port, ["master_link_status:up", "aof_rewrite_in_progress:0"], stop).ConfigureAwait(false);

        await UntilInfoAsync(0, Port, ["connected_slaves:2"], stop).ConfigureAwait(false);
    }

    protected override Task<bool> LeadsAsync(int host, CancellationToken stop) => InfoHasAsync(host, Port, ["role:master"], stop);

    /// <summary>Waits until the reply to <c>INFO</c> has all these texts. Any other port than the server's is a sentinel's.</summary>
    protected Task UntilInfoAsync(int host, int port, string[] texts, CancellationToken stop) =>
        UntilAsync($"{AddressOf(host)}:{port} says {texts[0]}", attempt => InfoHasAsync(host, port, texts, attempt), stop);

    private async Task<bool> InfoHasAsync(int host, int port, string[] texts, CancellationToken stop)
    {
        // The request starts on the server's own host, where a long reply comes in one piece.
        NetworkHost own = Network.Servers[host];
        using var connection = new RespConnection(await own.ConnectAsync(own.Address, port, stop).ConfigureAwait(false));
        string[] command = port == Port ? ["INFO", "replication", "persistence"] : ["INFO", "sentinel"];
        string info = await connection.AskAsync(command, stop).ConfigureAwait(false);
        return texts.All(text => info.Contains(text, StringComparison.Ordinal));
    }
}
