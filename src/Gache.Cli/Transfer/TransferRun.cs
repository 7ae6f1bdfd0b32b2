using Gache.Cli.Transfer.Files;
using Gache.Cli.Transfer.Model;
using Gache.Cli.Transfer.Resp;
using Gache.Cli.Transfer.Servers;
using Gache.Store;

namespace Gache.Cli.Transfer;

/// <summary>Joins a source and a target. All methods block, and throw a <see cref="TransferException"/> if they cannot go on.</summary>
/// <param name="mode">What is done with the keys.</param>
/// <param name="selection">The keys.</param>
/// <param name="overwrites">True if existing keys of the target are replaced.</param>
/// <param name="report">Gets the outcomes.</param>
/// <param name="clock">The clock for expiry and retries.</param>
internal sealed class TransferRun(TransferMode mode, KeySelection selection, bool overwrites, TransferReport report, TimeProvider clock)
{
    /// <summary>Writes the keys of a server as JSON lines.</summary>
    public void Export(RespEndpoint from, Action<ReadOnlySpan<byte>> write)
    {
        using RespSession source = RespSession.Open(from, clock);
        using var lines = new KeyLineWriter(write);
        foreach (KeyPart part in KeysOf(source).SelectMany(key => KeyPart.Split(key, Fail)))
        {
            lines.Write(part);
            if (part.IsLast) report.Count(KeyOutcome.Copied);
        }

        lines.Flush();
    }

    /// <summary>Writes the keys of a server as an RDB file.</summary>
    public void ExportRdb(RespEndpoint from, Action<ReadOnlySpan<byte>> write)
    {
        using RespSession source = RespSession.Open(from, clock);
        if (ServerLibraries.Read(source).Count > 0) report.Warn("the file cannot hold functions: use FUNCTION DUMP and FUNCTION RESTORE");
        RdbExport.Write(KeysOf(source), write, report, clock);
    }

    /// <summary>Moves the keys of one server to another, or compares them.</summary>
    public void Move(RespEndpoint from, RespEndpoint to)
    {
        using RespSession source = RespSession.Open(from, clock);
        using RespSession target = RespSession.Open(to, clock);
        Deliver(KeysOf(source), source, target);
    }

    /// <summary>Moves the keys of a file to a server, or compares them.</summary>
    /// <param name="file">The file.</param>
    /// <param name="leaseTtl">The time to live for keys with a lease of etcd; null leaves them out.</param>
    /// <param name="countsDowntime">True if the time since a backup counts against each time to live.</param>
    /// <param name="to">The server.</param>
    public void Move(Stream file, TimeSpan? leaseTtl, bool countsDowntime, RespEndpoint to)
    {
        using RespSession target = RespSession.Open(to, clock);
        var reader = new KeyFile(file, report, clock)
        {
            LeaseExpiresAt = (clock.GetUtcNow() + leaseTtl)?.ToUnixTimeMilliseconds(),
            CountsDowntime = countsDowntime,
            IsCompared = mode == TransferMode.Verify,
        };
        Deliver(reader.Read(selection), null, target);
        ServerLibraries.Deliver(reader.Libraries, target, mode, overwrites, report);
    }

    private IEnumerable<SourceKey> KeysOf(RespSession source) =>
        new WholeSource(source, selection, isVerifying: mode == TransferMode.Verify, report, clock).ReadAll();

    private void Deliver(IEnumerable<SourceKey> keys, RespSession? source, RespSession target)
    {
        keys = keys.Where(IsAlive)
            .Select(key => key.WithoutExpiredFields(clock.GetUtcNow().ToUnixTimeMilliseconds(), () => report.Count(KeyOutcome.Expired)));
        if (target.IsGache)
        {
            RespValue setting = target.Run(new RespCommand(null, "CONFIG", "GET", "proto-max-bulk-len"));
            keys = keys.Select(new TargetLimits(setting["proto-max-bulk-len"].ParseNumber() ?? StoreLimits.MaxValueBytes).Check);
        }

        if (mode == TransferMode.Verify)
        {
            var comparison = new KeyComparison(target, clock, report);
            IEnumerable<KeyDigest> digests = keys.Select(DigestOf).OfType<KeyDigest>();
            foreach (List<KeyDigest> batch in ReadAhead.InBatches(digests, static digest => digest.Key.Name.Length))
                comparison.Compare(batch);
            comparison.FindExtraKeys(selection, source);
            return;
        }

        var writer = new KeyWriter(target, clock, report, overwrites, runId: Guid.NewGuid().ToString("N"));
        IEnumerable<KeyPart> parts = keys.SelectMany(key => KeyPart.Split(key, Fail)).Select(writer.Prepare);
        foreach (List<KeyPart> batch in ReadAhead.InBatches(parts, static part => part.Bytes))
        {
            if (mode == TransferMode.DryRun) writer.Rehearse(batch);
            else writer.Write(batch);
        }

        writer.DropDraft();
    }

    private bool IsAlive(SourceKey key)
    {
        if (key.ExpiresAt is not { } expiry || expiry > clock.GetUtcNow().ToUnixTimeMilliseconds()) return true;
        report.Count(KeyOutcome.Expired);
        return false;
    }

    private KeyDigest? DigestOf(SourceKey key)
    {
        try
        {
            return KeyDigest.Of(key) is { Count: > 0 } digest ? digest : null;
        }
        catch (BadKeyException bad)
        {
            Fail(key, bad.Message);
            return null;
        }
    }

    private void Fail(SourceKey key, string reason) => report.Name(KeyOutcome.Failed, key, reason);
}
