using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Transfer.Model;
using Gache.Transfer.Servers;

namespace Gache.Transfer.Follow;

/// <summary>A command that a primary has sent to its replicas.</summary>
/// <param name="Database">The database in which it runs.</param>
/// <param name="Arguments">Its name and its arguments.</param>
internal sealed record SourceCommand(int Database, params byte[][] Arguments)
{
    /// <summary>The name, in upper case.</summary>
    public string Name { get; } = Encoding.UTF8.GetString(Arguments[0]).ToUpperInvariant();

    /// <summary>About the memory that the command takes, in bytes.</summary>
    public long Bytes => new KeyItem(default, Arguments).Bytes;

    /// <summary>True if the command changes no data.</summary>
    public bool IsWithoutEffect => Name is "PING" or "REPLCONF" or "PUBLISH" or "SPUBLISH" or "SCRIPT" or "PFCOUNT";

    /// <summary>True if a primary also sends this command without any client, when something expires.</summary>
    public bool MayBeExpiry => Name is "DEL" or "UNLINK" or "HDEL";

    /// <summary>True if the command empties databases.</summary>
    public bool IsFlush => Name is "FLUSHDB" or "FLUSHALL";

    /// <summary>True if the command changes search indexes, and no key. RediSearch replicates variants of its commands.</summary>
    public bool ChangesOnlyIndexes => Name.AsSpan().TrimStart('_') switch
    {
        "FT.CREATE" or "FT._CREATEIFNX" or "FT.ALTER" or "FT._ALTERIFNX" or "FT.SYNUPDATE" => true,
        "FT.ALIASADD" or "FT._ALIASADDIFNX" or "FT.ALIASDEL" or "FT._ALIASDELIFX" or "FT.ALIASUPDATE" => true,
        "FT.DROPINDEX" or "FT._DROPINDEXIFX" => !Has(2, "DD"), // RediSearch 2.10 replicates a DEL for each document instead
        "FT.DROP" or "FT._DROPIFX" => Has(2, "KEEPDOCS") || Has(2, "_FORCEKEEPDOCS"),
        _ => false,
    };

    /// <summary>True if the command removes one whole key.</summary>
    public bool IsRemoval => Name is "DEL" or "UNLINK" && Arguments.Length == 2;

    /// <summary>True if the key's earlier value and expiry do not matter to the result.</summary>
    public bool ReplacesKey => Name == "RESTORE" || (Name == "SET" && Find(3, "KEEPTTL") < 0);

    /// <summary>True if the command also reads keys that it names only by a pattern.</summary>
    public bool HasPatterns => Name == "SORT" && Math.Max(Find(2, "BY"), Find(2, "GET")) > 0;

    /// <summary>True if the command may have to sort many long members of a sorted set from below feature level 11.</summary>
    public bool ChoosesMembers => Name is "ZPOPMIN" or "ZPOPMAX" or "ZMPOP" or "ZREMRANGEBYRANK" or "ZREMRANGEBYLEX" or "ZRANGESTORE";

    /// <summary>For a removal: why gache loses a key that the source still has. Null if the key is gone there, too.</summary>
    public string? LossReason { get; private init; }

    /// <summary>True if the command writes a new copy of a lost key, and is no change of the source.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Returns the command that removes a key, with its <see cref="LossReason"/>.</summary>
    public static SourceCommand Removal(int database, byte[] name, string? lossReason = null) =>
        new(database, "DEL"u8.ToArray(), name) { LossReason = lossReason };

    /// <summary>Returns the commands that add a part to its key. They must run once, and the first part needs a free name.</summary>
    public static IEnumerable<SourceCommand> Writing(KeyPart part) =>
        PartCommands.AsPlainCommands(part).Select(one => new SourceCommand(part.Key.Database, one));

    /// <summary>Returns true if an argument exists and equals a word, in upper or lower case.</summary>
    public bool Has(int index, string word) => index < Arguments.Length && Ascii.EqualsIgnoreCase(Arguments[index], word);

    /// <summary>Returns an argument that must be a number.</summary>
    public long NumberAt(int index) => index < Arguments.Length && long.TryParse(Arguments[index], CultureInfo.InvariantCulture, out long n)
        ? n
        : throw Refusal("a number is not valid");

    /// <summary>Returns the error that stops the import at this command.</summary>
    public TransferException Refusal(string reason) => new(
        $"the source's {Name}{(Arguments.Length > 1 ? $" {TransferReport.Quote(Arguments[1])}" : "")} cannot be applied: {reason}. "
        + TargetShard.StartAnew);

