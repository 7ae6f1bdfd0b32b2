using Gache.Node.Access;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Migration;
using Gache.Transfer.Files;
using Gache.Transfer.Follow;
using Gache.Transfer.Indexes;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;
using Gache.Transfer.Servers;

namespace Gache.Transfer;

/// <summary>Joins a source and a target. All methods block, and throw a <see cref="TransferException"/> if they cannot go on.</summary>
/// <param name="mode">What is done with the keys.</param>
/// <param name="selection">The keys.</param>
/// <param name="overwrites">True if existing keys of the target are replaced.</param>
/// <param name="report">Gets the outcomes.</param>
/// <param name="clock">The clock for expiry and retries.</param>
internal sealed class TransferRun(TransferMode mode, KeySelection selection, bool overwrites, TransferReport report, TimeProvider clock)
{
    /// <summary>Gets the outcomes.</summary>
    public TransferReport Report => report;

    /// <inheritdoc cref="KeyFile.Confirm"/>
    public Action? ConfirmExpired { get; set; }

    /// <summary>Is called before the first document if the target has JSON off. Null refuses the documents.</summary>
    public Action? TurnJsonOn { get; init; }

    /// <summary>True if a file is loaded as Redis does at its start: it may be empty, and a cache may evict its keys.</summary>
    public bool LoadsAsRedis { get; init; }

    /// <inheritdoc cref="KeyFile.NeedsBackup"/>
    public bool NeedsBackup { get; init; }

    /// <summary>Writes the keys of a server as JSON lines.</summary>
    public void Export(RespEndpoint from, Action<ReadOnlySpan<byte>> write)
    {
        using RespSession source = RespSession.Open(from, clock);
        WarnOfIndexes(source);
        using var lines = new KeyLineWriter(write);
        foreach (KeyPart part in KeysOf(from, source).SelectMany(key => KeyPart.Split(key, Fail)))
        {
            lines.Write(part);
            if (part.IsLast) report.Count(KeyOutcome.Copied);
        }

        lines.Finish(isComplete: report[KeyOutcome.Failed] == 0);
    }

    /// <summary>Writes the keys of a server as an RDB file.</summary>
    public void ExportRdb(RespEndpoint from, Action<ReadOnlySpan<byte>> write)
    {
        using RespSession source = RespSession.Open(from, clock);
        if (ServerLibraries.Read(source) is [_, ..])
            report.Warn("functions are not exported to the file. Copy them with FUNCTION DUMP and FUNCTION RESTORE");
        WarnOfIndexes(source);
        RdbExport.Write(new DistinctKeys(source.StoredDatabaseOf).Of(KeysOf(from, source)), write, report, clock);
    }

    /// <summary>Moves the keys of one server to another, or compares them.</summary>
    public void Move(RespEndpoint from, RespEndpoint to)
    {
        using RespSession source = RespSession.Open(from, clock);
        using RespSession target = RespSession.Open(to, clock);
        if (mode == TransferMode.Copy && target.IsGache && (report.IsMirror || !source.IsGache)) RefuseDuringFollow(source, target);
        SourceSurvey? survey = mode == TransferMode.DryRun && target.IsGache && !source.IsGache ? new SourceSurvey(source, target) : null;
        survey?.ReadCommands();
        WarnOfNewJson(source, target);
        IEnumerable<SourceKey> keys = survey is null ? KeysOf(from, source) : KeysOf(from, source).Select(survey.Measure);
        EvictionCheck? evictions = WatchEvictions(target);
        if (report.IsMirror && mode != TransferMode.Verify) WriteDifferences(keys, from, source, target, evictions);
        else Deliver(keys, source, target, evictions);
        if (selection.HasFunctions) MoveLibraries(source, target);
        MoveIndexes(source, target);
        survey?.AddTo(report, hasLogin: from.Credentials.Count > 0);
        evictions?.Finish(report);
    }

    /// <summary>Makes the selected keys of gache equal to those of a server, or compares them.</summary>
    /// <param name="from">The server.</param>
    /// <param name="to">gache.</param>
    /// <param name="confirm">Gets a sentence on what will be removed. It throws if that must not be.</param>
    public void Mirror(RespEndpoint from, RespEndpoint to, Action<string> confirm)
    {
        if (mode == TransferMode.Copy) report.Pause(() => confirm(DescribeRemoval(from, to)));
        report.IsMirror = true;
        Move(from, to);
    }

