using System.CommandLine;
using System.Text;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Server.Options;

namespace Gache.Cli.Operate.Commands;

/// <summary>The command <c>gache ready</c>: a health check for containers that have no other program.</summary>
internal static class ReadyCommand
{
    /// <summary>Creates the command with its options.</summary>
    public static Command Create(Terminal terminal)
    {
        var options = new ClusterOptions(LocalNode.Address(Environment.GetEnvironmentVariables()).ToString());
        Command command = options.AddTo(new Command("ready", "Checks that a node is ready to serve keys.\n"
            + "Exits with 0 if the node is ready, and otherwise with 1. No login is needed."));
        command.SetAction(async (parse, cancel) =>
        {
            if (options.Read(parse, out ClusterTarget target) is { } wrong) return terminal.Refuse(ToolExitCode.Usage, wrong);
            using ClusterClient client = await ClusterClient.OpenAsync(target).ConfigureAwait(false);
            Reply reply = await client.GetAsync("/readyz", cancel).ConfigureAwait(false);
            string text = reply.Status == 0 ? reply.Words : Encoding.UTF8.GetString(reply.Body).Trim().ReplaceLineEndings("; ");
            if (!reply.IsSuccess) return terminal.Refuse(ToolExitCode.Failed, text); // Docker knows only 0 and 1
            terminal.Output.WriteLine(Printable.Line(text));
            return ToolExitCode.Done;
        });
        return command.WithExamples("gache ready", "gache ready --at 127.0.0.1:6379");
    }
}
