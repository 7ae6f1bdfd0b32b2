using System.CommandLine;
using System.Text;
using Gache.Cli.CommandLine;
using Gache.Server.Hosting;

namespace Gache.Cli.Help;

/// <summary>Writes gache(1) in roff, with the same text as the help.</summary>
internal static class ManPage
{
    /// <summary>Returns the page for the commands below <paramref name="root"/>.</summary>
    public static string Write(Command root)
    {
        var page = new StringBuilder($".TH GACHE 1 \"\" \"gache {ServerProcess.Version}\" \"User Commands\"\n.ad l\n.nh\n");
        page.Append(".SH NAME\ngache \\- a highly available key\\-value database that speaks Redis and HTTP\n");
        page.Append(".SH SYNOPSIS\n.B gache\n[OPTIONS]\n.br\n.B gache\nCOMMAND [OPTIONS]\n");
        page.Append(".SH DESCRIPTION\n").Append(Line("Without a command, gache starts a node. " + HelpText.Variables));
        AppendRows(page, HelpText.ListOfCommands(root));
        AppendExamples(page, HelpText.OverviewExamples);
        page.Append(".SH OPTIONS\n");
        foreach (HelpSection section in HelpText.NodeOptions) AppendRows(page.Append(".SS ").Append(Line(section.Heading)), section);
        page.Append(".SH COMMANDS\n");
        foreach (Command command in HelpText.CommandsOf(root)) AppendCommand(page, command);
        return page.Append(".SH SEE ALSO\n").Append(Line("The packages install the manual at share/doc/gache/README.md.")).ToString();
    }

    private static void AppendCommand(StringBuilder page, Command command)
    {
        page.Append(".SS ").Append(Line(HelpText.Usage(command)));
        foreach (string line in command.Description!.Split('\n')) page.Append(Line(line));
        if (command.Subcommands.Count > 0)
        {
            foreach (Command inner in HelpText.CommandsOf(command)) AppendCommand(page, inner);
            return;
        }

        foreach (HelpSection section in HelpText.SectionsOf(command)) AppendRows(page, section);
        AppendExamples(page, command.Examples());
    }

    private static void AppendRows(StringBuilder page, HelpSection section)
    {
        foreach ((string name, string description) in section.Rows)
            page.Append(".TP\n.B ").Append(Line(name)).Append(Line(description.ReplaceLineEndings(" ")));
    }

    private static void AppendExamples(StringBuilder page, IReadOnlyList<string> examples)
    {
        if (examples.Count > 0) page.Append(".PP\nExamples:\n.RS\n").AppendJoin(".br\n", examples.Select(Line)).Append(".RE\n");
    }

    /// <summary>Returns text as one line of roff. Its first character has no width, so the line cannot be taken for a request.</summary>
    private static string Line(string text) => new StringBuilder(text)
        .Replace("\\", "\\e").Replace("-", "\\-").Replace("'", "\\(aq").Replace("\"", "\\(dq").Insert(0, "\\&").Append('\n').ToString();
}
