using System.Globalization;
using Gache.Commands.Types;
using Gache.Store;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Builds the commands that write a part of a key. Each is atomic, and may be repeated; DESIGN.md says why.</summary>
internal static class PartCommands
{
    /// <summary>The reply if the key exists and stays.</summary>
    public const long Skipped = 0;

    /// <summary>The reply if the key has replaced another one.</summary>
    public const long Replaced = 2;

    /// <summary>The reply if the draft of a large key is gone, or belongs to another import.</summary>
    public const long DraftLost = 3;

    /// <summary>Runs the commands from <c>ARGV[first]</c> on. Each is its name, the number of its arguments, and those.</summary>
    private const string Build = """
        local function build(key, i)
          while i <= #ARGV do
            local last = i + 1 + ARGV[i + 1]
            if ARGV[i] == 'XGROUP' then redis.call('XGROUP', ARGV[i + 2], key, unpack(ARGV, i + 3, last))
            else redis.call(ARGV[i], key, unpack(ARGV, i + 2, last)) end
            i = last + 1
          end
        end
        local function fail(fault, ...)
          redis.call('DEL', ...)
          return type(fault) == 'table' and fault or redis.error_reply(fault)
        end

        """;

    /// <summary>The script for a key of one part. Its arguments are: whether to overwrite, and the commands.</summary>
    public static readonly RespArgument WholeScript = Build + """
        local exists = redis.call('EXISTS', KEYS[1])
        if exists == 1 then
          if ARGV[1] == '0' then return 0 end
          redis.call('DEL', KEYS[1])
        end
        local ok, fault = pcall(build, KEYS[1], 2)
        return ok and 1 + exists or fail(fault, KEYS[1])
        """;

    /// <summary>The arguments are: whether to overwrite, the draft's owner, the part's index, the expiry, and the commands.</summary>
    private static readonly RespArgument PartScript = Build + """
        local key, draft, progress = KEYS[1], KEYS[2], KEYS[3]
        local index, expiry, draftMilliseconds = tonumber(ARGV[3]), ARGV[4], 600000
        local owner, done = string.match(redis.call('GET', progress) or '', '^(.*) (%d+)$')
        local exists = redis.call('EXISTS', key)
        if owner == ARGV[2] and tonumber(done) > index then return 1 end
        if index == 0 then redis.call('DEL', draft, progress)
        elseif owner ~= ARGV[2] or tonumber(done) < index or redis.call('EXISTS', draft) == 0 then return 3 end
        if exists == 1 and ARGV[1] == '0' then
          redis.call('DEL', draft, progress)
          return 0
        end
        local ok, fault = pcall(build, draft, 5)
        if not ok then return fail(fault, draft, progress) end
        if expiry == 'more' then
          redis.call('PEXPIRE', draft, draftMilliseconds)
          redis.call('SET', progress, ARGV[2] .. ' ' .. (index + 1), 'PX', draftMilliseconds)
          return 1
        end
        redis.call('DEL', progress)
        redis.call('RENAME', draft, key)
        if expiry == 'never' then redis.call('PERSIST', key) else redis.call('PEXPIREAT', key, expiry) end
        return 1 + exists
        """;

    private static readonly RespArgument Restore = "RESTORE", NoExpiry = 0;

    /// <summary>Returns the command that writes a key of one part. Its reply is null or <see cref="Skipped"/> if the key stays.</summary>
    /// <param name="part">The key.</param>
    /// <param name="overwrites">True if an existing key is replaced.</param>
    /// <param name="scriptHash">The hash of <see cref="WholeScript"/> if the server has the script; null sends its text.</param>
    public static RespCommand WriteWhole(KeyPart part, bool overwrites, byte[]? scriptHash)
    {
        SourceKey key = part.Key;
        if (key.Type == ValueKind.String && !overwrites)
        {
            RespArgument[] expiry = key.ExpiresAt is { } at ? ["PXAT", at] : [];
            return RespCommand.On(key.Database, "SET", key.Name, [part.Items[0].Values[0], "NX", .. expiry]);
        }

        if (part.Payload is { } payload)
        {
            RespArgument[] restore =
                key.ExpiresAt is { } at ? [Restore, key.Name, at, payload, "ABSTTL"] : [Restore, key.Name, NoExpiry, payload];
            return new RespCommand(key.Name, restore) { Database = key.Database };
        }

        List<RespArgument> arguments = scriptHash is null ? ["EVAL", WholeScript] : ["EVALSHA", scriptHash];
        arguments.AddRange("1", key.Name, overwrites ? "1" : "0");
        AddItems(arguments, part);
        if (key.ExpiresAt is { } date) Add(arguments, "PEXPIREAT", date);
        return new RespCommand(key.Name, [.. arguments]) { Database = key.Database };
    }

    /// <summary>Returns the command that adds a part to the draft of a large key. The last part gives the draft the key's name.</summary>
    public static RespCommand WritePart(KeyPart part, KeyDraft draft, bool overwrites)
    {
        SourceKey key = part.Key;
        string expiry = !part.IsLast ? "more" : key.ExpiresAt?.ToString(CultureInfo.InvariantCulture) ?? "never";
        List<RespArgument> arguments =
            ["EVAL", PartScript, "3", key.Name, draft.Name, draft.ProgressName, overwrites ? "1" : "0", draft.Owner, part.Index, expiry];
        AddItems(arguments, part);
        return new RespCommand(key.Name, [.. arguments]) { Database = key.Database };
    }

