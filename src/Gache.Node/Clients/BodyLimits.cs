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

    /// <summary>The same for the commands and the replies of Redis clients: 1 GiB. One of them must fit into an array.</summary>
    public const long MaxRedisBytesOfAll = 1024L * 1024 * 1024;

    /// <summary>The memory that a running command needs for each of very many arguments, beside their bytes.</summary>
    public const int BytesOfArgument = 16;

    /// <summary>
    /// The most bytes of all answers to other nodes: 768 MiB, the same as the cluster port's limit for large requests. Answers in the
    /// port's buffers count, too.
    /// </summary>
    public const long MaxForwardedAnswers = 768L * 1024 * 1024;

    /// <summary>
    /// The memory that is reserved for an answer until its real size is known. A transaction that reads reserves it before it is forwarded
    /// to its slot's owner. As JSON an answer may be six times as long. That size counts when the answer has arrived.
    /// </summary>
    public const int AnswerShareBytes = 2 * 1024 * 1024;
}
