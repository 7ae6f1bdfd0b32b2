using System.Text.Json.Serialization;

namespace Gache.Cli.Operate.Api;

/// <summary>A shard in the answer to <c>GET /cluster</c>.</summary>
internal sealed record ShardJson
{
    /// <summary>The id: 32 hexadecimal digits.</summary>
    [JsonRequired]
    public string Shard { get; init; } = "";

    /// <summary>The leader's API address. Empty if there is no leader.</summary>
    public string Leader { get; init; } = "";

    /// <summary>A counter that rises when one of the shard's slots changes its owner.</summary>
    public ulong Epoch { get; init; }

    /// <summary>The current raft term.</summary>
    public ulong Term { get; init; }

    /// <summary>The shard's feature level. Only its own members report it.</summary>
    public uint? FeatureLevel { get; init; }

    /// <summary>True if it is the cluster's first shard, which admits new shards.</summary>
    public bool Founding { get; init; }

    /// <summary>The number of voters that it keeps by itself. Null if that is unknown.</summary>
    public int? Size { get; init; }

    /// <summary>How many more machines may fail before it stops.</summary>
    public int? FailuresTolerated { get; init; }

    /// <summary>The newest moment that all archives of the shard have. Null if it has slots in none.</summary>
    public string? ArchivedUntil { get; init; }

    /// <summary>These archives.</summary>
    public ArchiveJson[]? Archives { get; init; }

    /// <summary>The shard's slots, as pairs of first and last slot.</summary>
    [JsonRequired]
    public int[][] Slots { get; init; } = [];

    /// <summary>The members of the shard.</summary>
    [JsonRequired]
    public MemberJson[] Members { get; init; } = [];
}

/// <summary>An archive that a cluster expects.</summary>
/// <param name="Address">Its bucket and path, or its folder. Empty if an archiver of version 0.4.0 has reported it.</param>
/// <param name="Until">Its newest restore point.</param>
/// <param name="Snapshot">The time of the oldest snapshot that this point needs; null if it is unknown.</param>
internal sealed record ArchiveJson(string Address = "", string Until = "", string? Snapshot = null);

/// <summary>A member of a shard.</summary>
internal sealed record MemberJson
{
    /// <summary>The id: 32 hexadecimal digits.</summary>
    [JsonRequired]
    public string Id { get; init; } = "";

    /// <summary>The address of its raft port, or empty.</summary>
    [JsonPropertyName("addr")]
    public string? Raft { get; init; }

    /// <summary>True if the leader has not heard from it for a minute.</summary>
    public bool Missing { get; init; }

    /// <summary>Its <c>--priority</c>; null for the default.</summary>
    public int? Priority { get; init; }

    /// <summary>True if it shows a Redis Cluster, but never answers <c>MOVED</c>.</summary>
    public bool HidesMoves { get; init; }

    /// <summary>The address of its API.</summary>
    [JsonPropertyName("apiAddr")]
    public string? Api { get; init; }

    /// <summary>The address of its cluster port, or empty.</summary>
    [JsonPropertyName("clusterAddr")]
    public string? Cluster { get; init; }

    /// <summary>Its role in the shard.</summary>
    public string Role { get; init; } = "";

    /// <summary>True for a learner that gets a vote only in the place of a dead voter.</summary>
    public bool Spare { get; init; }

    /// <summary>Its zone.</summary>
    public string? Zone { get; init; }

    /// <summary>The number of entries that it is behind, or null if unknown.</summary>
    public ulong? Lag { get; init; }

    /// <summary>True if the leader hears from it, or null if unknown.</summary>
    public bool? Reachable { get; init; }

    /// <summary>The memory that its store uses, in bytes, or null if unknown.</summary>
    public ulong? StoreBytes { get; init; }

    /// <summary>The limit of that memory in bytes. Only the node itself reports it.</summary>
    public ulong? MaxStoreBytes { get; init; }

    /// <summary>The data that is only on its disk, in bytes. Null without any, or like <see cref="MaxStoreBytes"/>.</summary>
    public ulong? ColdBytes { get; init; }

    /// <summary>The memory that its data uses, in bytes. Null unless data may be on disk.</summary>
    public ulong? ResidentBytes { get; init; }

    /// <summary>The share of its recent commands that did not wait for the disk.</summary>
    public int? HitPercent { get; init; }

    /// <summary>The number of its commands that have waited.</summary>
    public long? DiskWaits { get; init; }

    /// <summary>The free space on the disk of its data folder, in bytes. Null in the same cases as <see cref="MaxStoreBytes"/>.</summary>
    public ulong? FreeDiskBytes { get; init; }

