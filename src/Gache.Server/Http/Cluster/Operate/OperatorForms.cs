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
    public static readonly Field DropCopiesAt = new("dropCopiesAt", "string", "the id of a shard that kept copies of slots after their new owner was recovered; deletes these copies instead of stopping a move") { Pattern = QueryParameters.IdPattern };
    public static readonly Field Slots = SlotsOf("which slots") with { IsRequired = true };
    public static readonly Field Add = new("add", "string", "the raft address of a node that waits to be added; give this or remove");
    public static readonly Field Remove = new("remove", "string", "the id of a member; give this or add") { Pattern = QueryParameters.IdPattern };
    public static readonly Field Shard = new("shard", "string", "the id of the shard; by default, the shard of the named node, or else of the node that you ask") { Pattern = QueryParameters.IdPattern };
    public static readonly Field Successor = new("to", "string", "the id of the next leader, a voter; by default, the voter with the longest log") { Pattern = QueryParameters.IdPattern };
    public static readonly Field Node = new("node", "string", "the id of the node") { IsRequired = true, Pattern = QueryParameters.IdPattern };

    public static readonly Field Lost = new("lost", "string", "the id of the shard that is lost for good; several are separated by commas") { IsRequired = true };
    public static readonly Field PartKind = new("part", "string", "the phase of the adoption");
    public static readonly Field Epoch = new("epoch", "string", "the epoch at which the slots have their new owner");
    public static readonly Field Adopter = To with { Words = "the id of the shard that takes over the slots that no other shard has; they begin empty" };

    public static readonly Field Restored = new("restored", "integer", "the number of slots that shards serve again, with the data that they had handed over to the lost shard") { IsRequired = true };
    public static readonly Field Begun = new("begun", "integer", "the number of slots that begin empty") { IsRequired = true };
    public static readonly Field Moving = new("moving", "integer", "the number of slots that are moving") { IsRequired = true };
    public static readonly Field Kept = new("kept", "integer", "the number of slots that stay");
    public static readonly Field Dropped = new("dropped", "integer", "with dropCopiesAt: for how many slots leftover data is deleted");
    public static readonly Field Removed = new("removed", "string", "the id of the former member") { IsRequired = true };
    public static readonly Field Forgotten = new("forgotten", "string", "the id of the node") { IsRequired = true };
    public static readonly Field LedShard = new("shard", "string", "the id of the shard") { IsRequired = true };
    public static readonly Field Leader = new("leader", "string", "the API address of its leader; empty while there is none") { IsRequired = true };

    public static readonly Field LevelBefore = new("before", "integer", "its feature level before the request") { IsRequired = true };
    public static readonly Field LevelAfter = new("after", "integer", "its feature level now; unchanged if it was already upgraded") { IsRequired = true };

    public static readonly Field For =
        new("for", "string", "how long, as in 30m, from 1s to 7d; 0 resumes the repairs") { IsRequired = true };
    public static readonly Field HeldSeconds = new("seconds", "integer", "how long its repairs stay paused") { IsRequired = true };
    public static readonly Field Voters = new("voters", "integer", $"the number of voters: {ShardSize.Form}") { IsRequired = true };
    public static readonly Field With =
        new("with", "string", "with remove: the id of a member that becomes a voter at once") { Pattern = QueryParameters.IdPattern };

    public static readonly Field MovedSlot = new("slot", "integer", "the slot") { IsRequired = true };
    public static readonly Field Source = new("from", "string", "the id of the source shard") { IsRequired = true };
    public static readonly Field Target = new("to", "string", "the id of the target shard") { IsRequired = true };
    public static readonly Field State = new("state", "string", "the phase of the move") { IsRequired = true, Choices = [.. Enum.GetValues<MoveState>().Select(MoveText.NameOf)] };

    public static readonly Field Moves = new("moves", "array", "the moves of single slots") { IsRequired = true, Item = Move };
    public static readonly Field Importing =
        new("importing", "array", "only with ?shard=. The slots that are moving to that shard") { Item = Move };
    public static readonly Field Left = new("left", "integer", "the number of moves; at most 1,000 are listed") { IsRequired = true };
    public static readonly Field CommandsAcrossSlots = new(
        "commandsAcrossSlots", "integer",
        "only with ?shard=. The number of multi-slot commands that the shard's leader has run since its start");
    public static readonly Field Unreachable = new("unreachable", "array", "the ids of the shards that did not answer") { Item = new Field("", "string", "a shard's id") };

    /// <summary><c>POST /cluster/move</c>.</summary>
    public static readonly Content ToMove = new(Type, "the slots and their target shard", Slots, To, From)
    {
        Examples = [$$"""{"slots":[[0,99],[200,200]],"to":"{{ExampleShard}}"}""", $$"""{"slots":[[0,99]],"to":"{{ExampleShard}}","from":"{{ExampleNode}}"}"""],
    };

    /// <summary><c>DELETE /cluster/move</c>.</summary>
    public static readonly Content ToKeep = new(Type, "which slots", Slots, From, DropCopiesAt)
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
    public static readonly Content ToTransfer = new(Type, "which shard, and the next leader", Shard, Successor) { Examples = ["{}", $$"""{"shard":"{{ExampleShard}}","to":"{{ExampleNode}}"}"""] };

    /// <summary><c>POST /cluster/upgrade</c>.</summary>
    public static readonly Content ToUpgrade = new(Type, "which shard", Shard) { Examples = ["{}", $$"""{"shard":"{{ExampleShard}}"}"""] };

    /// <summary><c>POST /cluster/maintenance</c>.</summary>
    public static readonly Content ToHoldRepairs = new(Type, "the duration and the shard", For, Shard)
    {
        Examples = ["""{"for":"30m"}""", $$"""{"for":"0","shard":"{{ExampleShard}}"}"""],
    };

    /// <summary><c>POST /cluster/voters</c>.</summary>
    public static readonly Content ToStateSize = new(Type, "the number of voters and the shard", Voters, Shard)
    {
        Examples = ["""{"voters":3}""", $$"""{"voters":5,"shard":"{{ExampleShard}}"}"""],
    };

    /// <summary><c>POST /cluster/forget</c>.</summary>
    public static readonly Content ToForget = new(Type, "the node to forget", Node) { Examples = [$$"""{"node":"{{ExampleNode}}"}"""] };

    /// <summary>One shard's part of an adoption. Only nodes send it, to each other.</summary>
    public static readonly Content ToAdoptPart = new(Type, "one shard's part of the adoption", Lost, To, PartKind, Epoch, Slots);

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
    public static Field SlotsOf(string words) => new("slots", "array", $"{words}, as pairs of first and last slot")
    {
        Item = new Field("", "array", "first and last slot") { Item = new Field("", "integer", "a slot") { Minimum = 0, Maximum = Slot.Count - 1 } },
    };
}