    /// <summary>Copies the keys of a server, and applies its changes until the import is finished.</summary>
    /// <param name="from">The server.</param>
    /// <param name="to">gache.</param>
    /// <param name="confirm">As for <see cref="Mirror"/>; null if gache must not have any of the selected keys.</param>
    public void Follow(RespEndpoint from, RespEndpoint to, Action<string>? confirm)
    {
        if (confirm is not null) report.Pause(() => confirm(DescribeRemoval(from, to)));
        using RespSession source = RespSession.Open(from, clock);
        using RespSession target = RespSession.Open(to, clock);
        WarnOfNewJson(source, target);
        try
        {
            using var run = new FollowRun(from, source, target, selection, LimitsOf(target), mayRemove: confirm is not null, report, clock);
            run.Run();
        }
        catch (TransferException stop) when (to.Application is { } name && stop.Message.Contains("--abort", StringComparison.Ordinal))
        {
            // Without that option, the advised command would end an import of the ordinary keys.
            throw new TransferException($"{stop.Message}. Add --app {name} to each command", stop.ExitCode);
        }
        catch (ImportEndedException)
        {
            throw new TransferException("another command ended the import. gache may be missing some changes of the source");
        }
    }

    /// <summary>Moves the keys of a file to a server, or compares them.</summary>
    /// <param name="path">The file or folder; <c>-</c> is stdin.</param>
    /// <param name="stdin">The standard input.</param>
    /// <param name="leaseTtl">The time to live for keys with a lease of etcd; null leaves them out.</param>
    /// <param name="countsDowntime">See <see cref="KeyFile.CountsDowntime"/>.</param>
    /// <param name="to">The server.</param>
    public void Move(string path, Stream stdin, TimeSpan? leaseTtl, bool? countsDowntime, RespEndpoint to)
    {
        using InputFiles input = InputFiles.Open(path, stdin, report);
        using RespSession target = RespSession.Open(to, clock);
        var reader = new KeyFile(input, report, clock)
        {
            LeaseExpiresAt = (clock.GetUtcNow() + leaseTtl)?.ToUnixTimeMilliseconds(),
            CountsDowntime = countsDowntime,
            Confirm = mode == TransferMode.Copy ? ConfirmExpired : null,
            IsCompared = mode == TransferMode.Verify,
            MayBeEmpty = LoadsAsRedis,
            NeedsBackup = NeedsBackup,
        };
        IEnumerable<SourceKey> keys = reader.Read(selection);
        if (reader.IsBackup && mode == TransferMode.Copy) report.SkippedDifferent = 0;
        HashSet<ValueKind> types = [];
        EvictionCheck? evictions = WatchEvictions(target);
        Deliver(keys.Select(NoteType), null, target, evictions);
        bool mayLackJson = types.Contains(ValueKind.Hash) && !types.Contains(ValueKind.Json) && !reader.IsBackup && TurnJsonOn is null;
        if (mayLackJson && mode != TransferMode.Verify && target.IsGache && HasJson(target) is true)
            WarnOfNewJson(target, "the file has no documents, so its server may have had none");
        if (reader.IsBackup && selection is not { Prefix: [], Database: null } && report.IsEmpty)
            report.Warn("no key matches --prefix and --db");
        ServerLibraries.Deliver(reader.Libraries, target, mode, overwrites, report);
        new IndexRestore(target, selection, mode, report) { Overwrites = overwrites }.Run(reader.Indexes);
        evictions?.Finish(report);

        SourceKey NoteType(SourceKey key)
        {
            if (key.Line == 0) types.Add(key.Type); // a file with lines is no file of Redis
            return key;
        }
    }

    /// <summary>Moves the users of a server, or else of an ACL file, to gache; or compares them. The path <c>-</c> is stdin.</summary>
    public void MoveUsers(RespEndpoint? from, string? path, TextReader stdin, RespEndpoint to)
    {
        try
        {
            using RespSession? source = from is null ? null : RespSession.Open(from, clock);
            List<AclLine> users = source is null ? path == "-" ? AclFile.Parse(stdin.ReadToEnd(), "stdin") : AclFile.Read(path!)
                : UserImport.Read(source, out string? error)
                    ?? throw new TransferException(
                        $"cannot read the users of {source.Name} (ACL LIST). Give an ACL file instead. The error was: {error}");
            if (users.Count == 0) throw new TransferException("the source has no users");
            using RespSession target = RespSession.Open(to, clock);
            new UserImport(target, mode, overwrites).Run(users, report);
        }
        catch (FormatException wrong)
        {
            throw new TransferException(wrong.Message);
        }
    }

