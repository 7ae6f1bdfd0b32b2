namespace Gache.Node.Clients;

/// <summary>
/// Limits of the memory for bodies and answers (P10). With little memory they are lower (<see cref="ApiSettings.Memory"/>).
/// </summary>
internal static class BodyLimits
{
    /// <summary>
    /// The most bytes of all bodies of one kind that are still arriving, or of all answers that are still being sent: 128 MiB. This is
    /// twice the bound of the command queue. So the queue, not this limit, holds up clients that send at full speed.
    /// </summary>
    public const long MaxBytesOfAll = 128L * 1024 * 1024;

    /// <summary>
    /// The most bytes of all answers to other nodes: 192 MiB, the same as the cluster port's limit for large requests. Answers in the
    /// port's buffers count, too.
    /// </summary>
    public const long MaxForwardedAnswers = 192L * 1024 * 1024;

    /// <summary>
    /// The memory that is reserved for an answer until its real size is known. A transaction that reads reserves it before it is forwarded
    /// to its slot's owner. As JSON an answer may be six times as long. That size counts when the answer has arrived.
    /// </summary>
    public const int AnswerShareBytes = 2 * 1024 * 1024;
}
