using System.Text.Json;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>Writes short answers to an operator.</summary>
internal static class OperatorText
{
    /// <summary>Writes an object with one string.</summary>
    public static byte[] One(Field field, string value) => Of((field, value));

    /// <summary>Writes how many slots other shards serve again, and how many they took over, after shards were lost.</summary>
    public static byte[] Adopted(int restored, int begun) => Write(json =>
    {
        json.WriteNumber(OperatorForms.Restored.Name, restored);
        json.WriteNumber(OperatorForms.Begun.Name, begun);
    });

    /// <summary>Writes the feature level of a shard, before and after it was upgraded.</summary>
    public static byte[] Upgraded(ShardId shard, LevelAnswer answer) => Write(json =>
    {
        json.WriteString(OperatorForms.LedShard.Name, shard.ToString());
        json.WriteNumber(OperatorForms.LevelBefore.Name, answer.Before);
        json.WriteNumber(OperatorForms.LevelAfter.Name, answer.After);
    });

    /// <summary>Writes for how long a shard holds its repairs.</summary>
    public static byte[] Held(ShardId shard, TimeSpan time) => Write(json =>
    {
        json.WriteString(OperatorForms.LedShard.Name, shard.ToString());
        json.WriteNumber(OperatorForms.HeldSeconds.Name, (long)Math.Ceiling(time.TotalSeconds));
    });

    /// <summary>Writes the size that a shard has stored.</summary>
    public static byte[] Sized(ShardId shard, int voters) => Write(json =>
    {
        json.WriteString(OperatorForms.LedShard.Name, shard.ToString());
        json.WriteNumber(OperatorForms.Voters.Name, voters);
    });

    /// <summary>Writes an object with strings.</summary>
    public static byte[] Of(params (Field Field, string Value)[] fields) => Write(json =>
    {
        foreach ((Field field, string value) in fields) json.WriteString(field.Name, value);
    });

    /// <summary>Writes an object and a line end.</summary>
    public static byte[] Write(Action<Utf8JsonWriter> fields) => JsonText.ObjectLine(options: default, 256, fields).Written.ToArray();
}
