using Gache.Store.Effects;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.KeyCommands;

namespace Gache.Commands.Types;

/// <summary>Commands that tell how a key is stored. Their arity refuses the forms of Redis that name no key.</summary>
internal static class ObjectCommands
{
    private const string ObjectSyntax = "ENCODING \\| REFCOUNT key";
    private const string MemorySyntax = "USAGE key [SAMPLES count]";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("OBJECT", ObjectSyntax, 3, "returns Redis's name for the value's encoding; REFCOUNT always returns 1", Read, Describe) with
        {
            Keys = AfterSubcommand,
        },
        Row("MEMORY", MemorySyntax, -3,
            "returns the memory that a key and its items use, in bytes", Read, Measure) with { Keys = AfterSubcommand },
    ];

    private static KeyPositions AfterSubcommand => new(2, 2, 1);

    /// <summary>Returns the refusal of another subcommand of MEMORY than USAGE.</summary>
    public static RespError UnknownOfMemory(in RespArgs args) => Unknown(args, "MEMORY", MemorySyntax);

    private static RespError Unknown(in RespArgs args, string name, string syntax) => new(
        ErrorKind.Unsupported,
        $"ERR unknown subcommand '{args.Text(1)}': {name} supports {syntax.Replace("\\|", "|", StringComparison.Ordinal)}");

    private static void Describe(CommandContext context, in RespArgs args)
    {
        bool isOfAccess = args.Is(1, "IDLETIME"u8) || args.Is(1, "FREQ"u8);
        bool isKnown = isOfAccess || args.Is(1, "ENCODING"u8) || args.Is(1, "REFCOUNT"u8);
        StoredKey key = context.Keys.Find(args[2]);
        if (!isKnown) context.Reply.Error(Unknown(args, "OBJECT", ObjectSyntax));
        else if (!key.Exists) context.Reply.Null();
        else if (isOfAccess) context.Reply.Error(new(ErrorKind.Unsupported, "ERR access time and frequency are not tracked per key"));
        else if (args.Is(1, "REFCOUNT"u8)) context.Reply.Number(1);
        else context.Reply.Bulk(DataType.Of(context.KindOf(key)).EncodingOf(key.Head));
    }

    private static void Measure(CommandContext context, in RespArgs args)
    {
        RespError? error = args.Is(1, "USAGE"u8) ? null : UnknownOfMemory(args);
        for (int i = 3; i < args.Count && error is null; i += 2) // the count of samples is only checked
        {
            error = !args.Is(i, "SAMPLES"u8) || i + 1 == args.Count ? CommandErrors.Syntax
                : !Numbers.TryParse(args.Span(i + 1), out long samples) ? CommandErrors.NotANumber
                : samples < 0 ? CommandErrors.Syntax
                : null;
        }

        long? bytes = context.Keys.MemoryOf(args[2]);
        if (error is not null) context.Reply.Error(error);
        else if (bytes is not null) context.Reply.Number(bytes.Value);
        else context.Reply.Null();
    }
}
