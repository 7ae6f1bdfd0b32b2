using System.Text;
using Gache.Commands.Scripts.Functions;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Lists, writes and compares the libraries of functions in a server. Each primary of a Redis Cluster has its own.</summary>
internal static class ServerLibraries
{
    /// <summary>Returns the code of each library; null if the server has no functions, or this user may not list them.</summary>
    /// <param name="server">The server.</param>
    /// <param name="slot">Chooses the primary of a cluster.</param>
    public static List<byte[]>? Read(RespSession server, int slot = 0) =>
        server.Run(new RespCommand(null, "FUNCTION", "LIST", "WITHCODE") { Slot = slot }) is { Error: null } list
            ? [.. list.Items.Select(static one => one["library_code"].Bytes)]
            : null;

    /// <summary>Loads the libraries that the server lacks, or only names them if the mode writes nothing.</summary>
    /// <remarks>Another version that stays is a failure, unlike a key that stays: old code would run on the new data.</remarks>
    public static void Deliver(List<byte[]> libraries, RespSession target, TransferMode mode, bool overwrites, TransferReport report)
    {
        if (libraries.Count == 0) return;
        HashSet<string> problems = [];
        foreach (int slot in target.FindShards())
        {
            List<byte[]> present = Read(target, slot) ?? [];
            foreach (byte[] code in libraries.Where(code => !present.Exists(one => one.AsSpan().SequenceEqual(code))))
            {
                RespArgument[] load = overwrites ? ["FUNCTION", "LOAD", "REPLACE", code] : ["FUNCTION", "LOAD", code];
                string? error = mode == TransferMode.Verify ? "the target has different code, or does not have this library"
                    : !overwrites && present.Exists(one => HaveOneName(one, code))
                        ? "the target has a different library with this name. To replace it, add --overwrite"
                    : mode == TransferMode.DryRun ? null
                    : target.Run(new RespCommand(null, load) { Slot = slot }).Error;
                if (error is not null) problems.Add($"{Describe(code)}: {error}");
            }
        }

        foreach (string problem in problems) report.NameLine(0, problem);
    }

    /// <summary>Names the libraries that only the target has. In Redis they are failures, because <c>FLUSHALL</c> leaves them.</summary>
    public static void NameOthers(List<byte[]> libraries, RespSession target, TransferReport report)
    {
        IEnumerable<byte[]> present = target.FindShards().SelectMany(slot => Read(target, slot) ?? []);
        foreach (string library in present.Where(one => !libraries.Exists(code => HaveOneName(one, code))).Select(Describe).Distinct())
        {
            string problem = $"{library} is only in the target. Remove it from the target with FUNCTION DELETE or FUNCTION FLUSH";
            if (target.IsGache) report.Warn(problem);
            else report.NameLine(0, problem);
        }
    }

    private static bool HaveOneName(byte[] one, byte[] other) => LibraryHead.NameOf(one) == LibraryHead.NameOf(other);

    private static string Describe(byte[] code) =>
        $"the library \"{Encoding.UTF8.GetString(code.AsSpan(0, Math.Min(code.Length, 200))).Split('\n')[0].Trim()}\"";
}