    /// <summary>The earliest time that it can give to <c>--as-of</c>, in UTC. Null if there is none, or if that is unknown.</summary>
    public string? EarliestMoment { get; init; }

    /// <summary>True if it is more than a second behind its shard. Null in the same cases as <see cref="MaxStoreBytes"/>.</summary>
    public bool? Late { get; init; }

    /// <summary>True if its shard has an unfinished import. Only the node itself reports it.</summary>
    public bool Importing { get; init; }

    /// <summary>The version of its program. Null in the same cases as <see cref="MaxStoreBytes"/>.</summary>
    public string? Version { get; init; }

    /// <summary>The digits of the keys that it trusts. Only a node with a key reports it.</summary>
    public string[]? TrustedKeys { get; init; }

    /// <summary>Its connections that still use an older key. Null in the same cases as <see cref="TrustedKeys"/>.</summary>
    public int? OldKeyConnections { get; init; }

    /// <summary>The revision of its list of users. Null in the same cases as <see cref="TrustedKeys"/>.</summary>
    public ulong? AccessRevision { get; init; }

    /// <summary>The latest feature level that its program knows, or null if unknown.</summary>
    public uint? FeatureLevel { get; init; }
}

/// <summary>The answer to <c>GET /cluster/moves</c>.</summary>
/// <param name="Moves">The current moves. The list may be incomplete.</param>
/// <param name="Left">The number of all current moves.</param>
internal sealed record MovesJson([property: JsonRequired] MoveJson[] Moves, [property: JsonRequired] int Left)
{
    /// <summary>The facts for a plan of moves, if they were asked for.</summary>
    public SlotReportJson? Report { get; init; }
}

/// <summary>The memory of a shard and of each of its slots, and the slots that its clients use together.</summary>
internal sealed record SlotReportJson(
    long StoreBytes, long MaxStoreBytes, bool Evicts,
    [property: JsonRequired] long[] SlotBytes, [property: JsonRequired] GroupJson[] Groups,
    long IndexBytes = 0, long? MaxIndexBytes = null, PlacedAppJson[]? Applications = null);

/// <summary>An application, with the slot of all its keys unless they are spread.</summary>
internal sealed record PlacedAppJson([property: JsonRequired] string Name, int? Slot);

/// <summary>Slots that clients use together.</summary>
internal sealed record GroupJson(
    [property: JsonRequired] int[][] Slots, bool Required, bool Growing, string[]? Commands, string[]? Prefixes,
    string? Application = null);

/// <summary>A slot that is moving.</summary>
internal sealed record MoveJson(int Slot, string From, string To, string State);

/// <summary>The answer to <c>GET /cluster/alarms</c>.</summary>
/// <param name="Alarms">The alarms of all nodes, each once.</param>
/// <param name="Missing">The API addresses of the nodes that did not answer.</param>
internal sealed record AlarmsJson([property: JsonRequired] AlarmJson[] Alarms, [property: JsonRequired] string[] Missing);

/// <summary>An alarm, with the API addresses of the nodes that raise it.</summary>
internal sealed record AlarmJson(
    [property: JsonRequired] string Code, [property: JsonRequired] string Text, [property: JsonRequired] string[] Nodes);

/// <summary>A problem as in RFC 9457, with gache's stable error code.</summary>
internal sealed record ProblemJson(string? Title, string? Detail, string? Code, string? Error = null);

/// <summary>The body of <c>POST /cluster/move</c>.</summary>
internal sealed record MoveRequest(int[][] Slots, string To);

/// <summary>The body of <c>DELETE /cluster/move</c>.</summary>
internal sealed record AbortRequest(int[][] Slots);

/// <summary>The answer to <c>DELETE /cluster/move</c>.</summary>
/// <param name="Kept">The number of slots whose move was stopped, or null if the node did not say.</param>
internal sealed record KeptJson(int? Kept);

/// <summary>The body of <c>DELETE /cluster/move</c> that deletes copies.</summary>
internal sealed record DropCopiesRequest(int[][] Slots, string DropCopiesAt);

/// <summary>The answer to that.</summary>
/// <param name="Dropped">The number of slots whose copies are deleted.</param>
internal sealed record DroppedJson(int? Dropped);

/// <summary>The body of <c>POST /cluster/forget</c>.</summary>
internal sealed record ForgetRequest(string Node);

/// <summary>The body of <c>POST /cluster/adopt</c>.</summary>
internal sealed record AdoptRequest(string Lost, string To);

/// <summary>The answer to <c>POST /cluster/adopt</c>.</summary>
internal sealed record AdoptedJson(int? Restored, int? Begun);

