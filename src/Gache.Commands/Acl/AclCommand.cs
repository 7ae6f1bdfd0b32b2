using System.Text;

namespace Gache.Commands.Acl;

/// <summary>A command or a subcommand that a rule can name, with the categories that it has in Redis.</summary>
/// <remarks>
/// The categories are not derived from gache's rows, because a rule must allow no more than in Redis. The table also has the commands
/// of Redis and Valkey that gache lacks, because ACL files name them. A command that is not in it needs <c>+@all</c> without exclusions.
/// </remarks>
public sealed class AclCommand
{
    private const string Table = """
        : vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
        @admin @connection @dangerous @slow: client|kill client|list client|no-evict client|pause client|unblock client|unpause
        @admin @dangerous @fast: lastsave role
        @admin @dangerous @hyperloglog @slow: pfselftest
        @admin @dangerous @hyperloglog @slow @write: pfdebug
        @admin @dangerous @keyspace @slow @write: cluster|flushslot
        @admin @dangerous @slow: acl|deluser acl|dryrun acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users bgrewriteaof
        @admin @dangerous @slow: bgsave cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations
        @admin @dangerous @slow: cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots
        @admin @dangerous @slow: cluster|forget cluster|getslotmigrations cluster|meet cluster|migrateslots cluster|migration
        @admin @dangerous @slow: cluster|replicas cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch
        @admin @dangerous @slow: cluster|setslot cluster|slaves cluster|syncslots commandlog|get commandlog|len commandlog|reset config|get
        @admin @dangerous @slow: config|resetstat config|rewrite config|set debug failover hotkeys|get hotkeys|reset hotkeys|start
        @admin @dangerous @slow: hotkeys|stop latency|doctor latency|graph latency|histogram latency|history latency|latest latency|reset
        @admin @dangerous @slow: module|list module|load module|loadex module|unload monitor psync replconf replicaof save shutdown slaveof
        @admin @dangerous @slow: slowlog|get slowlog|len slowlog|reset sync
        @admin @dangerous @slow: sentinel sentinel|ckquorum sentinel|config sentinel|debug sentinel|failover sentinel|flushconfig
        @admin @dangerous @slow: sentinel|get-master-addr-by-name sentinel|get-primary-addr-by-name sentinel|help sentinel|info-cache
        @admin @dangerous @slow: sentinel|is-master-down-by-addr sentinel|is-primary-down-by-addr sentinel|master sentinel|masters
        @admin @dangerous @slow: sentinel|monitor sentinel|myid sentinel|pending-scripts sentinel|primaries sentinel|primary
        @admin @dangerous @slow: sentinel|remove sentinel|replicas sentinel|reset sentinel|sentinels sentinel|set
        @admin @dangerous @slow: sentinel|simulate-failure sentinel|slaves
        @array @fast @read: arcount arget arlen armget arnext
        @array @fast @write: ardel arinsert armset arseek arset
        @array @read @slow: argetrange argrep arinfo arlastitems arop arscan
        @array @slow @write: ardelrange arring
        @bitmap @fast @read: bitfield_ro getbit
        @bitmap @read @slow: bitcount bitpos
        @bitmap @slow @write: bitfield bitop setbit
        @blocking @connection @slow: wait waitaof
        @blocking @fast @sortedset @write: bzpopmax bzpopmin
        @blocking @list @slow @write: blmove blmpop blpop brpop brpoplpush
        @blocking @read @slow @stream: xread
        @blocking @slow @sortedset @write: bzmpop
        @blocking @slow @stream @write: xreadgroup
        @connection @fast: asking auth echo hello ping quit readonly readwrite reset select
        @connection @slow: client|caching client|capa client|getname client|getredir client|help client|id client|import-source client|info
        @connection @slow: client|no-touch client|reply client|setinfo client|setname client|standalone client|tracking client|trackinginfo
        @connection @slow: command command|count command|docs command|getkeys command|getkeysandflags command|help command|info
        @connection @slow: command|list
        @dangerous @fast @keyspace @write: swapdb
        @dangerous @keyspace @read @slow: keys
        @dangerous @keyspace @slow @write: flushall flushdb migrate restore restore-asking trimslots
        @dangerous @list @read @set @slow @sortedset: sort_ro
        @dangerous @list @set @slow @sortedset @write: sort
        @dangerous @slow: info
        @fast: time
        @fast @hash @read: hexists hexpiretime hget hlen hmget hpexpiretime hpttl hstrlen httl
        @fast @hash @write: hdel hexpire hexpireat hgetdel hgetex hincrby hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex
        @fast @hash @write: hsetnx
        @fast @hyperloglog @write: pfadd
        @fast @keyspace @read: dbsize exists expiretime pexpiretime pttl touch ttl type
        @fast @keyspace @write: expire expireat move persist pexpire pexpireat renamenx unlink
        @fast @list @read: llen
        @fast @list @write: lpop lpush lpushx rpop rpush rpushx
        @fast @pubsub: publish spublish
        @fast @read: lolwut
        @fast @read @set: scard sismember smismember
        @fast @read @sortedset: zcard zcount zlexcount zmscore zrank zrevrank zscore
        @fast @read @stream: xlen
        @fast @read @string: digest get mget strlen
        @fast @set @write: sadd smove spop srem
        @fast @sortedset @write: zadd zincrby zpopmax zpopmin zrem
        @fast @stream @write: xack xackdel xadd xautoclaim xcfgset xclaim xdel xdelex xidmprecord xnack xsetid
        @fast @string @write: append decr decrby delex delifeq getdel getex getset incr incrby incrbyfloat increx setnx
        @fast @transaction: discard multi unwatch watch
        @geo @read @slow: geodist geohash geopos georadius_ro georadiusbymember_ro geosearch
        @geo @slow @write: geoadd georadius georadiusbymember geosearchstore
        @hash @read @slow: hgetall hkeys hrandfield hscan hvals
        @hyperloglog @read @slow: pfcount
        @hyperloglog @slow @write: pfmerge
        @json @read: json.arrindex json.arrlen json.debug json.get json.mget json.objkeys json.objlen json.resp json.strlen json.type
        @json @write: json.arrappend json.arrinsert json.arrpop json.arrtrim json.clear json.del json.forget json.merge json.mset
        @json @write: json.numincrby json.nummultby json.numpowby json.set json.strappend json.toggle
        @keyspace @read @slow: clusterscan dump object|encoding object|freq object|idletime object|refcount randomkey scan
        @keyspace @slow: object|help
        @keyspace @slow @write: copy del rename
        @list @read @slow: lindex lpos lrange
        @list @slow @write: linsert lmove lmpop lrem lset ltrim rpoplpush
        @pubsub @slow: psubscribe pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe
        @pubsub @slow: ssubscribe subscribe sunsubscribe unsubscribe
        @read @set @slow: sdiff sinter sintercard smembers srandmember sscan sunion
        @read @slow: memory|usage
        @read @slow @sortedset: zdiff zinter zintercard zrandmember zrange zrangebylex zrangebyscore zrevrange zrevrangebylex
        @read @slow @sortedset: zrevrangebyscore zscan zunion
        @read @slow @stream: xinfo|consumers xinfo|groups xinfo|stream xpending xrange xrevrange
        @read @slow @string: getrange lcs stralgo substr
        @scripting @slow: eval eval_ro evalsha evalsha_ro fcall fcall_ro function|dump function|help function|kill function|list
        @scripting @slow: function|stats script|debug script|exists script|flush script|help script|kill script|load script|show
        @scripting @slow @write: function|delete function|flush function|load function|restore
        @search @admin: ft.config
        @search @admin @slow: ft._list
        @search @dangerous @slow @write: ft.drop ft.dropindex
        @search @read: ft.aggregate ft.aliaslist ft.cursor ft.cursor|del ft.cursor|gc ft.cursor|help ft.cursor|read ft.info ft.search
        @search @read @dangerous @slow: ft.tagvals
        @search @write: ft.add ft.aliasadd ft.aliasdel ft.aliasupdate ft.alter ft.create ft.del
        @set @slow @write: sdiffstore sinterstore sunionstore
        @slow: acl acl|cat acl|genpass acl|help acl|whoami client cluster cluster|countkeysinslot cluster|getkeysinslot cluster|help
        @slow: cluster|info cluster|keyslot cluster|links cluster|myid cluster|myshardid cluster|nodes cluster|shards cluster|slot-stats
        @slow: cluster|slots commandlog commandlog|help config config|help function hotkeys hotkeys|help latency latency|help memory
        @slow: memory|doctor memory|help memory|malloc-stats memory|purge memory|stats module module|help object pubsub pubsub|help script
        @slow: slowlog slowlog|help xgroup xinfo
        @slow @sortedset @write: zdiffstore zinterstore zmpop zrangestore zremrangebylex zremrangebyrank zremrangebyscore zunionstore
        @slow @stream: xgroup|help xinfo|help
        @slow @stream @write: xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xtrim
        @slow @string @write: mset msetex msetnx psetex set setex setrange
        @slow @transaction: exec
        """;

