using Gache.Store;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Writes keys to a server, and counts what became of each.</summary>
/// <param name="session">The server.</param>
/// <param name="clock">The clock for reading keys back.</param>
/// <param name="report">Gets the outcomes.</param>
/// <param name="overwrites">True if existing keys are replaced.</param>
/// <param name="runId">Differs from that of every other import.</param>
internal sealed class KeyWriter(RespSession session, TimeProvider clock, TransferReport report, bool overwrites, string runId)
{
    /// <summary>A smaller import stores no script in the server.</summary>
    private const int ManyKeys = 100;

    private readonly KeyReader reader = new(session, clock);
    private KeyDraft? draft; // of the large key whose parts are being written
    private long drafts;
    private (KeyPart[] Parts, RespCommand[] Commands)? unanswered;
    private List<KeyItem>? skippedItems; // of the large key that exists, if it is compared
    private byte[]? scriptHash; // null until the server has stored the script
    private volatile bool restores = session.IsGache && !overwrites; // RESTORE does not tell whether it has replaced a key

    /// <summary>Gets each key that was written, or skipped as existing; null if the server never evicts.</summary>
    public EvictionCheck? Evictions { get; init; }

    /// <summary>True if the keys that this writer gets have the <see cref="TransferReport.ConflictPrefix"/> already.</summary>
    private bool WritesRenamed { get; init; }

    /// <summary>Gives a small collection its payload, which is faster than a script. Another thread may call this.</summary>
    public KeyPart Prepare(KeyPart part) =>
        restores && part is { IsWhole: true, Key.Type: not ValueKind.String }
            ? part.Pack(clock.GetUtcNow().ToUnixTimeMilliseconds())
            : part;

    /// <summary>Begins to write the next parts. The parts of one key come in their order.</summary>
    /// <remarks>Nobody else may use the session until <see cref="Finish"/>.</remarks>
    public void Write(IEnumerable<KeyPart> parts)
    {
        Finish();
        List<KeyPart> whole = [];
        foreach (KeyPart part in parts)
        {
            if (part.Index == 0) DropDraft();
            if (part.IsWhole)
            {
                whole.Add(part);
                continue;
            }

            SendWhole(whole);
            Finish();
            whole.Clear();
            WritePart(part);
        }

        SendWhole(whole);
    }

    /// <summary>Counts what <see cref="Write"/> would do, and writes nothing.</summary>
    public void Rehearse(List<KeyPart> parts)
    {
        SourceKey[] keys = [.. parts.Where(static part => part.IsLast).Select(static part => part.Key).OrderBy(static key => key.Database)];
        RespCommand[] questions = [.. keys.Select(static key => RespCommand.On(key.Database, "EXISTS", key.Name))];
        session.Run(questions);
        foreach ((SourceKey key, RespCommand exists) in keys.Zip(questions))
        {
            if (exists.Reply.Error is { } error) Refuse(key, error);
            else report.Count(exists.Reply.Number == 0 ? KeyOutcome.Copied : overwrites ? KeyOutcome.Replaced : KeyOutcome.Skipped);
        }
    }

    /// <summary>Removes the draft of a key whose last part has not come.</summary>
    public void DropDraft()
    {
        if (draft is not null) session.Run(RespCommand.On(draft.Key.Database, "DEL", draft.Name, draft.ProgressName));
        draft = null;
    }

    /// <summary>Waits for the keys that were sent, repeats their commands if necessary, and counts them.</summary>
    public void Finish()
    {
        if (unanswered is not var (parts, commands)) return;
        unanswered = null;
        session.Run(commands);
        ResendWithScript(parts, commands);
        List<(SourceKey, bool)> existing = [];
        foreach ((KeyPart part, RespCommand command) in parts.Zip(commands))
        {
            bool isCompared = command.HadUnknownOutcome || report.SkippedDifferent is not null;
            if (!isCompared || OutcomeOf(command.Reply) != KeyOutcome.Skipped) Count(part.Key, command.Reply);
            else existing.Add((part.Key with { Items = part.Unpack().Items }, command.HadUnknownOutcome));
        }

        CountExisting(existing);
    }

    private void SendWhole(List<KeyPart> unordered)
    {
        // Each change of the database costs a round trip, and a node is faster if keys of one type follow each other.
        // A name that comes twice must keep its order, so the type of its first key counts.
        // Strings come last: at the start of a pipeline they would get a sync of their own.
        var types = new Dictionary<uint, ValueKind>(unordered.Count);
        foreach (KeyPart part in unordered) types.TryAdd(part.Key.HashOfName, part.Key.Type);
        KeyPart[] parts = [.. unordered.OrderBy(part => ((long)part.Key.Database << 8) - (int)types[part.Key.HashOfName])];
        RespCommand[] commands = [.. parts.Select(part => PartCommands.WriteWhole(part, overwrites, scriptHash))];
        unanswered = (parts, commands);
        session.Send(commands);
    }

