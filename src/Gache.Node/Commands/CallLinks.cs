using Gache.Commands;
using Gache.Store.Effects;
using Gache.Store.Links;

namespace Gache.Node.Commands;

/// <summary>Tells the store which slots a call uses together, so that no move parts them unasked.</summary>
internal static class CallLinks
{
    private const int MaxNamedCommands = 3;

    /// <summary>Begins to note the slots of a call that may have several.</summary>
    public static void Begin(CommandCall call, AppliedKeys keys)
    {
        LinkKind? kind = KindOf(call);
        keys.BeginLinks(kind);
        if (kind != LinkKind.Required || call.NamesOneSlot) return;

        // A script or a pop may leave a named key alone today, and need it tomorrow.
        for (int i = 0; i < call.Commands.Length; i++)
        {
            Invocation command = call.Commands[i];
            foreach (int at in command.Row.Keys.In(command.Args)) keys.Link(command.KeyAt(at).Span);
        }

        for (int i = 0; i < call.Watched.Length; i++) keys.Link(call.Watched[i].Key.Span);
    }

    /// <summary>Records the links that the call has made for the first time.</summary>
    public static void End(CommandCall call, AppliedKeys keys)
    {
        if (keys.HasNewLinks) keys.NoteLinks(NameOf(call), call.Keys().FirstOrDefault().Span);
    }

    /// <summary>Returns null for a call that loses nothing across shards. An import sends each shard its own keys.</summary>
    private static LinkKind? KindOf(CommandCall call) =>
        call.IsTransaction ? LinkKind.Required
        : call.Commands[0].Row.Name == Imports.Row.Name ? null
        : call.Commands[0].Row.Merge == ReplyMerge.Ok && call.Options.SplitsMset ? LinkKind.Atomic
        : call.CanBeSplit ? null
        : LinkKind.Required;

    private static string NameOf(CommandCall call) => !call.IsTransaction ? call.Commands[0].Row.Name
        : $"MULTI with {string.Join(' ', call.Commands.Select(static one => one.Row.Name).Distinct().Take(MaxNamedCommands))}".TrimEnd();
}
