using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;

namespace Gache.Cli.Operate.Act;

/// <summary>The decision of a subcommand after it looked at the cluster: something to do, nothing to do, or a refusal.</summary>
/// <param name="Intention">The change that it would make, or null.</param>
/// <param name="Words">The reason why there is nothing to do, or why it refuses.</param>
/// <param name="IsRefused">True if it refuses.</param>
internal sealed record Plan(Intention? Intention, string Words, bool IsRefused)
{
    /// <summary>Lines that explain a refusal, or why there is nothing to do. They are shown before it.</summary>
    public IReadOnlyList<string> Findings { get; init; } = [];

    public static implicit operator Plan(Intention intention) => new(intention, "", IsRefused: false);

    /// <summary>Creates a plan for a cluster that is already as requested.</summary>
    public static Plan Nothing(string words) => new(null, words, IsRefused: false);

    /// <summary>Creates a refusal, because the request makes no sense in this cluster.</summary>
    public static Plan Refused(string words) => new(null, words, IsRefused: true);
}

/// <summary>A change that is about to be made. The user reads it before anything happens.</summary>
internal sealed record Intention
{
    /// <summary>The effects, one line per step.</summary>
    public required IReadOnlyList<string> Does { get; init; }

    /// <summary>The conditions for success, and the effect if one is missing.</summary>
    public required IReadOnlyList<string> Needs { get; init; }

    /// <summary>The requests, in the order in which they are sent.</summary>
    public required IReadOnlyList<Request> Requests { get; init; }

    /// <summary>The target shard of each slot. Empty if nothing moves.</summary>
    public IReadOnlyDictionary<int, string> Goal { get; init; } = new Dictionary<int, string>();

    /// <summary>The member that is replaced. Once the requests are accepted, the replacement is followed to its end.</summary>
    public Replacement? Replacement { get; init; }

    /// <summary>The member to remove. The request is repeated until the shard has removed it.</summary>
    public Removal? Removal { get; init; }

    /// <summary>The shard that is retired. After the moves, the command waits until that shard has finished its part of them.</summary>
    public Retirement? Retirement { get; init; }

    /// <summary>The changes of leaders. They come before the requests.</summary>
    public IReadOnlyList<Handover> Handovers { get; init; } = [];

    /// <summary>A change for which each shard is asked by itself.</summary>
    public ShardsChange? OfShards { get; init; }

    /// <summary>False for a change that is easy to undo and ends by itself. The user is not asked.</summary>
    public bool NeedsConsent { get; init; } = true;

    /// <summary>Returns the final message from the last answer, if all requests were accepted and there is nothing to wait for.</summary>
    public Func<Reply?, string> Afterwards { get; init; } = _ => "done; to see the result, run gache cluster show";
}
