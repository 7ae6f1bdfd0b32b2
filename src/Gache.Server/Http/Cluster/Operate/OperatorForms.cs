using Gache.Node.Operate;
using Gache.Replication.Membership;
using Gache.Server.Http.Parameters;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>The JSON bodies of operators' requests and of their answers. Parsers, writers and the API description take the names from here.</summary>
internal static class OperatorForms
{
    /// <summary>A node's id for examples.</summary>
    public const string ExampleNode = "2b7e151628aed2a6abf7158809cf4f3c";

    private const string ExampleShard = QueryParameters.ExampleShard;
    private const string Type = "application/json";

    public static readonly Field To = new("to", "string", "the id of the target shard") { IsRequired = true, Pattern = QueryParameters.IdPattern };
    public static readonly Field From = new("from", "string", "the id of the source shard; by default, every shard that owns some of the slots") { Pattern = QueryParameters.IdPattern };
    public static readonly Field DropCopiesAt = new("dropCopiesAt", "string",
        "a shard id. If set, the request cancels no move, but deletes this shard's leftover copies of the slots. "
        + "A source shard keeps its copy of a moved slot if the target shard was recovered after the move")
    {
        Pattern = QueryParameters.IdPattern,
    };

    public static readonly Field Slots = SlotsOf("the slots") with { IsRequired = true };
    public static readonly Field Add = new("add", "string", "the raft address of the unjoined node to add. Set either 'add' or 'remove'");
    public static readonly Field Remove = new("remove", "string",
        "the id of the member to remove. Set either 'add' or 'remove'")
    {
        Pattern = QueryParameters.IdPattern,
    };
    public static readonly Field Shard = new("shard", "string",
        "the id of the shard. The default is the shard of the node named in the body. "
        + "If the body names no node, the default is the shard of the responding node")
    {
        Pattern = QueryParameters.IdPattern,
    };
    public static readonly Field Successor = new("to", "string",
        "the id of the voter that becomes the leader. The default is the voter with the longest log")
    {
        Pattern = QueryParameters.IdPattern,
    };

    public static readonly Field Node = new("node", "string", "the id of the node") { IsRequired = true, Pattern = QueryParameters.IdPattern };

    public static readonly Field Lost = new("lost", "string",
        "the id of the permanently lost shard. Separate several ids with commas")
    {
        IsRequired = true,
    };
    public static readonly Field PartKind = new("part", "string", "the phase of the slot reassignment");
    public static readonly Field Epoch = new("epoch", "string", "the epoch (ownership version) of the slots at their new owner");
    public static readonly Field Adopter = To with
    {
        Words = "the id of the shard that takes over the lost slots. These slots start empty",
    };

    public static readonly Field Restored = new("restored", "integer",
        "the number of slots that returned to their source shard, with the data that the source shard still had")
    {
        IsRequired = true,
    };
    public static readonly Field Begun = new("begun", "integer", "the number of slots that start empty") { IsRequired = true };
    public static readonly Field Moving = new("moving", "integer", "the number of slots that are moving") { IsRequired = true };
    public static readonly Field Kept = new("kept", "integer", "the number of slots whose move was cancelled");
    public static readonly Field Dropped = new("dropped", "integer",
        "with dropCopiesAt: the number of slots whose leftover data is deleted");
    public static readonly Field Removed = new("removed", "string", "the id of the removed member") { IsRequired = true };
    public static readonly Field Forgotten = new("forgotten", "string", "the id of the node") { IsRequired = true };
    public static readonly Field LedShard = new("shard", "string", "the id of the shard") { IsRequired = true };
    public static readonly Field Leader = new("leader", "string",
        "the API address of the shard's leader; empty if the shard has no leader")
    {
        IsRequired = true,
    };

    public static readonly Field LevelBefore = new("before", "integer",
        "the shard's feature level before the request")
    {
        IsRequired = true,
    };
    public static readonly Field LevelAfter = new("after", "integer",
        "the shard's feature level after the request; unchanged if the shard was already upgraded")
    {
        IsRequired = true,
    };

    public static readonly Field For =
        new("for", "string", "the duration of the pause, from 1s to 7d, such as 30m. Use 0 to resume the repairs") { IsRequired = true };
    public static readonly Field HeldSeconds = new("seconds", "integer", "how long the shard's repairs stay paused") { IsRequired = true };
    public static readonly Field Voters = new("voters", "integer", $"the number of voters: {ShardSize.Form}") { IsRequired = true };
    public static readonly Field With = new("with", "string",
        "only with 'remove': the id of the replacement member, which immediately becomes a voter")
    {
        Pattern = QueryParameters.IdPattern,
    };

