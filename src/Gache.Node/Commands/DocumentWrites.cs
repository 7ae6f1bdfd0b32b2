using Gache.Commands;
using Gache.Commands.Types;
using Gache.Commands.Types.Documents;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;

namespace Gache.Node.Commands;

/// <summary>Takes the writes of documents from HTTP to their leader. They go the way of Redis commands, also through a failover.</summary>
/// <param name="settings">The limits.</param>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="replies">Limits the memory of replies while they are made.</param>
/// <param name="parts">Logs faults of commands.</param>
internal sealed class DocumentWrites(ApiSettings settings, Router router, ByteBudget replies, CommandParts parts)
{
    /// <summary>The refusal for a key of another type.</summary>
    public static readonly Declined NoDocument =
        new(ProblemTable.NotADocument, "the key holds another type. To store a document in its place, use POST with ?type=json");

    private static readonly Declined Off =
        new(ProblemTable.JsonOff, "JSON and search are off in this cluster. To turn them on, run gache cluster json on");

    private static readonly Declined NotFound =
        new(ProblemTable.KeyNotFound, "the key does not exist. To create a document, use POST with ?type=json");

    private static readonly Declined NoAnswer = new(ProblemTable.NoLeader, "the leader of the key's shard did not respond");

    private static readonly byte[] DocumentType = [(byte)'+', .. DataType.Of(ValueKind.Json).Utf8Name, .. "\r\n"u8];

    private readonly CommandRunner runner = new(router, settings.ForwardTimeout, replies, parts);

    /// <summary>Executes a write. After a success the revision is 0 if the key has changed again, or if its leader was lost.</summary>
    /// <returns>The answer, or the reason why there is none.</returns>
    public async Task<(WriteAnswer Answer, Declined? Why)> RunAsync(Permit permit, IShard own, DocumentWrite write)
    {
        if (!parts.HasJson()) return (default, parts.KnowsSettings() ? Off : new(ProblemTable.NotServing, "the node is starting"));
        (DocumentState before, Declined? why) = await AskStateAsync(permit, own, write.Encode()).ConfigureAwait(false);
        if (why is not null) return (default, why);
        if (before.Outcome == DocumentOutcome.NoDocument) return (default, before.Revision == 0 ? NotFound : NoDocument);
        var answer = new WriteAnswer(null, before.Revision, Existed: before.Revision != 0);
        if (before.Outcome == DocumentOutcome.ConditionFailed) return (answer with { Status = ApplyStatus.ConditionFailed }, null);

        // Only apply knows the new revision, so a read must fetch it. With the revision of another text, the client's next If-Match
        // would overwrite a change that it has never seen.
        (DocumentState after, _) = await AskStateAsync(permit, own, write.EncodeRead()).ConfigureAwait(false);
        return (answer with { Revision = after.Hash == before.Hash ? after.Revision : 0 }, null);
    }

    /// <summary>Finds out whether a write with an <c>If-Match</c> would replace a document.</summary>
    /// <remarks>
    /// The client has got its revisions before this call. So if the write's condition holds later, the key has not changed since this call.
    /// </remarks>
    /// <returns>The answer, or the reason why there is none.</returns>
    public async Task<(bool IsDocument, Declined? Why)> IsDocumentAsync(
        Permit permit, IShard own, ReadOnlyMemory<byte> key, ReadOnlyMemory<ulong> revisions)
    {
        if (parts.KnowsSettings() && !parts.HasJson()) return (false, null);

        // A key has one type at each revision. So a replica that has the client's revision needs no quorum to tell it.
        using (ReadAnswer local = await own.ReadAsync(permit, key, ReadLevel.Stale).ConfigureAwait(false))
        {
            bool hasRevision = local.IsFound && revisions.Span is [var only] && only == local.Revision;
            if (hasRevision) return (local.Collection is { Kind: ValueKind.Json }, null);
        }

        Invocation type = new CommandTemplate("TYPE").On(key);
        (ReadOnlyMemory<byte> reply, Declined? why) = await CallAsync(permit, own, type).ConfigureAwait(false);
        return (reply.Span.SequenceEqual(DocumentType), why);
    }

    private static Declined DeclinedOf(RespError error) => error.Kind == ErrorKind.UnknownCommand ? Off : new(
        error.Kind switch
        {
            ErrorKind.ValueTooLarge or ErrorKind.CommandTooLarge or ErrorKind.TransactionTooLarge => ProblemTable.ValueTooLarge,
            ErrorKind.TooMuchWork or ErrorKind.TooMuchMemory => ProblemTable.ValueTooLarge,
            ErrorKind.FeatureLevel => ProblemTable.MemberTooOld,
            ErrorKind.OutcomeUnknown or ErrorKind.EndedLeader => ProblemTable.Timeout,
            _ => error.IsTemporary ? ProblemTable.Overloaded : ProblemTable.Fault,
        },
        error.Text.Split(' ', 2)[^1]);

    private async Task<(DocumentState, Declined?)> AskStateAsync(Permit permit, IShard own, Invocation command)
    {
        (ReadOnlyMemory<byte> reply, Declined? why) = await CallAsync(permit, own, command).ConfigureAwait(false);
        return (why is null ? DocumentState.Read(reply.Span) : default, why);
    }

    private async Task<(ReadOnlyMemory<byte> Reply, Declined? Why)> CallAsync(Permit permit, IShard own, Invocation command)
    {
        var options = new CallOptions(IsVersion3: false, settings.MaxValueBytes, settings.MaxReplyBytes);
        CommandOperation call = new CommandOperation().Begin(permit, new CommandCall([command]) { Options = options });
        await runner.RunAloneAsync(own, call, ReadLevel.Linearizable, settings.RedisTimeout, CancellationToken.None).ConfigureAwait(false);
        Declined? why = !call.IsDone ? call.WaitsBecause ?? NoAnswer : call.Failure ?? (call.Error is { } error ? DeclinedOf(error) : null);
        return (why is null ? call.Result.Value : default, why);
    }
}
