namespace Gache.Simulation.Redis;

/// <summary>The names of what Redis clients have met, in <see cref="WorldReport.Counts"/>.</summary>
/// <remarks>The name of a command counts the replies to it that were compared with a model.</remarks>
internal static class RedisCounts
{
    public const string Executed = "executed";
    public const string Refused = "refused";
    public const string Unknown = "unknown";
    public const string Conflicts = "conflicts of WATCH";
    public const string Tallies = "tallies";
    public const string SumsAcrossSlots = "sums across slots";
    public const string Batches = "batches of plain writes";
    public const string Scripts = "transfers by scripts";
    public const string Messages = "messages received";
    public const string Notifications = "notifications received";
    public const string SplitWrites = "MSETs across shards";
    public const string ReplicaReads = "fresh reads after READONLY";
    public const string StaleReads = "stale reads after READONLY";
    public const string ReplicaWaits = "waits for replicas";
    public const string Orders = "orders";
    public const string Expiries = "expiries";
    public const string Flushes = "flushes";

    /// <summary>Reads at a node whose store had flushed keys.</summary>
    public const string ReadsBesideSweeps = "reads beside sweeps";
    public const string Scans = "listings by SCAN or KEYS";
    public const string ResumedScans = "listings that went on after an error";
    public const string Subscriptions = "subscribed connections that got all messages";
    public const string Revocations = "revocations by ACL that were checked at once";

    /// <summary>An application has looked for a key that it had written.</summary>
    public const string ApplicationChecks = "keys of applications that were checked";

    /// <summary>An application has called its own function.</summary>
    public const string ApplicationFunctions = "functions of applications that were called";

    /// <summary>An application has written a key as HTTP clients do.</summary>
    public const string PlainApplicationWrites = "plain writes of applications";

    /// <summary>The user, the forbidden commands and the suspension of an application were checked.</summary>
    public const string Suspensions = "suspensions that were checked at once";

    /// <summary>A write was refused for the quota of its application.</summary>
    public const string QuotaRefusals = "writes that met a quota";
    public const string SettingChanges = "changes by CONFIG SET that were checked at once";
    public const string Evictions = "evictions";
    public const string Invalidations = "invalidated keys";
    public const string DroppedCaches = "invalidated caches";
    public const string Jobs = "jobs";
    public const string Groups = "large transactions";
    public const string LongReads = "long reads at followers";
    public const string Wakings = "jobs after a long wait";
    public const string FreshReads = "reads of a rising counter";
    public const string FrozenReads = "old values from a frozen leader";
    public const string SickHolders = "followers that were hit with a lease";
    public const string FollowerLeaseReads = "reads under a follower's lease";
    public const string LastItems = "items that a reader got before their removal";
    public const string Outages = "TTLs that were checked after an outage";
    public const string Searches = "searches that were compared with plain reads";
    public const string SearchesInOneSlot = "searches of an application in one slot that were compared with plain reads";
    public const string SearchesOfSpreadApplications = "searches of a spread application that were compared with plain reads";
    public const string WritesBesideSearches = "transactions that ended while their client's search ran";
    public const string SearchesAfterSnapshots = "searches at members that have loaded a snapshot";
    public const string Cursors = "pages of cursors that another node has read";
    public const string DroppedIndexes = "indexes that were dropped with their documents";
    public const string ReturnedJobs = "jobs that a worker put back into a full backlog";
    public const string RefusedJobs = "jobs that a full backlog refused";

    /// <summary>See <see cref="Redis.ColdJobs"/>.</summary>
    public const string ColdJobs = "jobs that were read while data was on disk";
    public const string ColdLeaves = "commands for a key whose leaf was only on disk";
    public const string PartialLeaves = "commands for a key in a partial leaf";
    public const string ColdValues = "commands for a key whose large value was only on disk";
    public const string Coups = "leaders deposed with a lease";
    public const string Interruptions = "workers that left or were unblocked";
    public const string SlowReads = "pipelines that were read slowly";
    public const string Floods = "floods of pipelines";

    /// <summary>Moves of a large slot that have ended while its writers went on.</summary>
    public const string BusyMoves = "moves of a busy slot";

    /// <summary>Pipelines that were answered while a move slowed their slot.</summary>
    public const string SlowedWrites = "pipelines slowed by a move";
    public const string Bystanders = "single commands beside a flood";
    public const string LostLeaders = "lost leaders";

    /// <summary>A connection to a healthy leader was reset or dropped under a request.</summary>
    public const string BrokenConnections = "broken connections";
    public const string ThroughFailover = "requests through a failover";
}
