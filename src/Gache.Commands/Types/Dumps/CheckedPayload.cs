using Gache.Commands.Types.Documents;
using Gache.Commands.Types.Streams;
using Gache.Rdb;
using Gache.Store;

namespace Gache.Commands.Types.Dumps;

/// <summary>Reads a client's payload to its end before any key changes, so that an error leaves the old key.</summary>
internal static class CheckedPayload
{
    /// <summary>The error of Redis for a payload that no server writes.</summary>
    public const string BadFormat = "ERR Bad data format";

    /// <summary>A larger value is decoded twice. An object for each of its items would make the collector pause the node.</summary>
    private const int MaxKeptBytes = 64 * 1024;

    /// <summary>The work of checking or decoding one byte (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfByte = 4;

    /// <summary>Returns a value that may be stored. Otherwise writes the error, or refuses the command, and returns null.</summary>
    /// <remarks>The items throw an <see cref="RdbException"/> only after the command was refused.</remarks>
    public static RdbValue? Read(CommandContext context, ReadOnlyMemory<byte> payload)
    {
        context.Keys.Spend((long)WorkOfByte * payload.Length);
        if (context.Keys.IsRefused) return null;
        if (!RdbPayload.IsIntact(payload.Span)) return Fail(context, "ERR DUMP payload version or checksum are wrong");
        (long usedBytes, long stringBytes, bool isEmpty) = (0, 0, true);
        try
        {
            RdbValue value = RdbPayload.Read(payload, MayUse);
            if (value.OtherType is { } type) return Fail(context, $"{BadFormat}: gache does not have the type {type}");
            List<RdbItem> kept = new(8);
            foreach (RdbItem item in value.Items)
            {
                bool fits = value.Kind == ValueKind.String ? Fits(context, ((RdbElement)item).Bytes, ref stringBytes)
                    : value.Kind == ValueKind.Json ? Document.TryRead(context, ((RdbElement)item).Bytes, out _)
                    : Fits(context, item);
                if (!fits) return null;
                if (usedBytes <= MaxKeptBytes) kept.Add(item);
                isEmpty = false;
            }

            if (isEmpty) return Fail(context, BadFormat);
            return usedBytes <= MaxKeptBytes ? value with { Items = kept } : RdbPayload.Read(payload, MayUse);
        }
        catch (RdbException)
        {
            return Fail(context, BadFormat);
        }

        bool MayUse(long bytes)
        {
            usedBytes += bytes;
            context.Keys.Spend(WorkOfByte * bytes);
            return bytes < MaxKeptBytes ? !context.Keys.IsRefused : context.Stored.MayAllocate(bytes);
        }
    }

    private static RdbValue? Fail(CommandContext context, string error)
    {
        context.Fail(error);
        return null;
    }

    /// <summary>Checks a piece of a string. It must not become a hash or a list.</summary>
    private static bool Fits(CommandContext context, byte[] piece, ref long stringBytes) =>
        stringBytes == 0 && context.WouldChangeType(piece)
            ? context.Fail($"{BadFormat}: the string looks like gache's internal encoding of a hash or a list")
            : context.FitsString(stringBytes += piece.Length);

    private static bool Fits(CommandContext context, RdbItem item) => item switch
    {
        RdbElement element => context.Fits(element.Bytes.Length),
        RdbField field => context.Fits(Math.Max(field.Name.Length, field.Value.Length)),
        RdbMember member => context.Fits(member.Name.Length),
        RdbEntry entry => context.Fits((int)Math.Min(int.MaxValue, StoredStream.PackedBytesOf(entry.Fields))),
        _ => true,
    };
}
