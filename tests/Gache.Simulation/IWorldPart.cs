using Gache.Raft.Log;
using Gache.Store;

namespace Gache.Simulation;

/// <summary>The clients of one feature of the nodes, with the checks of their answers.</summary>
internal interface IWorldPart
{
    /// <summary>The keys that hold the state of the part. Their slots move, too.</summary>
    IReadOnlyList<string> Keys => [];

    /// <summary>How often the part was judged.</summary>
    int Judged { get; }

    /// <summary>True once the clients have ended and made their last checks, after <see cref="Stop"/>.</summary>
    bool IsIdle => true;

    /// <summary>Called when a member has loaded its store. A node that rejoins loads another one.</summary>
    void Open(KeyValueStore store)
    {
    }

    /// <summary>Called when a leader has appended an entry to its log.</summary>
    void SeeProposal(in Entry entry)
    {
    }

    /// <summary>Starts the part's clients.</summary>
    void Begin();

    /// <summary>Stops the part's clients.</summary>
    void Stop();
}
