namespace Gache.Node.Clients;

/// <summary>The shares that requests reserve in their budgets of memory (P10).</summary>
internal static class BodyLimits
{
    /// <summary>The memory that a running command needs for each of very many arguments, beside their bytes.</summary>
    public const int BytesOfArgument = 16;

    /// <summary>
    /// The memory that is reserved for an answer until its real size is known. A transaction that reads reserves it before it is forwarded
    /// to its slot's owner. As JSON an answer may be six times as long. That size counts when the answer has arrived.
    /// </summary>
    public const int AnswerShareBytes = 2 * 1024 * 1024;
}
