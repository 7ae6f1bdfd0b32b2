using Gache.Node.Json;
using Gache.Replication;
using Gache.Replication.Membership;

namespace Gache.Node.Problems;

/// <summary>The reason why a request was not carried out, on this node or on another.</summary>
/// <param name="Problem">The kind of error.</param>
/// <param name="Detail">What happened, and what to do.</param>
/// <param name="RetryAfter">When the client may try again, or null if that is not known.</param>
internal sealed record Declined(Problem Problem, string Detail, TimeSpan? RetryAfter = null)
{
    /// <summary>The refusal of a replica from which it was made; null if there is none.</summary>
    public Refusal? Cause { get; private init; }

    /// <summary>True if the request may have had an effect.</summary>
    public bool IsUnknown => Problem.Outcome == Outcomes.Unknown;

    /// <summary>Returns the reason of a replica's refusal.</summary>
    public static Declined Of(Refusal refusal) =>
        new(ProblemTable.Of(refusal.Code), refusal.Detail, refusal.RetryAfter) { Cause = refusal };

    /// <summary>Returns the reason why a leader did not change members or leadership; null if it did.</summary>
    public static Declined? Of(MemberAnswer answer) => answer.Refusal is { } refusal ? Of(refusal) : answer.Verdict switch
    {
        MemberRefusal.None => null,
        MemberRefusal.UnknownNode => new Declined(ProblemTable.NodeUnknown, answer.Detail),
        MemberRefusal.LastVoter => new Declined(ProblemTable.LastVoter, answer.Detail),
        MemberRefusal.NoVoter => new Declined(ProblemTable.NoVoter, answer.Detail),
        _ => new Declined(ProblemTable.ChangeUnderWay, answer.Detail),
    };

    /// <summary>Reads the problem that another node answered with.</summary>
    /// <param name="status">The HTTP status of the answer, for an answer that is no problem.</param>
    /// <param name="body">The body of the answer.</param>
    public static Declined Read(int status, ReadOnlyMemory<byte> body)
    {
        Declined? named = JsonText.Read(body, otherwise: null, root =>
        {
            string? code = root.GetProperty("code").GetString();
            Problem? known = ProblemTable.All.FirstOrDefault(problem => problem.Code == code);
            return known is null ? null : new Declined(known, root.GetProperty("detail").GetString() ?? "");
        });

        // If the node has another version, only its status can be understood.
        return named ?? new Declined(
            status < 500 ? ProblemTable.BodyMalformed : ProblemTable.PartlyDone, $"another node answered with status {status}");
    }
}