/// <summary>The body of <c>POST /cluster/members</c>: either Add or Remove. Shard names a shard other than that of the node that gets the request.</summary>
internal sealed record MembersRequest(string? Add = null, string? Remove = null, string? Shard = null, string? With = null);

/// <summary>The body of <c>POST /cluster/transfer</c>.</summary>
internal sealed record TransferRequest(string Shard, string? To);

/// <summary>The body of <c>POST /cluster/upgrade</c>.</summary>
internal sealed record UpgradeRequest(string Shard);

/// <summary>The body of <c>POST /cluster/maintenance</c>.</summary>
internal sealed record MaintenanceRequest(string For, string Shard);

/// <summary>The answer to <c>POST /cluster/init</c>: the id of the cluster, or else what the nodes wait for.</summary>
internal sealed record InitJson(string? Cluster = null, string? Waiting = null);

/// <summary>The answer to <c>GET /cluster/restore</c>. The API's description explains its fields.</summary>
internal sealed record RestoreJson(
    [property: JsonRequired] string Id, [property: JsonRequired] string Api, [property: JsonRequired] string[] Listed,
    string? First = null, bool CreatesShard = false, bool CreatesCluster = false, string? Slots = null, bool Spare = false,
    bool Open = false, uint FeatureLevel = 0, long MaxStoreBytes = 0, long FreeDiskBytes = 0, string? Cluster = null,
    string? Obstacle = null, long Attempt = 0, string? Source = null, string? Backup = null, bool Downtime = false,
    string? ClusterSlot = null, string? Overflow = null, long? MaxDataBytes = null);

/// <summary>The body of <c>POST /cluster/voters</c>.</summary>
internal sealed record VotersRequest(int Voters, string Shard);

/// <summary>The answer of <c>POST /redis</c> to a command that returns strings.</summary>
internal sealed record RedisListJson(string[]? Result = null);

/// <summary>The answer to <c>POST /cluster/upgrade</c>.</summary>
internal sealed record UpgradedJson(uint? Before, uint? After);

/// <summary>The progress of moves, as a line if no bar can be drawn.</summary>
/// <param name="Total">The number of slots to move.</param>
/// <param name="Moved">The number of slots that have arrived.</param>
/// <param name="Left">The number of slots that have not arrived yet.</param>
/// <param name="States">The number of moves in each state.</param>
/// <param name="Waits">The reason why the moves do not continue at the moment, or null.</param>
internal sealed record ProgressJson(int Total, int Moved, int Left, SortedDictionary<string, int> States, string? Waits);

/// <summary>The progress of a replacement, as a line if the output is not a terminal.</summary>
/// <param name="State"><c>joining</c> (the new member is not listed yet), <c>catching-up</c>, <c>removing</c> (the new member votes)
/// or <c>replaced</c>. It ends with <c>spare</c> if the new member will not vote.</param>
/// <param name="Member">The id of the new member once it is listed.</param>
/// <param name="Lag">The number of entries that it is behind, if known.</param>
/// <param name="Reachable">True if the leader hears from it, if known.</param>
/// <param name="Waits">The reason why the replacement does not continue at the moment, or null.</param>
internal sealed record ReplaceJson(string State, string? Member, ulong? Lag, bool? Reachable, string? Waits);

/// <summary>The progress of a removal, as a line if the output is not a terminal.</summary>
/// <param name="State"><c>handing-over</c> (the member still leads the shard), <c>removing</c> or <c>removed</c>.</param>
/// <param name="Member">The id of the member.</param>
/// <param name="Waits">The reason why the member may not be removed at the moment, or null.</param>
internal sealed record RemoveJson(string State, string Member, string? Waits);

/// <summary>The progress of a shard that is retired, after its slots began to leave.</summary>
/// <param name="Shard">The id of the shard.</param>
/// <param name="Unfinished">The number of moves that its log still has.</param>
internal sealed record RetireJson(string Shard, int Unfinished);

/// <summary>The answer to <c>GET /access</c>.</summary>
/// <param name="Revision">The revision of the list of users.</param>
/// <param name="Users">The users.</param>
/// <param name="Warning">Why the list may differ from the stored one, or null.</param>
/// <param name="Unsigned">A digest of the users if the cluster's key has not signed them; else null.</param>
internal sealed record AccessJson(
    [property: JsonRequired] ulong Revision, [property: JsonRequired] UserJson[] Users, string? Warning, string? Unsigned = null);

/// <summary>A user. A prefix is a string, or an object with base64.</summary>
internal sealed record UserJson(
    [property: JsonRequired] string Name, System.Text.Json.JsonElement[]? Read, System.Text.Json.JsonElement[]? Write, bool Observe, bool Operate, bool Admin, [property: JsonRequired] TokenJson[] Tokens,
    string? Rules = null, bool Off = false, bool Nopass = false, string? App = null);

