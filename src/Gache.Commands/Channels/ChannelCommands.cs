using Gache.Store.Slots;

namespace Gache.Commands.Channels;

/// <summary>The commands on channels that run at a leader. The client's node answers those that subscribe.</summary>
internal static class ChannelCommands
{
    private const int WorkOfChannel = 256;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Publishing("PUBLISH", "sends a message to a channel, and returns the number of subscribers on all nodes", TopicKind.Channel),
        Publishing("SPUBLISH", "sends a message to a shard channel, and returns the number of subscribers on all nodes", TopicKind.Shard),
        new("PUBSUB", CommandGroup.Channels,
            "CHANNELS [pattern] \\| NUMSUB [channel…] \\| NUMPAT \\| SHARDCHANNELS [pattern] \\| SHARDNUMSUB [channel…]", -2,
            "lists channels and counts subscribers across all nodes")
        {
            ReachOf = static _ => Reach.FirstSlot, Run = Describe,
        },
    ];

    private static CommandRow Publishing(string name, string summary, TopicKind kind) =>
        new(name, CommandGroup.Channels, "channel message", 3, summary)
        {
            Access = KeyAccess.Write,
            Traits = CommandTraits.Fast,
            ReachOf = static _ => Reach.FirstSlot,
            SlotWithoutKeys = static command => command.Scope.Slot ?? Slot.Of(command.Args.Span(1)),
            Run = (context, in args) => Publish(context, args, kind),
        };

    private static void Publish(CommandContext context, in RespArgs args, TopicKind kind)
    {
        if (!context.AllowsChannel(KeyAccess.Write, args.Span(1)))
            context.Refuse(CommandErrors.NoRight("channel", KeyAccess.Write, args.Span(1)));
        else if (Topics.ErrorOfName(args.Span(1), context.Scope) is { } tooLong) context.Fail(tooLong);
        else if (context.Fits(args.Span(2).Length))
        {
            byte[] topic = Topics.Of(kind, args.Span(1), context.Scope);
            context.Stored.Publish(topic, args.Span(2));
            context.Reply.Number(context.Subscribers.ReceiversOf(topic, context.Stored));
        }
    }

    private static void Describe(CommandContext context, in RespArgs args)
    {
        if (args.Is(1, "CHANNELS"u8) && args.Count <= 3) List(context, args, TopicKind.Channel);
        else if (args.Is(1, "SHARDCHANNELS"u8) && args.Count <= 3) List(context, args, TopicKind.Shard);
        else if (args.Is(1, "NUMSUB"u8)) Count(context, args, TopicKind.Channel);
        else if (args.Is(1, "SHARDNUMSUB"u8)) Count(context, args, TopicKind.Shard);
        else if (args.Is(1, "NUMPAT"u8) && args.Count == 2) context.Reply.Number(context.Subscribers.PatternsOf(context.Scope));
        else context.Fail(Unknown(args.Text(1)));

        static RespError Unknown(string name) => new(
            ErrorKind.Unsupported,
            $"ERR unknown subcommand '{name}': PUBSUB supports CHANNELS, NUMSUB, NUMPAT, SHARDCHANNELS and SHARDNUMSUB");
    }

    private static void List(CommandContext context, in RespArgs args, TopicKind kind)
    {
        List<byte[]> found = [];
        foreach (byte[] topic in context.Subscribers.List(kind, context.Scope, context.Stored))
        {
            if (context.Keys.IsRefused) return;
            bool isWanted = args.Count == 2 || Glob.IsMatch(args.Span(2), Topics.NameOf(topic), context.Stored);
            if (isWanted && MaySee(context, Topics.NameOf(topic))) found.Add(topic);
        }

        context.Reply.Array(found.Count);
        foreach (byte[] topic in found) context.Reply.Bulk(Topics.NameOf(topic));
    }

    private static void Count(CommandContext context, in RespArgs args, TopicKind kind)
    {
        context.Reply.Array(2 * (args.Count - 2));
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
        {
            if (!MaySee(context, args.Span(i))) context.Refuse(CommandErrors.NoRight("channel", KeyAccess.Read, args.Span(i)));
            context.Reply.Bulk(args.Span(i));
            context.Reply.Number(context.Subscribers.Of(Topics.Of(kind, args.Span(i), context.Scope)));
        }
    }

    /// <summary>Returns true if the caller may know the subscribers of a channel. A publisher learns their number anyway.</summary>
    private static bool MaySee(CommandContext context, ReadOnlySpan<byte> channel)
    {
        context.Keys.Spend(WorkOfChannel + channel.Length);
        return context.AllowsChannel(KeyAccess.Read, channel) || context.AllowsChannel(KeyAccess.Write, channel);
    }
}