    public static readonly Field MovedSlot = new("slot", "integer", "the slot") { IsRequired = true };
    public static readonly Field Source = new("from", "string", "the id of the source shard") { IsRequired = true };
    public static readonly Field Target = new("to", "string", "the id of the target shard") { IsRequired = true };
    public static readonly Field State = new("state", "string", "the phase of the move") { IsRequired = true, Choices = [.. Enum.GetValues<MoveState>().Select(MoveText.NameOf)] };

    public static readonly Field Moves = new("moves", "array", "the moves, one per slot") { IsRequired = true, Item = Move };
    public static readonly Field Importing =
        new("importing", "array", "with ?shard=: the slots that are moving to that shard") { Item = Move };
    public static readonly Field Left = new("left", "integer",
        "the total number of moves. The response lists at most 1,000 of them")
    {
        IsRequired = true,
    };
    public static readonly Field CommandsAcrossSlots = new(
        "commandsAcrossSlots", "integer",
        "with ?shard=: the number of multi-slot commands that the shard's leader has run since it started");
    public static readonly Field Unreachable = new("unreachable", "array", "the ids of the shards that did not answer") { Item = new Field("", "string", "a shard's id") };

    /// <summary><c>POST /cluster/move</c>.</summary>
    public static readonly Content ToMove = new(Type, "the slots and their target shard", Slots, To, From)
    {
        Examples = [$$"""{"slots":[[0,99],[200,200]],"to":"{{ExampleShard}}"}""", $$"""{"slots":[[0,99]],"to":"{{ExampleShard}}","from":"{{ExampleNode}}"}"""],
    };

    /// <summary><c>DELETE /cluster/move</c>.</summary>
    public static readonly Content ToKeep = new(Type, "the slots", Slots, From, DropCopiesAt)
    {
        Examples = ["""{"slots":[[0,99]]}""", $$"""{"slots":[[0,99]],"from":"{{ExampleShard}}"}""", $$"""{"slots":[[5,5]],"dropCopiesAt":"{{ExampleShard}}"}"""],
    };

    /// <summary><c>POST /cluster/members</c>.</summary>
    public static readonly Content ToChangeMembers = new(Type, "the node to add or to remove", Add, Remove, Shard, With)
    {
        Examples =
        [
            """{"add":"127.0.0.1:7004"}""", $$"""{"remove":"{{ExampleNode}}","shard":"{{ExampleShard}}"}""",
            $$"""{"remove":"{{ExampleNode}}","with":"{{ExampleShard}}"}""",
        ],
    };

    /// <summary><c>POST /cluster/transfer</c>.</summary>
    public static readonly Content ToTransfer = new(Type, "the shard and its next leader", Shard, Successor)
    {
        Examples = ["{}", $$"""{"shard":"{{ExampleShard}}","to":"{{ExampleNode}}"}"""],
    };

    /// <summary><c>POST /cluster/upgrade</c>.</summary>
    public static readonly Content ToUpgrade = new(Type, "the shard", Shard) { Examples = ["{}", $$"""{"shard":"{{ExampleShard}}"}"""] };

    /// <summary><c>POST /cluster/maintenance</c>.</summary>
    public static readonly Content ToHoldRepairs = new(Type, "the duration and the shard", For, Shard)
    {
        Examples = ["""{"for":"30m"}""", $$"""{"for":"0","shard":"{{ExampleShard}}"}"""],
    };

    /// <summary><c>POST /cluster/voters</c>.</summary>
    public static readonly Content ToStateSize = new(Type, "the shard, and its target number of voters", Voters, Shard)
    {
        Examples = ["""{"voters":3}""", $$"""{"voters":5,"shard":"{{ExampleShard}}"}"""],
    };

    /// <summary><c>POST /cluster/forget</c>.</summary>
    public static readonly Content ToForget = new(Type, "the node to forget", Node) { Examples = [$$"""{"node":"{{ExampleNode}}"}"""] };

    /// <summary>One shard's part of an adoption. Only nodes send it, to each other.</summary>
    public static readonly Content ToAdoptPart = new(Type, "one phase of a slot reassignment, for one shard",
        Lost, To, PartKind, Epoch, Slots);

    /// <summary><c>POST /cluster/adopt</c>.</summary>
    public static readonly Content ToAdopt = new(Type, "the lost shard, and the shard that takes over its slots", Lost, Adopter)
    {
        Examples = [$$"""{"lost":"{{ExampleNode}}","to":"{{ExampleShard}}"}"""],
    };

    private static Field Move => new("", "object", "a slot that is moving between two shards")
    {
        Fields = [MovedSlot, Source, Target, State],
    };

    /// <summary>Describes a list of slots.</summary>
    public static Field SlotsOf(string words) => new("slots", "array", $"{words}, as [first, last] ranges")
    {
        Item = new Field("", "array", "the first and last slot of a range")
        {
            Item = new Field("", "integer", "a slot") { Minimum = 0, Maximum = Slot.Count - 1 },
        },
    };
}
