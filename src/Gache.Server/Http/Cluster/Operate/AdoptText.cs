using System.Globalization;
using System.Text.Json;
using Gache.Node.Json;
using Gache.Node.Operate;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>Writes and reads what nodes ask each other in an adoption.</summary>
internal static class AdoptText
{
    private const string Handed = "handed"; // an object with an epoch for each slot
    private const string Founding = "founding";
    private const string Granted = "granted";

    /// <summary>Writes the request for a shard's part.</summary>
    public static byte[] Write(AdoptionPart part) => OperatorText.Write(json =>
    {
        json.WriteString(OperatorForms.Lost.Name, string.Join(',', part.Lost));
        json.WriteString(OperatorForms.To.Name, part.Of.ToString());
        json.WriteString(OperatorForms.PartKind.Name, part.Kind.ToString());
        if (part.Epoch > 0) json.WriteString(OperatorForms.Epoch.Name, part.Epoch.ToString(CultureInfo.InvariantCulture));
        if (part.Slots is { } slots) WriteSlots(json, slots);
    });

    /// <summary>Writes the slots of a shard.</summary>
    public static byte[] Write(ShardClaims claims) => OperatorText.Write(json =>
    {
        WriteSlots(json, claims.Slots);
        json.WriteStartObject(Handed);
        foreach ((int slot, ulong epoch) in claims.Handed) json.WriteNumber(slot.ToString(CultureInfo.InvariantCulture), epoch);
        json.WriteEndObject();
        json.WriteBoolean(Founding, claims.IsFounding);
        json.WriteNumber(OperatorForms.Epoch.Name, claims.Epoch);
        if (claims.Granted is not { } granted) return;
        json.WriteStrings(Granted, granted.Select(shard => shard.ToString()));
    });

    /// <summary>Reads the slots of a shard. Returns null for anything else.</summary>
    public static ShardClaims? ReadClaims(ReadOnlyMemory<byte> body) => JsonText.Read(body, otherwise: null, root =>
    {
        ShardId[]? granted = root.TryGetProperty(Granted, out JsonElement shards) ? [.. shards.EnumerateArray().Select(Read)] : null;
        var handed = root.GetProperty(Handed).EnumerateObject().ToDictionary(one => int.Parse(one.Name, CultureInfo.InvariantCulture), one => one.Value.GetUInt64());
        return JoinText.ReadSlots(root.GetProperty(OperatorForms.Slots.Name), out SlotSet? slots) is null ? new ShardClaims(slots!, handed, root.GetProperty(Founding).GetBoolean(), granted, root.GetProperty(OperatorForms.Epoch.Name).GetUInt64()) : null;
    });

    private static ShardId Read(JsonElement shard) => ShardId.TryParse(shard.GetString(), out ShardId id) ? id : throw new FormatException();

    private static void WriteSlots(Utf8JsonWriter json, SlotSet slots)
    {
        json.WritePropertyName(OperatorForms.Slots.Name);
        ClusterPage.WriteSlots(json, slots.Ranges);
    }
}
