using System.Text.Json;
using Gache.Node.Json;
using Gache.Node.Operate;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>Writes and reads moves, for clients and for nodes that ask each other for the moves of their shards.</summary>
internal static class MoveText
{
    /// <summary>Writes a request about slots of a single shard.</summary>
    public static byte[] Request(SlotSet slots, ShardId from, ShardId? to) => OperatorText.Write(json =>
    {
        json.WritePropertyName(OperatorForms.Slots.Name);
        ClusterPage.WriteSlots(json, slots.Ranges);
        json.WriteString(OperatorForms.From.Name, from.ToString());
        if (to is { } target) json.WriteString(OperatorForms.To.Name, target.ToString());
    });

    /// <summary>Writes a count, as in <c>{"moving":N}</c>.</summary>
    public static byte[] Count(string name, int count) => OperatorText.Write(json => json.WriteNumber(name, count));

    /// <summary>Reads a count. Returns null if the answer has none.</summary>
    public static int? ReadCount(ReadOnlyMemory<byte> body, string name) =>
        JsonText.Read<int?>(body, otherwise: null, root => root.GetProperty(name).GetInt32());

    /// <summary>Writes the moves, their number, and the shards that could not be asked. It lists at most <see cref="ShardMoves.MaxListed"/> moves.</summary>
    public static byte[] List(IEnumerable<SlotMove> moves, int left, IReadOnlyCollection<ShardId> unreachable) => OperatorText.Write(json =>
    {
        WriteMoves(json, OperatorForms.Moves.Name, moves.Take(ShardMoves.MaxListed));
        json.WriteNumber(OperatorForms.Left.Name, left);
        if (unreachable.Count == 0) return;
        json.WriteStrings(OperatorForms.Unreachable.Name, unreachable.Select(shard => shard.ToString()));
    });

    /// <summary>Writes the moves of one shard, for the node that collects those of all shards.</summary>
    public static byte[] OfShard(MoveList list, SlotReport? report = null, bool showsPrefixes = false) => OperatorText.Write(json =>
    {
        WriteMoves(json, OperatorForms.Moves.Name, list.Leaving);
        WriteMoves(json, OperatorForms.Importing.Name, list.Importing);
        json.WriteNumber(OperatorForms.Left.Name, list.Left);
        json.WriteNumber(OperatorForms.CommandsAcrossSlots.Name, list.CommandsAcrossSlots);
        if (report is not null) SlotReportText.Write(json, report, showsPrefixes);
    });

    /// <summary>Reads what <see cref="OfShard"/> wrote. Returns null for anything else.</summary>
    public static MoveList? ReadOfShard(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            JsonElement root = json.RootElement;
            return new MoveList(Read(root.GetProperty(OperatorForms.Moves.Name)), Read(root.GetProperty(OperatorForms.Importing.Name)), root.GetProperty(OperatorForms.Left.Name).GetInt32());
        }
        catch (Exception foreign) when (foreign is JsonException or InvalidOperationException or KeyNotFoundException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    private static List<SlotMove> Read(JsonElement moves)
    {
        var read = new List<SlotMove>();
        foreach (JsonElement move in moves.EnumerateArray())
        {
            if (!ShardId.TryParse(move.GetProperty(OperatorForms.Source.Name).GetString(), out ShardId from) || !ShardId.TryParse(move.GetProperty(OperatorForms.Target.Name).GetString(), out ShardId to)) throw new FormatException();
            read.Add(new SlotMove(move.GetProperty(OperatorForms.MovedSlot.Name).GetInt32(), from, to, Enum.Parse<MoveState>(move.GetProperty(OperatorForms.State.Name).GetString()!, ignoreCase: true)));
        }

        return read;
    }

    private static void WriteMoves(Utf8JsonWriter json, string name, IEnumerable<SlotMove> moves)
    {
        json.WriteStartArray(name);
        foreach (SlotMove move in moves)
        {
            json.WriteStartObject();
            json.WriteNumber(OperatorForms.MovedSlot.Name, move.Slot);
            json.WriteString(OperatorForms.Source.Name, move.From.ToString());
            json.WriteString(OperatorForms.Target.Name, move.To.ToString());
            json.WriteString(OperatorForms.State.Name, NameOf(move.State));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Returns the word for a state.</summary>
    internal static string NameOf(MoveState state) => state switch
    {
        MoveState.Leaving => "leaving",
        MoveState.Handed => "handed",
        MoveState.Cleaning => "cleaning",
        MoveState.Keeping => "keeping",
        _ => "importing",
    };
}