/// <summary>A token. Only the answer that makes it has the token itself.</summary>
internal sealed record TokenJson(
    [property: JsonRequired] string Id, string? Token, string? Ends, string? Made, string? Host, bool Password = false,
    bool Keyless = false);

/// <summary>The body of <c>PUT /access/NAME</c>.</summary>
internal sealed record RightsRequest(string[] Read, string[] Write, bool Observe, bool Operate, bool Admin, string? App = null);

/// <summary>The body of <c>POST /access/NAME/tokens</c>.</summary>
internal sealed record TokenRequest(string? Ttl, string? Password = null);

/// <summary>An application, as <c>/apps</c> shows it. Only the list has its figures, and only a change its password.</summary>
internal sealed record AppJson(
    [property: JsonRequired] string Name, int Passwords, bool Removing, string? Password, string? Warning,
    long MemoryBytes, string? Evict, long Keys, long UsedBytes, long OpenConnections, long Calls, long Refusals, long RunMicroseconds,
    long Hits, long Misses, long EvictedKeys, long ExpiredKeys, long ReceivedBytes, long SentBytes)
{
    /// <summary>The slot of all its keys; null if they are spread.</summary>
    public int? Slot { get; init; }

    /// <summary>The shard of that slot, if the node knows it.</summary>
    public string? Shard { get; init; }

    /// <summary>True if its logins are refused.</summary>
    public bool Suspended { get; init; }

    /// <summary>The commands that it may not run.</summary>
    public string[]? Forbid { get; init; }

    /// <summary>The use of the older password; null unless it has two.</summary>
    public OldPasswordJson? OldPasswordUse { get; init; }
}

/// <summary>The machines that use an application's older password, and the nodes that have not named theirs.</summary>
internal sealed record OldPasswordJson([property: JsonRequired] OldClientJson[] Clients, [property: JsonRequired] string[] SilentNodes);

/// <summary>One such machine.</summary>
internal sealed record OldClientJson([property: JsonRequired] string Address, long Connections, long IdleSeconds);

/// <summary>The answer to <c>GET /apps</c>.</summary>
internal sealed record AppsJson([property: JsonRequired] AppJson[] Applications);

/// <summary>The changes of an application. Null leaves a thing as it is.</summary>
internal sealed record AppRequest(
    long? MemoryBytes = null, string? Evict = null, int? Connections = null, bool? Rotate = null, bool? RevokeOld = null,
    bool? RevokeNew = null, bool? Spread = null, bool? Suspended = null, string[]? Forbid = null, string? Password = null,
    string? OldPassword = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ShardJson[]))]
[JsonSerializable(typeof(MovesJson))]
[JsonSerializable(typeof(AlarmsJson))]
[JsonSerializable(typeof(AlarmJson[]))]
[JsonSerializable(typeof(ProblemJson))]
[JsonSerializable(typeof(MoveRequest))]
[JsonSerializable(typeof(AbortRequest))]
[JsonSerializable(typeof(KeptJson))]
[JsonSerializable(typeof(DropCopiesRequest))]
[JsonSerializable(typeof(DroppedJson))]
[JsonSerializable(typeof(ForgetRequest))]
[JsonSerializable(typeof(AdoptRequest))]
[JsonSerializable(typeof(AdoptedJson))]
[JsonSerializable(typeof(MembersRequest))]
[JsonSerializable(typeof(TransferRequest))]
[JsonSerializable(typeof(UpgradeRequest))]
[JsonSerializable(typeof(UpgradedJson))]
[JsonSerializable(typeof(MaintenanceRequest))]
[JsonSerializable(typeof(VotersRequest))]
[JsonSerializable(typeof(RedisListJson))]
[JsonSerializable(typeof(InitJson))]
[JsonSerializable(typeof(RestoreJson))]
[JsonSerializable(typeof(AccessJson))]
[JsonSerializable(typeof(TokenJson))]
[JsonSerializable(typeof(UserJson))]
[JsonSerializable(typeof(RightsRequest))]
[JsonSerializable(typeof(TokenRequest))]
[JsonSerializable(typeof(AppJson))]
[JsonSerializable(typeof(AppsJson))]
[JsonSerializable(typeof(AppRequest))]
[JsonSerializable(typeof(ProgressJson))]
[JsonSerializable(typeof(ReplaceJson))]
[JsonSerializable(typeof(RemoveJson))]
[JsonSerializable(typeof(RetireJson))]
internal sealed partial class Wire : JsonSerializerContext;
