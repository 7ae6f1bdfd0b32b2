using System.Text;
using Gache.Server.Options;

namespace Gache.Server.Tests;

/// <summary>Writes the table of options, which docs/options.md has between two markers. A test compares the two.</summary>
internal static class OptionsMarkdown
{
    public const string Begin = "<!-- options -->";
    public const string End = "<!-- /options -->";

    /// <summary>Writes the table with its markers.</summary>
    public static string Write()
    {
        var text = new StringBuilder();
        text.Append(Begin).Append("\n| option | default | what |\n|---|---|---|\n");
        foreach (OptionRow row in OptionTable.Rows.Where(row => row.IsShown))
        {
            string flag = (row.Alias is { } alias ? $"`{alias}`, " : "")
                + $"`{row.Flag}{(row.Placeholder is { } value ? " " + value : "")}`";
            text.Append("| ").Append(flag).Append(" | ").Append(row.Default)
                .Append(" | ").Append(row.Words).Append(" |\n");
        }

        return text.Append(End).ToString();
    }
}