    /// <summary>Returns plain commands that add a part to its key. They must run once, and the first part needs a free name.</summary>
    public static IEnumerable<byte[][]> AsPlainCommands(KeyPart part)
    {
        List<RespArgument> list = [];
        AddItems(list, part);
        if (part is { IsLast: true, Key.ExpiresAt: { } date }) Add(list, "PEXPIREAT", date);
        for (int at = 0, count; at < list.Count; at += 2 + count)
        {
            count = int.Parse(list[at + 1].Bytes, CultureInfo.InvariantCulture);
            byte[][] command = [list[at].Bytes, part.Key.Name, .. list.GetRange(at + 2, count).Select(static one => one.Bytes)];
            if (command[0].AsSpan().SequenceEqual("XGROUP"u8)) (command[1], command[2]) = (command[2], command[1]);
            yield return command;
        }
    }

    private static void AddItems(List<RespArgument> arguments, KeyPart part)
    {
        DataType type = DataType.Of(part.Key.Type);
        if (type.Kind == ValueKind.Stream)
        {
            if (part.Index == 0 && part.Items[0].Kind != KeyItemKind.Entry)
            {
                Add(arguments, "XGROUP", "CREATE", "-", "0", "MKSTREAM"); // no other command creates an empty stream
                Add(arguments, "XGROUP", "DESTROY", "-");
            }

            foreach (KeyItem item in part.Items) AddStreamItem(arguments, item);
            return;
        }

        CommandTemplate add = type.Kind == ValueKind.String && part.Index > 0 ? new("APPEND") : type.AddCommand;
        arguments.Add(add.Name);
        arguments.Add(add.Arguments.Count + (part.Items.Count * part.Items[0].Values.Length));
        foreach (string argument in add.Arguments) arguments.Add(argument);
        foreach (KeyItem item in part.Items)
        {
            if (type.Shape == ItemShape.Scored) arguments.AddRange(item.Values[1], item.Values[0]);
            else foreach (byte[] value in item.Values) arguments.Add(value);
        }

        foreach (KeyItem item in part.Items)
            if (item.ExpiresAt is { } date) Add(arguments, "HPEXPIREAT", Math.Max(0, date), "FIELDS", "1", item.Values[0]);
    }

    private static void AddStreamItem(List<RespArgument> arguments, KeyItem item)
    {
        byte[][] values = item.Values;
        (string name, RespArgument[] rest) = item.Kind switch
        {
            KeyItemKind.Entry => (DataType.Of(ValueKind.Stream).AddCommand.Name, [.. values]),
            KeyItemKind.Counters => ("XSETID", [values[0], .. Option("ENTRIESADDED", values[1]), .. Option("MAXDELETEDID", values[2])]),
            KeyItemKind.Group => ("XGROUP", ["CREATE", values[0], values[1], .. Option("ENTRIESREAD", values[2])]),
            KeyItemKind.Consumer => ("XGROUP", ["CREATECONSUMER", values[0], values[1]]),
            _ => ("XCLAIM", Claim()),
        };
        Add(arguments, name, rest);
        RespArgument[] Claim() => [values[0], values[2], "0", values[1], "TIME", values[3], "RETRYCOUNT", values[4], "FORCE", "JUSTID"];
        static RespArgument[] Option(string name, byte[] value) => value.Length == 0 ? [] : [name, value];
    }

    private static void Add(List<RespArgument> arguments, string name, params ReadOnlySpan<RespArgument> rest)
    {
        arguments.Add(name);
        arguments.Add(rest.Length);
        arguments.AddRange(rest);
    }
}

/// <summary>The two temporary keys under which a large key is built.</summary>
/// <param name="Key">The large key.</param>
/// <param name="Owner">Tells this attempt from all others.</param>
/// <param name="StoredDatabase">The key's <see cref="RespSession.StoredDatabaseOf"/>.</param>
internal sealed record KeyDraft(SourceKey Key, string Owner, int StoredDatabase)
{
    private const int SuffixBytes = 32;

    /// <summary>The key that holds the items so far.</summary>
    public byte[] Name { get; } = Beside(StoredDatabase, Key, ".gache-draft-"u8);

    /// <summary>The key that holds the owner and the number of written parts.</summary>
    public byte[] ProgressName { get; } = Beside(StoredDatabase, Key, ".gache-parts-"u8);

    /// <summary>Returns a name in the key's slot. It begins as the key does, so the user's rights cover it.</summary>
    private static byte[] Beside(int database, SourceKey key, ReadOnlySpan<byte> mark)
    {
        ReadOnlySpan<byte> start = key.Name.AsSpan(0, Math.Min(key.Name.Length, Databases.MaxNameBytes(database) - SuffixBytes));
        int slot = Databases.SlotOf(database, key.Name);
        for (long number = 0; ; number++) // about 16,384 tries
        {
            byte[] name = [.. start, .. mark, .. KeyItem.Digits(number)];
            if (Databases.SlotOf(database, name) == slot) return name;
        }
    }
}
