using System.Text;
using Gache.Cli.Transfer.Resp;

namespace Gache.Cli.Transfer.Servers;

/// <summary>Lists, writes and compares the libraries of functions in gache.</summary>
internal static class ServerLibraries
{
    /// <summary>Returns the code of each library. A server without functions has none.</summary>
    public static List<byte[]> Read(RespSession server) =>
        [.. server.Run(new RespCommand(null, "FUNCTION", "LIST", "WITHCODE")).Items.Select(static one => one["library_code"].Bytes)];

    /// <summary>Loads the libraries that the server lacks, or only names them if the mode writes nothing.</summary>
    public static void Deliver(List<byte[]> libraries, RespSession target, TransferMode mode, bool overwrites, TransferReport report)
    {
        if (libraries.Count == 0 || mode == TransferMode.DryRun) return;
        List<byte[]> present = Read(target);
        foreach (byte[] code in libraries.Where(code => !present.Exists(one => one.AsSpan().SequenceEqual(code))))
        {
            RespArgument[] load = overwrites ? ["FUNCTION", "LOAD", "REPLACE", code] : ["FUNCTION", "LOAD", code];
            string? error = mode == TransferMode.Verify
                ? "it differs in the target, or is missing"
                : target.Run(new RespCommand(null, load)).Error;
            if (error is null) continue;
            string library = $"the library \"{Encoding.UTF8.GetString(code.AsSpan(0, Math.Min(code.Length, 200))).Split('\n')[0].Trim()}\"";
            if (error.StartsWith("ERR Library", StringComparison.Ordinal) && error.EndsWith("already exists", StringComparison.Ordinal))
                report.Warn($"{library} is skipped as existing (--overwrite replaces it)");
            else
                report.NameLine(0, $"{library}: {error}");
        }
    }
}
