using System.Text.Json;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Node.Recovery;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>An operator's request, read from JSON.</summary>
/// <param name="Bytes">The body as it was received.</param>
/// <param name="Fields">The fields of the body: strings, and slots.</param>
internal sealed record OperatorBody(ReadOnlyMemory<byte> Bytes, OperatorFields Fields)
{
    /// <summary>Reads the body of a request.</summary>
    /// <param name="context">The request.</param>
    /// <param name="form">The fields that it may have.</param>
    /// <returns>The body, or null if the request was answered with an error.</returns>
    public static async Task<OperatorBody?> TakeAsync(HttpContext context, Content form)
    {
        if (await JsonBody.TakeAsync(context).ConfigureAwait(false) is not { } bytes) return null;
        string? wrong = Parse(bytes, [.. form.Fields.Select(field => field.Name)], out OperatorFields fields);
        if (wrong is null) return new OperatorBody(bytes, fields);
        await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, wrong).ConfigureAwait(false);
        return null;
    }

    private static string Describe(string name, string[] known)
    {
        string meant = UnknownParameter.Nearest(name, known) is { } near ? $"did you mean '{near}'? " : "";
        return $"there is no field '{name}'; {meant}the fields are {string.Join(", ", known)}";
    }

    /// <summary>Reads the fields. It refuses unknown ones: without a misspelt field the request would ask for something else.</summary>
    private static string? Parse(ReadOnlyMemory<byte> bytes, string[] known, out OperatorFields fields)
    {
        fields = new OperatorFields(new Dictionary<string, string>(), null);
        try
        {
            using var json = JsonDocument.Parse(bytes);
            if (json.RootElement.ValueKind != JsonValueKind.Object) return "the body must be a JSON object";
            var texts = new Dictionary<string, string>();
            SlotSet? slots = null;
            foreach (JsonProperty field in json.RootElement.EnumerateObject())
            {
                if (!known.Contains(field.Name)) return Describe(field.Name, known);
                if (field.NameEquals(OperatorForms.Slots.Name))
                {
                    if (JoinText.ReadSlots(field.Value, out slots) is { } words) return words;
                }
                else if (field.NameEquals(OperatorForms.Voters.Name))
                {
                    if (!texts.TryAdd(field.Name, field.Value.ToString())) return $"'{field.Name}' must appear once";
                }
                else if (field.Value.ValueKind != JsonValueKind.String || !texts.TryAdd(field.Name, field.Value.GetString()!))
                {
                    return $"the field '{field.Name}' must be a string, and must appear only once";
                }
            }

            fields = new OperatorFields(texts, slots);
            return null;
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException)
        {
            return "the body is not JSON";
        }
    }
}

/// <summary>The fields of an operator's request.</summary>
/// <param name="Texts">The fields that are strings, by name.</param>
/// <param name="Slots">The slots, or null if none were named.</param>
internal sealed record OperatorFields(IReadOnlyDictionary<string, string> Texts, SlotSet? Slots)
{
    /// <summary>Returns a string field, or null if it was not given.</summary>
    public string? Text(Field field) => Texts.GetValueOrDefault(field.Name);

    /// <summary>Reads a shard's id. Returns false if the field is given and is no id.</summary>
    public bool TryShard(Field field, out ShardId shard)
    {
        shard = default;
        return Text(field) is not { } text || (ShardId.TryParse(text, out shard) && !shard.IsNone);
    }

    /// <summary>Reads the ids of shards, with commas between them. Returns false if there are none or too many, or if one is no id.</summary>
    public bool TryShards(Field field, out ShardId[] shards)
    {
        string[] texts = Text(field)?.Split(',', StringSplitOptions.TrimEntries) ?? [];
        shards = [.. texts.Select(text => ShardId.TryParse(text, out ShardId shard) ? shard : default).Distinct()];
        return shards.Length is > 0 and <= SucceededShard.Most && !shards.Any(shard => shard.IsNone);
    }

    /// <summary>Reads a node's id. Returns false if the field is given and is no id.</summary>
    public bool TryNode(Field field, out NodeId node)
    {
        node = default;
        return Text(field) is not { } text || (NodeId.TryParse(text, out node) && !node.IsNone);
    }
}