    /// <summary>Redis lets a producer send these with <c>%W~</c> alone. A user with prefixes also needs the right to read.</summary>
    private const string MereWrites = "append setrange pfadd geoadd zadd zrem zremrangebylex zremrangebyrank zremrangebyscore "
        + "sadd srem lpush rpush lpushx rpushx linsert lset lrem ltrim "
        + "hset hmset hsetnx hsetex hdel hexpire hpexpire hexpireat hpexpireat hpersist";

    private static readonly Dictionary<string, AclCommand> ByName = ReadTable();

    private AclCommand[] subcommands = [];

    private AclCommand(string name, string[] categories, int index) => (Name, Categories, Index) = (name, categories, index);

    /// <summary>All commands and subcommands.</summary>
    public static IReadOnlyCollection<AclCommand> All => ByName.Values;

    /// <summary>The names of all categories, without their <c>@</c>.</summary>
    public static IReadOnlyList<string> AllCategories { get; } =
    [
        "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream", "pubsub",
        "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting", "json", "search",
    ];

    /// <summary>The name in lower case, such as <c>get</c> or <c>config|set</c>.</summary>
    public string Name { get; }

    /// <summary>The categories, without their <c>@</c>.</summary>
    public IReadOnlyList<string> Categories { get; }

    /// <summary>The subcommands.</summary>
    public IReadOnlyList<AclCommand> Subcommands => subcommands;

