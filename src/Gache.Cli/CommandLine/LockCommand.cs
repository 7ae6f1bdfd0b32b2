using System.CommandLine;
using Gache.Cli.Locking;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>The command <c>gache lock</c>.</summary>
internal static class LockCommand
{
    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal)
    {
        var name = new Argument<string>("NAME") { Description = "The name of the lock. The lock is stored as a key with this name" };
        var command = new Argument<string[]>("COMMAND") { Description = "The command to run, after --", Arity = ArgumentArity.OneOrMore };
        Option<TimeSpan?> ttl = TimeOption.Create(
            "--ttl", $"The lock's TTL. The lock is renewed three times per TTL [{LockOptions.DefaultTtl.TotalSeconds:0}s]",
            LockOptions.LeastTtl, LockOptions.MostTtl);
        Option<TimeSpan?> wait = TimeOption.Create(
            "--wait", $"How long to wait for the lock; 0 does not wait [{LockOptions.DefaultWait.TotalMinutes:0}m]",
            TimeSpan.Zero, LockOptions.MostWait);
        Option<string?> application = ApplicationOption.Create();
        var cluster = new ClusterOptions();
        cluster.At.Aliases.Add("--server");
        name.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && (text.Length == 0 || text.Split('/').Any(part => part is "." or "..")))
                result.AddError($"NAME '{text}' is not valid: it must not be empty, and no part between slashes can be '.' or '..'");
        });

        command.Validators.Add(result =>
        {
            // Text before "--" that begins with a dash was meant as an option.
            if (result.Tokens is not [{ Value: ['-', ..] typed }, ..]) return;
            string? near = OptionSpelling.Nearest(
                typed, [ttl.Name, wait.Name, application.Name, cluster.At.Name, "--server", cluster.As.Name]);
            result.AddError($"{typed.Split('=', ' ')[0]} is not an option here{(near is null ? "" : $", but {near} is")}");
        });

        var word = new Command(
            "lock",
            "Runs a command while holding a lock.\nIf the lock is lost, the command is killed.\n"
            + "The command gets a fencing token in GACHE_FENCING_TOKEN. Send this token with every write to another system, "
            + "so that the system can reject writes from an earlier holder of the lock.\n"
            + $"Exit codes: the command's own exit code; {ToolExitCode.NotHad} the lock was not free in time; "
            + $"{ToolExitCode.LockLost} the lock was lost, and the command was killed; {ToolExitCode.CannotRun} the command cannot be run; "
            + $"{ToolExitCode.NotFound} there is no such command; {ToolExitCode.Usage} the command line is not valid; "
            + $"{ToolExitCode.Unreachable} no node answers; {ToolExitCode.Failed} the cluster refused the request.")
        {
            name, command, ttl, wait, application,
        };
        cluster.AddTo(word).WithExamples(
            "gache lock nightly-report -- ./report.sh", "gache lock deploy --wait 0 --at db1:8000,db2:8000 -- make deploy");
        word.SetAction((parse, _) => cluster.Read(parse, out ClusterTarget target) is { } fault
            ? Task.FromResult(terminal.Refuse(ToolExitCode.Usage, fault))
            : new LockRun(
                new LockOptions
                {
                    Name = parse.GetValue(name)!,
                    Command = parse.GetValue(command)!,
                    Ttl = parse.GetValue(ttl) ?? LockOptions.DefaultTtl,
                    Wait = parse.GetValue(wait) ?? LockOptions.DefaultWait,
                    Servers = target.Addresses,
                    Login = target.Login,
                    Application = parse.GetValue(application),
                },
                terminal).RunAsync());
        return word;
    }
}
