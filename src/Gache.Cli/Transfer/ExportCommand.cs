using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Transfer;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Cli.Transfer;

/// <summary>The command <c>gache export</c>.</summary>
internal static class ExportCommand
{
    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal, TimeProvider clock)
    {
        var file = new Argument<string?>("FILE")
        {
            Description = "the output file, which appears only when the export is complete [stdout]", Arity = ArgumentArity.ZeroOrOne,
        };
        var to = new Option<string?>("--to")
        {
            HelpName = "URL",
            Description = $"write to Redis or Valkey: redis[s]://[USER@]HOST[:PORT]; set the password in {RedisUrl.PasswordVariable}",
        };
        var format = new Option<string?>("--format")
        {
            HelpName = "jsonl|rdb", Description = "JSON lines, or a dump for Redis and Valkey [rdb if FILE ends with .rdb, else jsonl]",
        };
        var command = new Command(
            "export",
            "Writes keys as JSON lines or RDB, or copies them to Redis.\n"
            + "Keys are read one at a time. For a consistent snapshot, use gache backup.")
        {
            file, format, to,
        };
        var options = new TransferOptions(isImport: false);
        options.AddTo(command);
        command.WithExamples(
            "gache export --prefix app/ > app.jsonl",
            "gache export | gzip > all.jsonl.gz",
            "gache export --format rdb > dump.rdb",
            "gache export --to redis://old:6379 --overwrite");
        command.SetAction((parse, _) =>
        {
            (string? path, string? url) = (parse.GetValue(file), parse.GetValue(to));
            if (url is null && path is not null && path.Contains("://", StringComparison.Ordinal)) (path, url) = (null, path);
            string? chosen = parse.GetValue(format)?.Trim().ToLowerInvariant();
            bool isRdb = chosen is null ? path?.EndsWith(".rdb", StringComparison.OrdinalIgnoreCase) is true : chosen == "rdb";
            bool usesStdout = url is null && (path is null or "-" || UserFile.IsStdout(path));
            string? wrong = path is ['-', _, ..] ? TransferOptions.NameUnknown(command, path)
                : path is not null && url is not null ? "give one target: a FILE, or --to redis://HOST:PORT"
                : path is [.., '/'] ? "FILE must not be a directory. To select keys, use --prefix"
                : path is [.., '.', 'g', 'z'] ? "gache export does not compress: use gache export | gzip > FILE"
                : chosen is not (null or "jsonl" or "rdb") ? $"--format {chosen} is not known: use jsonl or rdb"
                : chosen is not null && url is not null ? "--format applies to a file, but --to writes to a server. Use only one of them"
                : isRdb && usesStdout && terminal.IsScreen ? "RDB is binary and cannot be printed. Give a FILE, such as dump.rdb"
                : null;
            if (wrong is not null) return Task.FromResult(terminal.Refuse(ToolExitCode.Usage, wrong));

            // Progress that is redrawn in place would tear the lines on the same screen.
            Terminal beside = usesStdout ? terminal with { Output = terminal.Errors, IsScreen = false } : terminal;
            return options.RunAsync(parse, beside, clock, url, writesFile: url is null, (run, gache, redis) =>
            {
                if (redis is not null) run.Move(gache, redis);
                else Write(run, gache, usesStdout ? null : path, isRdb, terminal);
            });
        });
        return command;
    }

    private static void Write(TransferRun run, RespEndpoint gache, string? path, bool isRdb, Terminal terminal)
    {
        try
        {
            using OutputFile? file = path is null ? null : OutputFile.Open(path, isSecret: false);
            Action<ReadOnlySpan<byte>> write = file is null ? terminal.OutputBytes.Write : file.Write;
            if (isRdb) run.ExportRdb(gache, write);
            else run.Export(gache, write);
            if (file is null) terminal.OutputBytes.Flush();
            else file.Finish();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new TransferException($"{path ?? "the output"} cannot be written: {failure.Message}");
        }
    }
}