    private void MoveIndexes(RespSession source, RespSession target)
    {
        var copier = new IndexCopier(source, target, selection, mode, report)
        {
            Overwrites = overwrites || report.IsMirror,
            RemovesOthers = report.IsMirror,
        };
        foreach (string problem in copier.Copy()) report.NameLine(0, problem);
    }

    private void MoveLibraries(RespSession source, RespSession target)
    {
        if (ServerLibraries.Read(source) is not { } libraries) return;
        ServerLibraries.Deliver(libraries, target, mode, overwrites || report.IsMirror, report);
        if (!target.IsGache || report.IsMirror) ServerLibraries.NameOthers(libraries, target, report);
    }

    private void WarnOfIndexes(RespSession source)
    {
        if (selection.MayHaveIndexes) new ServerIndexes(source).WarnOfAll(selection, "a file has only keys", report);
    }

    private EvictionCheck? WatchEvictions(RespSession target) =>
        mode == TransferMode.Copy && !LoadsAsRedis ? EvictionCheck.Begin(target, clock) : null;

    private IEnumerable<SourceKey> KeysOf(RespEndpoint from, RespSession source)
    {
        SourceApplications.Check(from, source, selection, report, clock);
        return new WholeSource(source, selection, isVerifying: mode == TransferMode.Verify, report, clock).ReadAll();
    }

    /// <summary>Returns gache's setting; null if the user may not read it.</summary>
    private static bool? HasJson(RespSession gache) =>
        gache.Run(new RespCommand(null, "CONFIG", "GET", "json")).Items is [_, var value] ? value.Text == "yes" : null;

    private void WarnOfNewJson(RespSession source, RespSession target)
    {
        if (mode == TransferMode.Verify || !target.IsGache || HasJson(target) is not true) return;
        if (source.Run(new RespCommand(null, "COMMAND", "INFO", "json.get")).Items is not [{ IsNull: true }]) return;
        WarnOfNewJson(target, "the source has none");
    }

    private void WarnOfNewJson(RespSession target, string ofSource)
    {
        if (target.Application is not null) return; // the advice would change the cluster for all other applications
        report.Warn($"gache has JSON commands, and {ofSource}. An application that probes for them, such as Dapr, "
            + "may then fail to read its keys. To avoid that, run gache cluster json off");
    }

    private TargetLimits LimitsOf(RespSession gache)
    {
        bool isJsonOff = HasJson(gache) is false;
        RespValue setting = gache.Run(new RespCommand(null, "CONFIG", "GET", "proto-max-bulk-len"));
        return new TargetLimits(setting["proto-max-bulk-len"].ParseNumber() ?? StoreLimits.MaxValueBytes)
        {
            TakesDocuments = new(() =>
            {
                if (isJsonOff) TurnJsonOn?.Invoke();
                return !isJsonOff || TurnJsonOn is not null;
            }),
            HasOpaqueStrings = gache.FeatureLevel >= FeatureGates.OpaqueStrings,
            Database = selection.Database is { } database ? gache.NumberOf(database) : null,
        };
    }

    private string DescribeRemoval(RespEndpoint from, RespEndpoint to) =>
        $"{to.Name} will lose each key that {from.Name} does not have, in "
        + ((to.Database ?? selection.Database) is { } database ? $"database {database}" : "all databases")
        + (to.Application is { } application ? $" of the application {application}" : "")
        + (selection.Prefix is [] ? "" : $". This applies only to keys that begin with {TransferReport.Quote(selection.Prefix)}");

    /// <summary>If an unfinished import went on after a copy of its source, it would apply changes that the keys have already.</summary>
    private void RefuseDuringFollow(RespSession source, RespSession target)
    {
        var state = new RespCommand(null, "IMPORT", "STATE", target.Slots.Slots.First());
        if (target.Run(state).Error is not null) return; // too few permissions
        ImportedKeys own = TargetShard.KeysOf(target, selection);
        List<List<TargetShard>> imports = TargetShard.FindImports(target, out _);
        if (imports.Exists(one => one[0].Keys?.Overlaps(own) is not false && (report.IsMirror || ImportNote.SourceOf(one) == source.Name)))
        {
            string option = target.Application is { } name ? $" --app {name}" : "";
            throw new TransferException(
                $"an import with --follow is unfinished. Run gache import --finish{option} or gache import --abort{option} first");
        }
    }