    /// <summary>The right that rules must give for the command's key; null if its row decides.</summary>
    internal KeyAccess? FixedAccess { get; private set; }

    /// <summary>The place in <see cref="All"/>. It differs between versions, so it never leaves the process.</summary>
    internal int Index { get; }

    /// <summary>Finds a command or a subcommand by its name, in upper or lower case.</summary>
    public static AclCommand? Find(string name) => ByName.GetValueOrDefault(name);

    /// <summary>Returns the commands with these names, which must be in the table.</summary>
    public static AclCommand[] Named(params string[] names) => Array.ConvertAll(names, static name => ByName[name]);

    /// <summary>Returns the subcommand that the arguments choose, or else this command.</summary>
    public AclCommand With(in RespArgs args)
    {
        foreach (AclCommand one in subcommands)
            if (args.Count > 1 && Ascii.EqualsIgnoreCase(args.Span(1), one.Name.AsSpan(Name.Length + 1))) return one;

        return this;
    }

    private static Dictionary<string, AclCommand> ReadTable()
    {
        var all = new Dictionary<string, AclCommand>(StringComparer.OrdinalIgnoreCase);
        foreach (string line in Table.Split('\n'))
        {
            string[] halves = line.Split(':', StringSplitOptions.TrimEntries);
            string[] categories = halves[0].Split([' ', '@'], StringSplitOptions.RemoveEmptyEntries);
            foreach (string name in halves[1].Split(' ')) all.Add(name, new AclCommand(name, categories, all.Count));
        }

        foreach (AclCommand one in all.Values)
            if (one.Name.Split('|') is [var parent, _]) all[parent].subcommands = [.. all[parent].subcommands, one];

        foreach (string name in MereWrites.Split(' ')) all[name].FixedAccess = KeyAccess.Write;
        all["getex"].FixedAccess = KeyAccess.ReadWrite; // Redis demands both even without options
        return all;
    }
}
