using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Replication.Node;
using Gache.Store.Commands;

namespace Gache.Node.Steps;

/// <summary>A part of a batch: one request to the leader of a slot, and its result.</summary>
internal abstract class BatchStep
{
    private bool wasGiven;

    /// <summary>The slot of the keys.</summary>
    public int Slot { get; private set; }

    /// <summary>The key, or empty for a command on several keys.</summary>
    public ReadOnlyMemory<byte> Key => Step.Key;

    /// <summary>The permit for the step.</summary>
    public Permit Permit => Step.Permit;

    /// <summary>True if the step has a permit. A line that was refused when it came has none.</summary>
    public bool HasPermit => Step.Permit is not null;

    /// <summary>True if the step keeps its order with all steps of its shard (P14). Otherwise it does so with those of its key.</summary>
    public virtual bool KeepsOrderInShard => false;

    /// <summary>True if later steps may follow from this one. They are then refused with it when a right ends.</summary>
    protected virtual bool MayLeadToLaterSteps => false;

    /// <summary>True if the result is decided.</summary>
    public bool IsDone { get; protected set; }

    /// <summary>How the step ended, if no <see cref="Problem"/> ended it.</summary>
    public StepEnd Result { get; protected set; }

    /// <summary>True if the step was refused because a right ended while it was under way.</summary>
    public bool HasLostRight => Problem == ProblemTable.AccessChanged || Problem == ProblemTable.LoginUnknown;

    /// <summary>Why the step was not carried out, or is not known to be; null if it was.</summary>
    public Declined? Failure =>
        Problem is not null ? new Declined(Problem, Detail) : Result.Answer.Refusal is { } why ? Declined.Of(why) : null;

    /// <summary>True if the step has failed, but may have had an effect.</summary>
    public bool IsUnknown => Failure is { IsUnknown: true };

    /// <summary>Why no leader took the step before its caller stopped it; null if it did not wait for one.</summary>
    public Declined? WaitsBecause { get; set; }

    /// <summary>True if the step changes nothing.</summary>
    public bool IsRead => Step.IsRead;

    /// <summary>The size of the step in bytes.</summary>
    public int Bytes => Step.Bytes;

    /// <summary>True if the step publishes a message.</summary>
    public bool Publishes => Step.Call is { Publishes: true };

    /// <summary>
    /// True if steps for other shards must not run beside this one: its keys may belong to several shards, or it writes and publishes.
    /// </summary>
    public bool RunsAlone => Step is { Call.IsOnOneSlot: false, IsPart: false } or { Call: { Publishes: true, IsTransaction: true } };

    /// <summary>The rights that the step needs for its key.</summary>
    protected virtual Rights Needs => Step.Command is not { } command ? Rights.Read
        : (CommandKind)command[0] == CommandKind.Add ? Rights.Read | Rights.Write // its answer is the sum
        : Rights.Write;

    /// <summary>The request.</summary>
    protected Step Step { get; private set; }

    /// <summary>Why the step was not carried out; null if a leader has answered it.</summary>
    protected Problem? Problem { get; set; }

    /// <summary>What happened, in words.</summary>
    protected string Detail { get; set; } = "";

    /// <summary>
    /// Refuses steps whose right has ended: those that are not carried out yet, and reads, whose values the client may not get any more. If the user lost
    /// another right, the steps continue.
    /// </summary>
    /// <param name="steps">The steps. All of them have a permit.</param>
    public static async ValueTask JudgeAsync(IReadOnlyList<BatchStep> steps)
    {
        Permit? judged = null; // most steps have the same
        bool holds = true;
        bool hasRefused = false;
        for (int i = 0; i < steps.Count; i++)
        {
            BatchStep step = steps[i];
            if (step.Permit != judged) holds = await (judged = step.Permit).HoldsAsync().ConfigureAwait(false);
            bool isWritten = step.IsDone && !step.IsRead;
            if (holds || (isWritten && !(step.Result.Kind == StepEndKind.Replied && step.Needs.HasFlag(Rights.Read)))) continue;
            if (!hasRefused && Grant.Renew(step.Permit, step.Needs, step.Key.Span) is { } renewed)
            {
                step.Step = step.Step with { Permit = renewed };
                continue;
            }

            hasRefused = step.MayLeadToLaterSteps;
            Declined ended = Refused.OfEnded(judged!);
            if (isWritten) step.Fail(ProblemTable.Timeout, "your rights changed before the reply was sent");
            else step.Fail(ended.Problem, ended.Detail);
        }
    }

    /// <summary>Sets the request, and forgets an earlier one.</summary>
    /// <param name="step">The request.</param>
    /// <param name="slot">The slot of its keys.</param>
    protected void Begin(Step step, int slot)
    {
        (Step, Slot, Problem, Detail, Result) = (step, slot, null, "", default);
        (IsDone, wasGiven, WaitsBecause) = (false, false, null);
    }

    /// <summary>Returns the step to carry out.</summary>
    /// <remarks>A replica owns the bytes of a command that it was given, even if it refused the command: they may be in its log. So each try gets its own copy.</remarks>
    public Step Give()
    {
        if (wasGiven && Step.Command is { } given) Step = Step with { Command = given.ToArray() };
        wasGiven = true;
        return Step;
    }

    /// <summary>Ends the step with a final result.</summary>
    public void End(StepEnd how) => (Result, IsDone) = (how, true);

    /// <summary>Ends the step with a final error. It was not carried out.</summary>
    public void Fail(Problem why, string words) => (Problem, Detail, IsDone) = (why, words, true);
}
