using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Server.Http.Access;
using Gache.Server.Http.Keys;
using Gache.Store;
using Gache.Store.Transactions;

namespace Gache.Server.Http.Many;

/// <summary>One line of a batch, and its result.</summary>
internal sealed class BatchLine : ShardOperation
{
    /// <inheritdoc/>
    protected override bool MayLeadToLaterOnes => true;

    private readonly OperationText? operation;

    private BatchLine(OperationText operation, Permit permit, ReadOnlyMemory<byte> key)
        : base(permit, operation.Encode(key.Span), key) => (this.operation, HasPermit) = (operation, true);

    private BatchLine(OperationText? operation, Problem problem, string detail)
        : base(null!, null, operation?.Key)
    {
        this.operation = operation;
        Fail(new Declined(problem, detail));
    }

    /// <summary>The key as the client has named it.</summary>
    public ReadOnlyMemory<byte> Name => operation?.Key;

    /// <summary>False for a line that was refused when it came.</summary>
    public bool HasPermit { get; }

    /// <summary>True if the result is an error: the line was not carried out, is not known to be, or reads a key without a value.
    /// Read this only when the line is done.</summary>
    public bool HasError => Failure is not null || Result.Answer.Status != ApplyStatus.Done
        || (Result.Kind == ShardResultKind.Read && !Result.Answer.Existed) || Result.IsUnpacked || IsHidden;

    private bool HidesDocuments { get; init; }

    private bool IsHidden => Result.Collection is { Kind: ValueKind.Json } && HidesDocuments;

    /// <summary>Returns true if a line is one JSON object with the field <c>op</c>. It may still be invalid in other ways.</summary>
    public static bool IsCommand(ReadOnlySpan<byte> line)
    {
        var reader = new Utf8JsonReader(line);
        bool hasOperation = false;
        try
        {
            while (reader.Read())
                hasOperation |= reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 } && reader.ValueTextEquals("op"u8);
            return hasOperation;
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Parses a line.</summary>
    /// <param name="grant">The rights of the client.</param>
    /// <param name="scope">The owner of the keys.</param>
    /// <param name="permit">The permit that the client had when the batch came.</param>
    /// <param name="line">The bytes of the line.</param>
    /// <param name="number">The number of the line in the body, from 1.</param>
    /// <param name="settings">The settings of the node.</param>
    public static BatchLine Parse(Grant grant, Scope scope, Permit permit, ReadOnlyMemory<byte> line, int number, ApiSettings settings)
    {
        try
        {
            using var json = JsonDocument.Parse(line);
            (OperationText? operation, Problem? wrong, string detail) =
                OperationText.Read(json.RootElement, settings.MaxValueBytes, isAlone: true);
            bool isJudgedLater = permit.Ended.IsCancellationRequested; // with the others, which end with the first that is refused
            if (operation is not null)
            {
                Declined? forbidden = isJudgedLater ? null
                    : grant.For(operation.Needs, operation.Key) is null ? Refused.OfKeys(grant, operation.Needs)
                    : settings.RefusalOf(grant, RouteCommands.Of(operation.Kind, operation.Ttl.Milliseconds));
                if (forbidden is null)
                {
                    ReadOnlyMemory<byte> key = Databases.KeyOf(scope.DatabaseOf(0), operation.Key);
                    return new BatchLine(operation, permit, key) { HidesDocuments = DocumentRight.IsMissing(settings, grant) };
                }

                (wrong, detail, _) = forbidden;
            }

            return new BatchLine(operation, wrong!, detail);
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException) // the second: a name has an escape that is no valid text
        {
            return new BatchLine(null, ProblemTable.BodyMalformed, JsonFault.OfLine(line.Span, number));
        }
    }

    /// <inheritdoc/>
    protected override Permit? RenewPermit() => Grant.Renew(Permit, Needs, Name.Span);

    /// <summary>Writes the result.</summary>
    public void WriteResult(Utf8JsonWriter json)
    {
        WriteAnswer answer = Result.Answer;
        if (Failure is { Problem: var problem } failure)
        {
            if (failure.IsUnknown) problem = problem with { IsRetryable = operation!.KeepsFromRepeating };
            ResultText.Write(json, problem, failure.Detail, 0);
            return;
        }

        if (Result.Kind == ShardResultKind.Read && !answer.Existed)
        {
            ResultText.Write(json, ProblemTable.KeyNotFound, "the key does not exist", 0);
        }
        else if (IsHidden)
        {
            ResultText.Write(json, ProblemTable.Forbidden, DocumentRight.Missing.Detail, 0);
        }
        else if (answer.Status != ApplyStatus.Done)
        {
            (Problem declined, string words) = DeclinedAnswer.Of(answer);
            ResultText.Write(json, declined, words, answer.Existed ? answer.Revision : 0);
        }
        else
        {
            var result = new TxnResult(operation!.Kind, answer.Existed, answer.Revision, answer.Number, Result.Value);
            ResultText.Write(json, result with { Collection = Result.Collection }, Result.ExpiresInMilliseconds);
        }
    }
}
