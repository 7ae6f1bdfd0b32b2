using System.Diagnostics.CodeAnalysis;
using Gache.Store.Effects;

namespace Gache.Commands.Types.Streams;

/// <summary><c>XGROUP</c>, which adds and removes groups and consumers.</summary>
internal static class GroupCommand
{
    private const string NeedsKey = "ERR The XGROUP subcommand requires the key to exist. "
        + "Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.";

    /// <summary>The row of the table.</summary>
    public static CommandRow Row => SubcommandTable.RowOf(
        "XGROUP", "creates and removes consumer groups and consumers, or sets a group's last id", KeyAccess.Write,
        new("CREATE", "key group id [MKSTREAM] [ENTRIESREAD count]", -5, Create),
        new("SETID", "key group id [ENTRIESREAD count]", -5, SetId),
        new("DESTROY", "key group", 4, Destroy),
        new("CREATECONSUMER", "key group consumer", 5, CreateConsumer),
        new("DELCONSUMER", "key group consumer", 5, DeleteConsumer));

    private static void Create(CommandContext context, in RespArgs args)
    {
        if (!context.Passes(ReadOptions(args, mayCreate: true, out long entriesRead, out bool createsKey))) return;
        if (!StoredStream.TryOpen(context, args[2], out StoredStream stream)) return;
        UInt128 id = stream.State.LastId;
        string? error = !stream.Exists && !createsKey ? NeedsKey
            : args.Count > 8 ? StreamErrors.WrongOptions(args)
            : !args.Is(4, "$"u8) && !StreamIds.TryParse(args.Span(4), out id) ? StreamIds.Invalid
            : ConsumerGroup.Find(stream, args.Span(3)) is not null ? "BUSYGROUP Consumer Group name already exists"
            : null;

        if (!context.Passes(error)) return;
        ConsumerGroup.Create(stream, args.Span(3), id, Math.Min(entriesRead, stream.State.Added));
        stream.Notify("xgroup-create"u8);
        context.Reply.Ok();
    }

    private static void SetId(CommandContext context, in RespArgs args)
    {
        if (!context.Passes(ReadOptions(args, mayCreate: false, out long entriesRead, out _))) return;
        if (!TryFind(context, args, out ConsumerGroup? group)) return;
        UInt128 id = group.Stream.State.LastId;
        string? error = args.Count > 7 ? StreamErrors.WrongOptions(args)
            : !args.Is(4, "$"u8) && !StreamIds.TryParseOrEdge(args.Span(4), out id) ? StreamIds.Invalid
            : null;

        if (!context.Passes(error)) return;
        group.MoveTo(id, Math.Min(entriesRead, group.Stream.State.Added));
        group.Stream.Notify("xgroup-setid"u8);
        context.Reply.Ok();
    }

    private static void Destroy(CommandContext context, in RespArgs args)
    {
        if (!TryOpen(context, args, out StoredStream stream)) return;
        var group = ConsumerGroup.Find(stream, args.Span(3));
        group?.Destroy();
        if (group is not null) stream.Notify("xgroup-destroy"u8);
        context.Reply.Number(group is null ? 0 : 1);
    }

    private static void CreateConsumer(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args, out ConsumerGroup? group)) return;
        using MoveScope move = context.Stored.BeginMove();
        context.Reply.Number(group.FindConsumer(args.Span(4)) is null ? 1 : 0);
        group.Join(args.Span(4));
    }

    private static void DeleteConsumer(CommandContext context, in RespArgs args)
    {
        if (TryFind(context, args, out ConsumerGroup? group)) context.Reply.Number(group.RemoveConsumer(args.Span(4)));
    }

    private static bool TryOpen(CommandContext context, in RespArgs args, out StoredStream stream) =>
        StoredStream.TryOpen(context, args[2], out stream) && (stream.Exists || context.Fail(NeedsKey));

    private static bool TryFind(CommandContext context, in RespArgs args, [NotNullWhen(true)] out ConsumerGroup? group)
    {
        group = null;
        return TryOpen(context, args, out StoredStream stream)
            && ((group = ConsumerGroup.Find(stream, args.Span(3))) is not null || context.Fail(StreamErrors.NoGroup(args)));
    }

    private static string? ReadOptions(in RespArgs args, bool mayCreate, out long entriesRead, out bool createsKey)
    {
        (entriesRead, createsKey) = (ConsumerGroup.Unknown, false);
        for (int i = 5; i < args.Count; i++)
        {
            if (mayCreate && args.Is(i, "MKSTREAM"u8)) createsKey = true;
            else if (!args.Is(i, "ENTRIESREAD"u8) || ++i == args.Count) return StreamErrors.WrongOptions(args);
            else if (!Numbers.TryParse(args.Span(i), out entriesRead)) return CommandErrors.NotANumber;
            else if (entriesRead < ConsumerGroup.Unknown) return "ERR value for ENTRIESREAD must be positive or -1";
        }

        return null;
    }
}
