using System.CommandLine;
using System.CommandLine.Help;
using System.Runtime.InteropServices;
using Gache.Log;
using Gache.Log.Files;
using Gache.Node.Life.Recovery;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Server.Hosting;
using Gache.Store.Backups;
using Command = System.CommandLine.Command;

namespace Gache.Server.Backups;

/// <summary><c>./gache backup FILE</c> and <c>./gache restore FILE --raft-dir DIR</c>.</summary>
internal static class BackupCommand
{
    /// <summary>The command that takes or checks a backup.</summary>
    public const string Backup = "backup";

    /// <summary>The command that makes a new cluster from a backup.</summary>
    public const string Restore = "restore";

    /// <summary>Stands for stdin or stdout in place of a file.</summary>
    public const string Pipe = "-";

    /// <summary>The exit code if slots are missing, or if a signal stopped the program.</summary>
    public const int NotDone = 1;

    /// <summary>Runs one of the two commands.</summary>
    /// <param name="args">The arguments, with the word first.</param>
    /// <param name="output">Gets what to do next. A backup on stdout does not go through it.</param>
    /// <param name="errors">Gets progress and errors.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] args, TextWriter output, TextWriter errors)
    {
        int code = ServerExitCode.Stopped;
        var script = new Command("./gache")
        {
            DescribeBackup(run => code = run, errors),
            DescribeRestore(run => code = run, output, errors),
        };
        script.Options.Add(new HelpOption("--help", "-h", "-?") { Recursive = true });
        ParseResult parse = script.Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parse.Errors.Count > 0) return Refuse(errors, ServerExitCode.Usage, $"{parse.Errors[0].Message.TrimEnd('.')}; see ./gache {args[0]} --help");
        await parse.InvokeAsync(new InvocationConfiguration { Output = output, Error = errors, ProcessTerminationTimeout = null, EnableDefaultExceptionHandler = false }).ConfigureAwait(false);
        return code;
    }

    private static Command DescribeBackup(Action<int> end, TextWriter errors)
    {
        var file = new Argument<string>("FILE") { Description = "The file to write; - for stdout. An existing file is replaced when the new one is complete" };
        var at = new Option<string>("--at")
        {
            Description = "The API address of any node of the cluster; the default follows GACHE_PORT and GACHE_LISTEN",
            HelpName = "HOST:PORT",
            DefaultValueFactory = _ => Options.LocalNode.Address(Environment.GetEnvironmentVariables()).ToString(),
        };
        var login = new Option<string?>("--as") { Description = $"Your login, if the cluster has a key: the key file (cluster.key), or a user's file for curl [{Login.Variable}]", HelpName = "FILE" };
        var verify = new Option<bool>("--verify") { Description = "Takes no backup: reads FILE as a restore does, and says whether it is complete. Needs no cluster" };
        var command = new Command(Backup,
            "Copies all data of a running cluster, of all its shards, into one file.\n"
            + "The file has every write that was acknowledged before the backup began, and each transaction as a whole or not at all.")
        {
            file, at, login, verify,
        };
        command.SetAction(parse => RunAsync(end, errors, async stop =>
        {
            string name = parse.GetRequiredValue(file);
            if (parse.GetValue(verify)) return await BackupCheck.RunAsync(name, errors, stop).ConfigureAwait(false);
            if (Addresses.Read(parse.GetValue(at)!, out HostPort address) is { } wrong) throw new BackupFailedException(ServerExitCode.Usage, $"--at '{parse.GetValue(at)}' is not valid: {wrong}");
            string? identity = parse.GetValue(login) ?? Environment.GetEnvironmentVariable(Login.Variable);
            Login? who = string.IsNullOrEmpty(identity)
                ? null
                : await Task.Run(() => ReadLogin(identity)).WaitAsync(stop).ConfigureAwait(false);
            return await BackupRun.RunAsync(name, address.ToString(), who, errors, stop).ConfigureAwait(false);
        }));
        return command;
    }

    private static Login ReadLogin(string file) =>
        Login.TryRead(file, out Login? login, out string? fault) ? login : throw new BackupFailedException(ServerExitCode.Usage, fault);

    private static Command DescribeRestore(Action<int> end, TextWriter output, TextWriter errors)
    {
        var file = new Argument<string>("FILE") { Description = "The backup; - for stdin" };
        var folder = new Option<string>("--raft-dir") { Description = "The new data folder. It must be missing or empty", HelpName = "DIR", Required = true };
        var shards = new Option<int>("--shards") { Description = "Divides the slots evenly over this many shards, and makes a folder DIR/shardN for each", HelpName = "N", DefaultValueFactory = _ => 1 };
        var key = new Option<string?>("--cluster-key")
        {
            Description = "The key with which the new cluster will run. The users of the backup are carried over to it",
            HelpName = "FILE",
        };
        var retired = new Option<string?>("--retired-key")
        {
            Description = "The key that the cluster had at the time of the backup [the file that key rotate has left beside --cluster-key]",
            HelpName = "FILE",
        };
        var command = new Command(Restore,
            "Makes a new cluster with the data of a backup. The new cluster and the old one are separate, so the old one may keep running.\n"
            + "Keys with a time to live, such as locks, get the time that was left when the backup was taken.")
        {
            file, folder, shards, key, retired,
        };
        command.SetAction(parse => RunAsync(end, errors, async stop =>
        {
            int count = parse.GetValue(shards);
            if (count is < 1 or > ClusterRestore.MaxShards) throw new BackupFailedException(ServerExitCode.Usage, $"--shards {count} is not possible: name a number from 1 to {ClusterRestore.MaxShards}");
            RestoredUsers users = await Task.Run(() => new RestoredUsers(parse.GetValue(key), parse.GetValue(retired))) // a FIFO may block
                .WaitAsync(stop).ConfigureAwait(false);
            return await RestoreRun.RunAsync(
                parse.GetRequiredValue(file), parse.GetRequiredValue(folder), count, users, output, errors, stop).ConfigureAwait(false);
        }));
        return command;
    }

    private static async Task RunAsync(Action<int> end, TextWriter errors, Func<CancellationToken, Task<int>> run)
    {
        using var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        try
        {
            end(await run(stop.Token).ConfigureAwait(false));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            end(Refuse(errors, NotDone, "stopped; nothing is left of it"));
        }
        catch (BackupFailedException failure)
        {
            end(Refuse(errors, failure.ExitCode, failure.Message));
        }
        catch (Exception failure) when (failure is FileFailedException or LogFailedException or IOException or UnauthorizedAccessException)
        {
            end(Refuse(errors, ServerExitCode.DiskFailed, failure.Message));
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true; // the file that was begun is removed first
            stop.Cancel();
        }
    }

    /// <summary>Opens a backup for reading.</summary>
    /// <exception cref="BackupFailedException">There is no such file, or it cannot be read.</exception>
    public static async Task<Stream> OpenAsync(string file, CancellationToken stop)
    {
        if (file == Pipe) return Console.OpenStandardInput();
        try
        {
            // A FIFO opens only when it has a writer, and a signal must end that wait.
            return await Task.Run(() => UserFile.OpenRead(file, bufferBytes: 1 << 20)).WaitAsync(stop).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new BackupFailedException(ServerExitCode.FolderNotUsable, $"{file} cannot be read: {failure.Message}");
        }
    }

    /// <summary>Returns the failure for a backup that cannot be used.</summary>
    public static BackupFailedException NotUsable(string file, BackupDamagedException damage) =>
        new(ServerExitCode.DamagedData, $"{(file == Pipe ? "what came by stdin" : file)} cannot be restored: {damage.Message}");

    private static int Refuse(TextWriter errors, int code, string words)
    {
        errors.WriteLine($"gache: {words.ReplaceLineEndings(" ")}");
        return code;
    }
}