    /// <summary>Returns commands with the same effect. They name as few keys as possible, and have dates for times to live.</summary>
    /// <param name="date">A date that is not before the source has run the command, in milliseconds since 1970.</param>
    public IEnumerable<SourceCommand> Simplify(long date)
    {
        byte[][] all = Arguments;
        return (Name, all.Length) switch
        {
            ("DEL" or "UNLINK", > 2) => all.Skip(1).Select(key => With("DEL", key)),
            ("MSET" or "MSETNX", _) => all.Skip(1).Chunk(2).Select(pair => With("SET", pair)), // a condition has held if it is sent
            ("JSON.MSET", _) => all.Skip(1).Chunk(3).Select(triple => With("JSON.SET", triple)),
            ("MSETEX", _) when 2 + (2 * NumberAt(1)) is > 2 and long end && end <= all.Length =>
                all[2..(int)end].Chunk(2).Select(pair => With("SET", [.. pair, .. all[(int)end..].Where(IsNoCondition)])),
            ("EXPIRE" or "PEXPIRE", >= 3) => [With("PEXPIREAT", all[1], DateOf(2, Name == "EXPIRE"))],
            ("SETEX" or "PSETEX", 4) => [With("SET", all[1], all[3], "PXAT"u8.ToArray(), DateOf(2, Name == "SETEX"))],
            ("SET", > 4) when Array.FindIndex(all, 3, IsComparison) is > 0 and int at =>
                With(Name, [.. all[1..at], .. all.Skip(at + 2)]).Simplify(date),
            ("SET", > 4) when Math.Max(Find(3, "EX"), Find(3, "PX")) is > 0 and int at =>
                [With("SET", all[1], all[2], "PXAT"u8.ToArray(), DateOf(at + 1, Has(at, "EX")))],
            ("RESTORE", >= 4) when NumberAt(2) > 0 && Find(4, "ABSTTL") < 0 =>
                [With(Name, [all[1], DateOf(2, isSeconds: false), .. all[3..], "ABSTTL"u8.ToArray()])],

            // Without its own number, the database may be another one in gache.
            ("COPY", > 4) when Find(3, "DB") is > 0 and int at && NumberAt(at + 1) == Database =>
                [With(Name, [.. all[1..at], .. all[(at + 2)..]])],

            // The source has made the threshold exact. Only a replica accepts the limit beside it.
            ("XADD" or "XTRIM", _) when FindTrimLimit() is > 0 and int limit => [With(Name, [.. all[1..limit], .. all[(limit + 2)..]])],
            _ => [this],
        };

        // IFEQ and its kin. A condition has held if it is sent, and the value behind one may look like an option.
        static bool IsComparison(byte[] option) => option.Length > 2 && Ascii.EqualsIgnoreCase(option.AsSpan(0, 2), "IF");

        byte[] DateOf(int index, bool isSeconds) =>
            KeyItem.Digits(long.CreateSaturating(date + ((Int128)NumberAt(index) * (isSeconds ? 1_000 : 1))));
    }

    /// <summary>Returns why gache cannot replay any command of this kind, or null.</summary>
    public string? FindUnknown() => CallableCommands.Find(Arguments[0]) is { IsWrite: true } row && row.Takes(Arguments.Length)
        ? null
        : Name switch
        {
            "EVAL" or "EVALSHA" =>
                "the source must replicate the effects of scripts, not the scripts. In Redis 5, set lua-replicate-commands yes",
            "RESTORE-ASKING" => "slots are moving in the source cluster",
            _ => "gache does not support this command",
        };

    /// <summary>Returns the keys that the command uses.</summary>
    /// <exception cref="TransferException">gache cannot replay the command.</exception>
    public List<CommandKey> FindKeys()
    {
        if (FindUnknown() is { } reason) throw Refusal(reason);
        CommandRow row = CallableCommands.Find(Arguments[0])!;
        RespArgs args = ToArgs();
        List<CommandKey> keys = [];
        foreach (int i in row.Keys.In(args))
        {
            int database = Name == "COPY" && i == 2 && Find(3, "DB") is > 0 and int at ? (int)NumberAt(at + 1) : Database;
            keys.Add(new CommandKey(database, Arguments[i], i, row.AccessToKey(args, i).HasFlag(KeyAccess.Write)));
        }

        if (Name == "MOVE") keys.Add(new CommandKey((int)NumberAt(2), Arguments[1], 1, IsWritten: true));
        return keys.Count > 0 ? keys : throw Refusal("gache finds no key in the command");
    }

    /// <summary>Returns the arguments as the functions of commands take them.</summary>
    public RespArgs ToArgs() => RespArgs.Of([.. Arguments.Select(static one => (ReadOnlyMemory<byte>)one)]);

    /// <summary>Returns the removals that stand for a command which gache cannot apply. Each key that it writes is lost, or gone.</summary>
    public IEnumerable<SourceCommand> GiveUp(string reason)
    {
        List<CommandKey> keys = FindKeys();
        bool movesKey = Name is "RENAME" or "RENAMENX" or "MOVE"; // the source sends these only if they have succeeded
        return keys.Where(static key => key.IsWritten)
            .Select((key, i) => Removal(key.Database, key.Name, movesKey && i == 0 ? null : reason));
    }

    /// <summary>Returns a <c>SET</c> without <c>NX</c> and <c>XX</c>, and any other command as it is.</summary>
    public SourceCommand WithoutConditions() =>
        Name == "SET" ? With(Name, [Arguments[1], Arguments[2], .. Arguments.Skip(3).Where(IsNoCondition)]) : this;

    /// <summary>Returns the index of the first argument from an index on that equals a word, or -1.</summary>
    public int Find(int from, string word) => Array.FindIndex(Arguments, from, one => Ascii.EqualsIgnoreCase(one, word));

    private static bool IsNoCondition(byte[] option) => !Ascii.EqualsIgnoreCase(option, "NX") && !Ascii.EqualsIgnoreCase(option, "XX");

    private SourceCommand With(string name, params ReadOnlySpan<byte[]> rest) => new(Database, [Encoding.ASCII.GetBytes(name), .. rest]);

    /// <summary>Searches only the options. They end at the id of a new entry, whose fields may have any name.</summary>
    private int FindTrimLimit()
    {
        for (int at = 2; at + 1 < Arguments.Length && Arguments[at] is [> (byte)'9', ..]; at++)
        {
            if (Has(at, "LIMIT")) return at;
            if (Has(at, "MAXLEN") || Has(at, "MINID")) at += Has(at + 1, "=") ? 2 : 1;
        }

        return -1;
    }
}

/// <summary>A key that a command uses.</summary>
/// <param name="Database">Its database.</param>
/// <param name="Name">Its name.</param>
/// <param name="Index">Its place among the arguments.</param>
/// <param name="IsWritten">True if the command may change it.</param>
internal readonly record struct CommandKey(int Database, byte[] Name, int Index, bool IsWritten);
