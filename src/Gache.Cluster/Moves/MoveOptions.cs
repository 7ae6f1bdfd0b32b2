namespace Gache.Cluster.Moves;

/// <summary>Limits of slot moves, so that they do not take too much of a shard.</summary>
public sealed record MoveOptions
{
    /// <summary>The convoys of slots that one source moves at a time. Slots that are already handed over do not count.</summary>
    public int ConvoysAtOnce { get; init; } = 4;

    /// <summary>The most slots of a convoy.</summary>
    public int ConvoySlots { get; init; } = 48;

    /// <summary>The most bytes in the slots of a convoy, and in a bundle of their commands. A larger slot or command goes alone.</summary>
    public int BundleBytes { get; init; } = 256 * 1024;

    /// <summary>The bytes in a chunk of a slot's stream. One record may exceed it.</summary>
    public int ChunkBytes { get; init; } = 64 * 1024;

    /// <summary>The chunks of one slot that may be under way at once.</summary>
    public int ChunksAtOnce { get; init; } = 8;

    /// <summary>The records that one entry deletes at first. A slot that needs more entries doubles that, three times.</summary>
    public int RecordsASlice { get; init; } = 256;

    /// <summary>Ticks before a slot is tried again after a failure. Each further failure doubles them, up to <see cref="MaxRestTicks"/>.</summary>
    public int RestTicks { get; init; } = 4;

    /// <summary>The most ticks before a slot is tried again. They are many, because an attempt may write the whole slot into the target's log.</summary>
    public int MaxRestTicks { get; init; } = 1_024;

    /// <summary>The same for a slot that is handed over, and so served by nobody.</summary>
    public int MaxHandedRestTicks { get; init; } = 32;

    /// <summary>For so many ticks, a step that the target cannot take now is repeated. After that the stream is given up and begun again.</summary>
    public int InsistTicks { get; init; } = 200;

    /// <summary>After so many ticks without progress, a move is reported to stand still.</summary>
    public int TroubleTicks { get; init; } = 100;

    /// <summary>After so many ticks without a leader of the target, a move that was given up ends without telling the target.</summary>
    public int ForgetTicks { get; init; } = 1_200;

    /// <summary>So many ticks after a shard was recovered, slots that were handed over to the lost shard go to the recovered one.</summary>
    public int SuccessorTicks { get; init; } = 300;

    /// <summary>How long a target may take to commit one step.</summary>
    public TimeSpan Call { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a target may take to begin. It first deletes what an earlier stream left.</summary>
    public TimeSpan LongCall { get; init; } = TimeSpan.FromSeconds(60);
}
