using System.CommandLine;
using Gache.Cli.Terminals;

namespace Gache.Cli.Operate.Words;

/// <summary>Lists <c>./gache cluster recover</c> in the help. The server runs that subcommand: see <see cref="OtherProgram"/>.</summary>
internal static class RecoverHelp
{
    public static Command Create(Terminal terminal)
    {
        var word = new Command(
            "recover",
            "Takes over a shard that lost its majority for good. Works offline, on the data folder of a stopped node. Says what is lost, and asks for a typed confirmation. See gache cluster recover --help")
        {
            TreatUnmatchedTokensAsErrors = false,
        };
        word.SetAction(_ => terminal.Refuse(ToolExitCode.Usage, "recover works on a data folder, so the server's program runs it: type gache cluster recover"));
        return word;
    }
}