    /// <summary>Compares keys that were skipped. The key that a repeated command has met may be the work of its first try.</summary>
    private void CountExisting(List<(SourceKey Key, bool WasRepeated)> keys)
    {
        List<SourceKey> renamed = [];
        foreach (var ofDatabase in keys.GroupBy(static one => one.Key.Database))
        {
            IEnumerable<SourceKey?> found = reader.Read(ofDatabase.Key, [.. ofDatabase.Select(static one => one.Key.Name)]);
            foreach (((SourceKey key, bool wasRepeated), SourceKey? stored) in ofDatabase.Zip(found))
            {
                string? difference = KeyComparison.Compare(KeyDigest.Of(key), stored);
                if (difference is null) Count(key, wasRepeated ? KeyOutcome.Copied : KeyOutcome.Skipped);
                else if (WritesRenamed)
                    report.Name(KeyOutcome.Failed, key, "the key already exists with a different value: choose another --conflict-prefix");
                else if (report.ConflictPrefix is { } prefix) renamed.Add(key with { Name = [.. prefix, .. key.Name] });
                else report.Name(KeyOutcome.Skipped, key, $"skipped as existing, but {difference}");
            }
        }

        if (renamed.Count == 0) return;
        var writer = new KeyWriter(session, clock, report, overwrites: false, $"{runId}-{++drafts}")
        {
            WritesRenamed = true,
            Evictions = Evictions,
        };
        writer.Write(renamed.SelectMany(key => KeyPart.Split(key, Refuse)).Select(Prepare));
        writer.Finish();
    }

    /// <summary>Sends the script's text where a node did not know its hash. The hash saves a quarter of the node's time.</summary>
    /// <remarks>It also stands in for a refused <c>RESTORE</c>: a line may name a member twice.</remarks>
    private void ResendWithScript(KeyPart[] parts, RespCommand[] commands)
    {
        List<RespCommand> again = [];
        for (int i = 0; i < commands.Length; i++)
        {
            if (commands[i].Reply.Error is not { } error) continue;
            if (parts[i].Payload is not null && RespErrors.CodeOf(error) == "ERR") restores = false;
            else if (RespErrors.CodeOf(error) != "NOSCRIPT") continue;
            bool hadUnknownOutcome = commands[i].HadUnknownOutcome;
            again.Add(commands[i] = PartCommands.WriteWhole(parts[i].Unpack(), overwrites, scriptHash: null));
            commands[i].HadUnknownOutcome = hadUnknownOutcome;
        }

        session.Run(again);
        if (restores || scriptHash is not null || parts.Length < ManyKeys) return;
        RespValue hash = session.Run(new RespCommand(null, "SCRIPT", "LOAD", PartCommands.WholeScript));
        if (hash.Error is null) scriptHash = hash.Bytes;
    }

    private void WritePart(KeyPart part)
    {
        if (part.Index == 0)
            (draft, skippedItems) = (new KeyDraft(part.Key, $"{runId}-{++drafts}", session.StoredDatabaseOf(part.Key.Database)), null);
        skippedItems?.AddRange(part.Items);
        if (part.IsLast && skippedItems is not null) CountExisting([(part.Key with { Items = skippedItems }, false)]);
        if (draft is null) return; // an earlier part was skipped or refused
        RespCommand command = PartCommands.WritePart(part, draft, overwrites);
        RespValue reply = session.Run(command);
        if (reply.Error is not null) DropDraft();
        else if (!part.IsLast && reply.Number is not (PartCommands.Skipped or PartCommands.DraftLost)) return;
        draft = null;
        if (part.Index == 0 && reply.Number == PartCommands.Skipped && report.SkippedDifferent is not null) skippedItems = [.. part.Items];
        else if (reply.Number == PartCommands.Skipped && report.SkippedDifferent is not null)
            report.Name(KeyOutcome.Failed, part.Key, "a client created this key during the copy: run the command again");
        else if (reply.Number != PartCommands.DraftLost) Count(part.Key, reply);
        else if (part.IsLast && command.HadUnknownOutcome && Exists(part.Key)) Count(part.Key, KeyOutcome.Copied); // by the first try
        else
        {
            report.Name(
                KeyOutcome.Failed, part.Key,
                "the temporary copy of this key has expired, or another import is writing the key. Run the command again");
        }
    }

    private bool Exists(SourceKey key) => session.Run(RespCommand.On(key.Database, "EXISTS", key.Name)).Number == 1;

    private static KeyOutcome OutcomeOf(RespValue reply) => reply switch
    {
        { Error: { } error } => RespErrors.CodeOf(error) == "BUSYKEY" ? KeyOutcome.Skipped : KeyOutcome.Failed,
        { IsNull: true } or { Number: PartCommands.Skipped } => KeyOutcome.Skipped,
        { Number: PartCommands.Replaced } => KeyOutcome.Replaced,
        _ => KeyOutcome.Copied,
    };

    private void Count(SourceKey key, RespValue reply)
    {
        if (OutcomeOf(reply) == KeyOutcome.Failed) Refuse(key, reply.Error!);
        else Count(key, OutcomeOf(reply));
    }

    /// <summary>Counts a key. A renamed one counts as such also if an earlier run has written it.</summary>
    private void Count(SourceKey key, KeyOutcome outcome)
    {
        Evictions?.Note(key);
        if (WritesRenamed)
        {
            string original = TransferReport.Quote(key.Name[report.ConflictPrefix!.Length..]);
            report.Name(KeyOutcome.Renamed, key, $"the copy has this name (--conflict-prefix), because {original} has another value");
        }
        else report.Count(outcome);
    }

    private void Refuse(SourceKey key, string error)
    {
        bool lacksFieldExpiry = key.Type == ValueKind.Hash && error.Contains("command called from script", StringComparison.Ordinal);
        string advice = lacksFieldExpiry
            ? ". Hash fields with an expiry need Redis 7.4 or Valkey 9. To export the fields without their expiry, use --format rdb"
            : "";
        report.Name(KeyOutcome.Failed, key, $"{session.Name} refuses the key: {error}{advice}");
    }
}
