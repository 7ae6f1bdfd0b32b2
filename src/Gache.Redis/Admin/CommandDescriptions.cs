using System.Text;
using Gache.Commands;

namespace Gache.Redis.Admin;

/// <summary>Writes what COMMAND INFO and COMMAND DOCS say about one command.</summary>
internal static class CommandDescriptions
{
    /// <summary>Writes the name, arity, flags, positions of keys, categories, hints, key specifications and subcommands.</summary>
    public static void WriteInfo(RespWriter reply, RedisCommand command)
    {
        KeyPositions keys = command.Keys is { AreFixed: true } or { First: 1, Last: 1 } ? command.Keys : default;
        reply.Array(10);
        reply.Bulk(command.Name.ToLowerInvariant());
        reply.Number(command.Arity);
        WriteFlags(reply, CommandFlags.FlagsOf(command));
        reply.Number(keys.First);
        reply.Number(keys.Last);
        reply.Number(keys.Step);
        WriteFlags(reply, [.. CommandFlags.CategoriesOf(command).Select(static name => $"@{name}")]);
        reply.Set(0);
        WriteKeySpecs(reply, command);
        RedisCommand[] subcommands = Subcommands.Of(command);
        reply.Array(subcommands.Length);
        foreach (RedisCommand one in subcommands) WriteInfo(reply, one);
    }

    /// <summary>Writes the name and the documentation, as an entry of a map.</summary>
    public static void WriteDocs(RespWriter reply, RedisCommand command)
    {
        bool hasArguments = command.Syntax.Length > 0;
        reply.Bulk(command.Name.ToLowerInvariant());
        reply.Map(hasArguments ? 4 : 3);
        reply.Field("summary", command.Summary);
        reply.Field("since", CommandTable.RedisVersion);
        reply.Field("group", CommandFlags.GroupOf(command));
        if (!hasArguments) return;
        reply.Bulk("arguments"); // one for all, because redis-cli only shows them
        reply.Array(1);
        reply.Map(2);
        reply.Field("name", command.PlainSyntax);
        reply.Field("type", "string");
    }

    /// <summary>Writes a set of flags.</summary>
    public static void WriteFlags(RespWriter reply, IReadOnlyList<string> flags)
    {
        reply.Set(flags.Count);
        foreach (string flag in flags) reply.Status(Encoding.ASCII.GetBytes(flag));
    }

    private static void WriteKeySpecs(RespWriter reply, RedisCommand command)
    {
        KeyPositions keys = command.Keys;
        KeyAccess most = command.AccessOf is null ? command.Access : KeyAccess.ReadWrite;
        reply.Array(keys.First == 0 ? 0 : command.AccessByPlace is null ? 1 : 2);
        if (command.AccessByPlace is (KeyAccess first, KeyAccess others))
        {
            WriteKeySpec(reply, new(keys.First, keys.First, 1), CommandFlags.FlagsOfKey(command, first, isFirst: true));
            KeyPositions rest = keys with { First = keys.CountAt > 0 ? keys.CountAt + 1 : keys.First + keys.Step };
            WriteKeySpec(reply, rest, CommandFlags.FlagsOfKey(command, others, isFirst: false));
        }
        else if (keys.First > 0)
        {
            WriteKeySpec(reply, keys, CommandFlags.FlagsOfKey(command, most, isFirst: true));
        }
    }

    private static void WriteKeySpec(RespWriter reply, KeyPositions keys, string[] flags)
    {
        reply.Map(3);
        reply.Bulk("flags");
        WriteFlags(reply, flags);
        if (keys.Find is not null) // clients then ask with COMMAND GETKEYS
        {
            WriteSearch(reply, "begin_search", "unknown");
            WriteSearch(reply, "find_keys", "unknown");
            return;
        }

        WriteSearch(reply, "begin_search", "index", ("index", keys.CountAt > 0 ? keys.CountAt : keys.First));
        int last = keys.Last < 0 ? keys.Last : keys.Last - keys.First;
        if (keys.CountAt == 0) WriteSearch(reply, "find_keys", "range", ("lastkey", last), ("keystep", keys.Step), ("limit", 0));
        else WriteSearch(reply, "find_keys", "keynum", ("keynumidx", 0), ("firstkey", keys.First - keys.CountAt), ("keystep", keys.Step));
    }

    private static void WriteSearch(RespWriter reply, string name, string type, params ReadOnlySpan<(string Name, int Value)> spec)
    {
        reply.Bulk(name);
        reply.Map(2);
        reply.Field("type", type);
        reply.Bulk("spec");
        reply.Map(spec.Length);
        foreach ((string field, int value) in spec) reply.Field(field, value);
    }
}
