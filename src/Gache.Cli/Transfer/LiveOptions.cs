using System.CommandLine;
using System.CommandLine.Parsing;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Transfer.Model;

namespace Gache.Cli.Transfer;

/// <summary>The options of <c>import</c> for a source that stays in use.</summary>
internal sealed class LiveOptions
{
    private readonly Option<bool> yes = new("--yes") { Description = "do not ask about --mirror or expired keys" };

    /// <summary>The option <c>--follow</c>.</summary>
    public Option<bool> Follow { get; } = new("--follow") { Description = "replicate the source continuously, until you run --finish" };

    /// <summary>The option <c>--finish</c>.</summary>
    public Option<bool> Finish { get; } = new("--finish") { Description = "wait for the last changes, then stop import --follow" };

    /// <summary>The option <c>--abort</c>.</summary>
    public Option<bool> Abort { get; } = new("--abort") { Description = "cancel import --follow, and keep the imported keys" };

    /// <summary>The option <c>--mirror</c>.</summary>
    public Option<bool> Mirror { get; } = new("--mirror")
    {
        Description = "write the keys that differ, and remove the keys that the source does not have",
    };

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        foreach (Option option in (Option[])[Follow, Finish, Abort, Mirror, yes]) command.Options.Add(option);
    }

    /// <summary>Returns why the options do not fit together, or null.</summary>
    public string? FindConflict(ParseResult parse, bool hasFile, bool hasServer)
    {
        IEnumerable<string> given =
            parse.CommandResult.Children.OfType<OptionResult>().Where(static one => !one.Implicit).Select(static one => one.Option.Name);
        if (Array.Find([Finish, Abort], parse.GetValue) is { } end)
        {
            string[] allowed = ["--app", "--db", "--to-db", "--prefix", "--at", "--as", "--json"];
            bool hasMore = hasFile || hasServer || given.Except([end.Name, "--yes", .. allowed]).Any();
            return hasMore ? $"{end.Name} takes no source, and accepts only the options {string.Join(", ", allowed)}" : null;
        }

        if (Array.Find([Follow, Mirror], parse.GetValue) is not { } chosen) return null;
        if (!hasServer) return $"{chosen.Name} needs a server: give --from redis://HOST:PORT";
        string[] excluded = chosen == Follow ? ["--allow-incomplete", "--overwrite", "--dry-run", "--verify"] : ["--allow-incomplete"];
        return given.Intersect(excluded).FirstOrDefault() is { } other ? $"{chosen.Name} and {other} cannot be combined" : null;
    }

    /// <summary>Asks a person at a terminal before keys are removed.</summary>
    /// <exception cref="TransferException">The answer is no.</exception>
    public void Confirm(ParseResult parse, Terminal terminal, string question)
    {
        if (!terminal.CanAsk || parse.GetValue(yes)) return;
        terminal.Output.Write($"{Printable.Line(question)}\ncontinue? [y/N] ");
        if (terminal.Input.ReadLine()?.Trim().ToLowerInvariant() is not ("y" or "yes")) throw new TransferException("nothing was done");
    }
}
