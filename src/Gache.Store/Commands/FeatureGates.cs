namespace Gache.Store.Commands;

/// <summary>The features that the oldest supported peer lacks, each with the feature level that brings it.</summary>
/// <remarks>
/// Code that proposes, routes or answers compares a level only with a row of this table. A release raises
/// <see cref="FeatureLevels.Oldest"/>, and a test then fails until the rows at that level are deleted, with the branches below them.
/// </remarks>
public static class FeatureGates
{
    /// <summary>A refusal at a limit has its cause as a code. A peer without this reads the cause from the text.</summary>
    public const uint LimitCauses = 11;

    /// <summary>A forwarded call names its client, and its reply tells of a pop. A peer without this cannot read that.</summary>
    public const uint ForwardedClients = 11;

    /// <summary>A leader says that a script which it hands back has begun to write. A peer without this cannot read that answer.</summary>
    public const uint LeaderOnlyScripts = 11;

    /// <summary>A node tells another how many keys it has evicted. A peer without this does not know the question.</summary>
    public const uint CountsEvictions = 11;

    /// <summary>An import names its keys, and holds only their dates and their eviction.</summary>
    public const uint NamedImports = 11;

    /// <summary>The long members of a sorted set have labels, which keep them in order. A peer without this cannot read them.</summary>
    public const uint LabeledMembers = 11;

    /// <summary>The table of applications says which ids are removed, so that leaders refuse their commands.</summary>
    public const uint RemovedApplications = 11;

    /// <summary>A new application has all its keys in one slot. A peer without this takes them for gache's own keys.</summary>
    public const uint OneSlotApplications = 11;

    /// <summary>An application has its own stored scripts and libraries. A peer without this would use those of ordinary users.</summary>
    public const uint OwnCode = 11;

    /// <summary>An application has users, a suspension or forbidden commands. A peer without this admits none of these logins.</summary>
    public const uint ApplicationLogins = 11;

    /// <summary>A node asks for a turn before it changes the users. A peer without this does not know the question.</summary>
    public const uint ChangeTurns = 11;

    /// <summary>A large flush of database 0 leaves tombstones. A peer without this hides only the keys of other databases.</summary>
    public const uint TombstonesInDatabase0 = 11;

    /// <summary>A transaction may flush. A peer without this lacks the command, and expects a flush to be alone in its entry.</summary>
    public const uint FlushInTransaction = 11;

    /// <summary>The entry that flushes database 0 also drops the search indexes. A peer without this misreads the reply.</summary>
    public const uint FlushDropsIndexes = 11;

    /// <summary>An application has search indexes of its own. A peer without this knows only those of the ordinary users.</summary>
    public const uint ApplicationIndexes = 11;

    /// <summary>The version of a missing key says since when it is missing. A peer without this would take it for changed.</summary>
    public const uint WatchesMissingKeys = 11;

    /// <summary>An application's prefix does not count for the length of a key in a transaction, or of a prefix that is deleted.</summary>
    public const uint PrefixedKeys = 11;

    /// <summary>A slot is not handed over while many of its dates have passed. A peer without this deletes those keys at once.</summary>
    public const uint BoundedHandOver = 11;

    /// <summary>A link between slots names its application. A peer without this cannot read such a link.</summary>
    public const uint OwnedLinks = 11;

    /// <summary>A script's SCAN may end inside a slot, and a page may begin at a random key. A peer without this refuses both.</summary>
    public const uint PagesInsideSlots = 11;

    /// <summary>Small plain writes share an entry of the log.</summary>
    public const uint JoinedWrites = 11;

    /// <summary>A leader raises old data by itself. A peer without this may run a shard below the oldest level.</summary>
    public const uint RaisesOldData = 11;

    /// <summary>The TTLs of Redis clients run during downtime, and the log states that downtime.</summary>
    public const uint RunningTtls = 11;

    /// <summary>A string may have any bytes. A peer without this takes some strings for a hash or a list.</summary>
    public const uint OpaqueStrings = 11;

    /// <summary>The log gets only the changed bytes of a large string that a command has computed.</summary>
    public const uint SplicedStrings = 11;

    /// <summary>A setting says which defaults the cluster has, and an explicit default is stored like any other value.</summary>
    public const uint ClusterDefaults = 11;

    /// <summary>Any data may leave memory. A peer without this holds all but the large values of the keys in <c>--overflow</c>.</summary>
    public const uint PagedData = 11;
}
