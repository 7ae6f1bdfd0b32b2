namespace Gache.Commands.Scripts;

/// <summary>The commands that run a script. The client's node finds the script, and answers <c>SCRIPT</c> itself.</summary>
internal static class ScriptCommands
{
    private const int CountAt = 2;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("EVAL", "runs a [script](scripts.md) as one atomic command", ScriptArgument.Text, KeyAccess.ReadWrite),
        Row("EVALSHA", "runs a cached script, given its SHA-1", ScriptArgument.Hash, KeyAccess.ReadWrite),
        Row("EVAL_RO", "runs a read-only script", ScriptArgument.Text, KeyAccess.Read),
        Row("EVALSHA_RO", "runs a cached read-only script, given its SHA-1", ScriptArgument.Hash, KeyAccess.Read),
        Row("FCALL", "runs a [function](scripts.md#functions) as one atomic command", ScriptArgument.Function, KeyAccess.ReadWrite),
        Row("FCALL_RO", "runs a function that has the flag `no-writes`", ScriptArgument.Function, KeyAccess.Read),
    ];

    private static CommandRow Row(string name, string summary, ScriptArgument script, KeyAccess access) =>
        new(name, CommandGroup.Scripts, $"{NameOf(script)} numkeys [key…] [arg…]", -3, summary)
        {
            Keys = KeyPositions.Counted(CountAt),
            Access = access,
            Script = script,
            ReachOf = static _ => Reach.Shard,
            HasCondition = static _ => true, // locks and limiters answer with false or nil
            Run = (context, in args) => Run(context, args, mayWrite: access == KeyAccess.ReadWrite),
        };

    private static string NameOf(ScriptArgument script) =>
        script switch { ScriptArgument.Text => "script", ScriptArgument.Hash => "sha1", _ => "function" };

    private static void Run(CommandContext context, in RespArgs args, bool mayWrite)
    {
        string noNumber = context.Script!.LibraryName is null ? CommandErrors.NotANumber : "ERR Bad number of keys provided";
        if (!Numbers.TryParse(args.Span(CountAt), out long keys)) context.Fail(noNumber);
        else if (keys > args.Count - CountAt - 1) context.Fail("ERR Number of keys can't be greater than number of args");
        else if (keys < 0) context.Fail("ERR Number of keys can't be negative");
        else ScriptRun.Execute(context, args, CountAt + 1, (int)keys, mayWrite);
    }
}
