using Gache.Store;

namespace Gache.Rdb.Writing;

/// <summary>Encodes one value. Its head is known last, and belongs before the body.</summary>
/// <param name="kind">The type.</param>
/// <param name="body">Takes the items. The caller may empty it between them.</param>
/// <param name="earliestFieldExpiry">The earliest expiry among the fields of a hash; null writes none of them.</param>
internal sealed class ValueEncoder(ValueKind? kind, RdbOutput body, long? earliestFieldExpiry) : RdbSink
{
    private readonly StreamEncoder? stream = kind == ValueKind.Stream ? new StreamEncoder(body) : null;
    private long count; // of the items, or of a string's bytes

    /// <summary>The part of the value that was left out.</summary>
    public RdbLoss Loss { get; private set; }

    /// <summary>Returns the earliest expiry among the fields of a hash; null if there is none. It enumerates the items.</summary>
    public static long? EarliestExpiryOf(RdbValue value) =>
        value is { Kind: ValueKind.Hash, MayHaveExpiringFields: true } ? value.Items.Min(static item => ((RdbField)item).ExpiresAt) : null;

    /// <summary>Returns the oldest version that has an encoding of <see cref="Finish"/>.</summary>
    public static int VersionOf(RdbCode code) => code == RdbCode.HashWithDates ? RdbVersions.WithFieldExpiry
        : code == RdbCode.StreamWithCounters ? RdbVersions.WithFunctions
        : RdbVersions.Common;

    /// <summary>Adds the next item.</summary>
    public void Add(RdbItem item)
    {
        switch (kind, item)
        {
            case (ValueKind.String or ValueKind.List or ValueKind.Set, RdbElement element):
                AddElement(element.Bytes);
                break;
            case (ValueKind.Hash, RdbField field):
                AddField(field.Name, field.Value, field.ExpiresAt);
                break;
            case (ValueKind.SortedSet, RdbMember member):
                AddMember(member.Name, member.Score);
                break;
            case (ValueKind.Stream, _):
                stream!.Add(item);
                break;
            case (ValueKind.Json, RdbElement document):
                JsonModule.Write(body, document.Bytes);
                break;
            default:
                throw new ArgumentException($"The item does not belong to a value of the kind {kind}.", nameof(item));
        }
    }

    /// <inheritdoc/>
    public override void AddElement(ReadOnlySpan<byte> bytes)
    {
        if (kind == ValueKind.String) body.Write(bytes);
        else body.WriteString(bytes);
        count += kind == ValueKind.String ? bytes.Length : 1;
    }

    /// <inheritdoc/>
    public override void AddField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, long? expiresAt)
    {
        if (earliestFieldExpiry is { } earliest) body.WriteNumber((expiresAt - earliest + 1) ?? 0);
        else if (expiresAt is not null) Loss = RdbLoss.FieldExpiry;
        body.WriteString(name);
        body.WriteString(value);
        count++;
    }

    /// <inheritdoc/>
    public override void AddMember(ReadOnlySpan<byte> name, double score)
    {
        body.WriteString(name);
        body.WriteInt64(BitConverter.DoubleToInt64Bits(score));
        count++;
    }

    /// <summary>Ends the body, and returns the encoding.</summary>
    /// <param name="keepsCounters">True if a stream may have the encoding of Redis 7.0.</param>
    public RdbCode Finish(bool keepsCounters) => kind switch
    {
        ValueKind.String => RdbCode.String,
        ValueKind.Hash => earliestFieldExpiry is null ? RdbCode.Hash : RdbCode.HashWithDates,
        ValueKind.List => RdbCode.List,
        ValueKind.Set => RdbCode.Set,
        ValueKind.SortedSet => RdbCode.SortedSet,
        ValueKind.Stream => FinishStream(keepsCounters),
        ValueKind.Json => RdbCode.Module,
        null => throw new InvalidOperationException("A value of an unknown type cannot be written."),
    };

    /// <summary>Writes the bytes before the body. Call it after <see cref="Finish"/>.</summary>
    public void WriteHead(RdbOutput head)
    {
        if (earliestFieldExpiry is { } earliest) head.WriteInt64(earliest);
        if (kind != ValueKind.Json) head.WriteNumber(count);
    }

    private RdbCode FinishStream(bool keepsCounters)
    {
        if (stream!.NeedsCounters && !keepsCounters) Loss = RdbLoss.StreamCounters;
        bool hasCounters = stream.NeedsCounters && keepsCounters;
        count = stream.Finish(hasCounters);
        if (stream.HasDisputedLength) Loss = RdbLoss.NewerServers;
        return hasCounters ? RdbCode.StreamWithCounters : RdbCode.Stream;
    }
}
