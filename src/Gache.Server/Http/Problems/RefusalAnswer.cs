using Gache.Node.Problems;
using Gache.Replication;

namespace Gache.Server.Http.Problems;

/// <summary>Answers with a refusal of the replica.</summary>
internal static class RefusalAnswer
{
    private static readonly ReadyProblem QueueIsFull = new(ProblemTable.Overloaded, Refusal.QueueIsFull.Detail, Refusal.QueueIsFull.RetryAfter!.Value);

    /// <summary>Redirects to the leader if it is known, else sends the problem.</summary>
    public static Task SendAsync(HttpContext context, Refusal refusal) => refusal switch
    {
        { Code: RefusalCode.NotLeader, LeaderApi: { } leader } => Redirect.SendAsync(context, leader),
        { Code: RefusalCode.Timeout or RefusalCode.LeadershipLost } =>
            ProblemAnswer.SendUnknownAsync(context, ProblemTable.Of(refusal.Code), refusal.Detail),
        _ when ReferenceEquals(refusal, Refusal.QueueIsFull) => QueueIsFull.SendAsync(context),
        _ => ProblemAnswer.SendAsync(context, ProblemTable.Of(refusal.Code), refusal.Detail, refusal.RetryAfter),
    };
}