    private void WriteDifferences(
        IEnumerable<SourceKey> keys, RespEndpoint from, RespSession source, RespSession target, EvictionCheck? evictions)
    {
        using RespSession second = RespSession.Open(from, clock); // the first one belongs to the thread of the scan
        var mirror = new KeyMirror(target, clock, report);
        var reader = new KeyReader(second, clock);
        TargetLimits limits = LimitsOf(target);
        var writer = new KeyWriter(target, clock, report, overwrites: true, runId: Guid.NewGuid().ToString("N"));
        IEnumerable<KeyDigest> digests = keys.Where(IsAlive).Select(limits.Check).Select(DigestOf).OfType<KeyDigest>();
        foreach (List<KeyDigest> batch in ReadAhead.InBatches(digests, static digest => digest.Key.Name.Length))
        {
            foreach (KeyDigest digest in batch) evictions?.Note(digest.Key);
            foreach (IGrouping<int, KeyDigest> ofDatabase in batch.GroupBy(static digest => digest.Key.Database))
            {
                List<byte[]> changed = mirror.FindChanged(ofDatabase.Key, [.. ofDatabase]);
                if (changed.Count > 0) Write([writer], reader.Read(ofDatabase.Key, changed).OfType<SourceKey>().Select(limits.Check));
            }
        }

        mirror.RemoveExtraKeys(selection, source, isDryRun: mode == TransferMode.DryRun);
    }

    private void Deliver(IEnumerable<SourceKey> keys, RespSession? source, RespSession target, EvictionCheck? evictions)
    {
        Action countExpired = () => report.Count(KeyOutcome.Expired);
        keys = keys.Where(IsAlive).Select(key => key.WithoutExpiredFields(clock.GetUtcNow().ToUnixTimeMilliseconds(), countExpired));
        if (target.IsGache) keys = keys.Select(LimitsOf(target).Check);
        if (mode == TransferMode.Verify)
        {
            var comparison = new KeyComparison(target, clock, report) { MayFollowRedis = target.IsGache && source?.IsGache is not true };
            IEnumerable<KeyDigest> digests = keys.Select(DigestOf).OfType<KeyDigest>();
            foreach (List<KeyDigest> batch in ReadAhead.InBatches(digests, static digest => digest.Key.Name.Length))
                comparison.Compare(batch);
            comparison.FindExtraKeys(selection, source);
            return;
        }

        if (report.ConflictPrefix is not null) report.SkippedDifferent = 0;
        using RespSession second = target.Duplicate();
        RespSession[] sessions = target.IsGache ? [target, second] : [target];
        Write([.. sessions.Select(WriterOf)], keys);

        KeyWriter WriterOf(RespSession session) =>
            new(session, clock, report, overwrites, runId: Guid.NewGuid().ToString("N")) { Evictions = evictions };
    }

    /// <summary>The writers take turns, so that the server always has work. A name has one writer, which keeps its order.</summary>
    private void Write(KeyWriter[] writers, IEnumerable<SourceKey> keys)
    {
        foreach (List<(KeyWriter Writer, KeyPart Part)> batch in ReadAhead.InBatches(Assign(), static one => one.Part.Bytes, Finish))
        {
            if (mode == TransferMode.DryRun) writers[0].Rehearse(batch.ConvertAll(static one => one.Part));
            else foreach (KeyWriter writer in writers) writer.Write(batch.Where(one => one.Writer == writer).Select(one => one.Part));
        }

        foreach (KeyWriter writer in writers) writer.DropDraft();

        void Finish() => Array.ForEach(writers, static writer => writer.Finish());

        IEnumerable<(KeyWriter Writer, KeyPart Part)> Assign()
        {
            Action<SourceKey, string> fail = Fail;
            foreach (SourceKey key in keys)
            {
                KeyWriter writer = writers[key.HashOfName % writers.Length];
                foreach (KeyPart part in KeyPart.Split(key, fail)) yield return (writer, writer.Prepare(part));
            }
        }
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
