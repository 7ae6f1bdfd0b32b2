using System.Text;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Indexes;

/// <summary>Reads and changes the search indexes of one server. Each character of a name stands for one byte.</summary>
internal sealed class ServerIndexes(RespSession server)
{
    /// <summary>Returns a name as messages show it.</summary>
    public static string Quote(string name) => TransferReport.Quote(Encoding.Latin1.GetBytes(name));

    /// <summary>Warns that a file has indexes, unless the import leaves out their database.</summary>
    public static void WarnOfFile(KeySelection selection, TransferReport report)
    {
        if (!selection.MayHaveIndexes) return;
        report.Warn("the source has search indexes, which are not imported from Redis's files. Create missing ones with FT.CREATE");
    }

    /// <summary>Warns if the server has indexes that a transfer leaves behind.</summary>
    public void WarnOfAll(KeySelection selection, string reason, TransferReport report)
    {
        if (!selection.MayHaveIndexes || List(report) is not [_, ..] names) return;
        report.Warn($"search indexes are not copied, because {reason}: {string.Join(", ", names.Select(Quote))}");
    }

    /// <summary>Returns the names of the indexes; null if the server has no search, or refuses. A refusal gives a warning.</summary>
    public string[]? List(TransferReport report)
    {
        RespValue reply = Ask("FT._LIST");
        if (reply.Error is { } error && !error.Contains("unknown command", StringComparison.OrdinalIgnoreCase))
            report.Warn($"the search indexes of {server.Name} cannot be listed, and may be left out: {error}");
        return NamesIn(reply);
    }

    /// <summary>Returns the aliases of an index; null if the server cannot list them, as RediSearch 2 cannot.</summary>
    public string[]? AliasesOf(string index) => NamesIn(Ask("FT.ALIASLIST", index));

    /// <summary>Returns the index that a name stands for, or an empty text.</summary>
    public string Resolve(string name) => IndexDescription.TextOf(Ask("FT.INFO", name)["index_name"]);

    /// <summary>Runs a command, and returns its reply.</summary>
    public RespValue Ask(params string[] arguments) => server.Run(CommandOf(arguments));

    /// <summary>Runs a change, and returns its error or null. A repeated change may find its own effect, which is no error.</summary>
    public string? Change(params string[] arguments)
    {
        RespCommand command = CommandOf(arguments);
        if (server.Run(command).Error is not { } error) return null;
        string[] effects = arguments[0] == "FT.CREATE" ? ["already exists"] : ["unknown index", "no such index", "does not exist"];
        bool isDone = command.HadUnknownOutcome && Array.Exists(effects, one => error.Contains(one, StringComparison.OrdinalIgnoreCase));
        return isDone ? null : error;
    }

    private static string[]? NamesIn(RespValue reply) =>
        reply.Error is null ? [.. reply.Items.Select(IndexDescription.TextOf).Order(StringComparer.Ordinal)] : null;

    private static RespCommand CommandOf(string[] arguments) =>
        new(null, [.. arguments.Select(static one => new RespArgument(Encoding.Latin1.GetBytes(one)))]);
}
