using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Scripts;

/// <summary>Keeps the texts of <c>SCRIPT LOAD</c> under reserved keys, so that every node finds them.</summary>
/// <remarks>
/// Only nodes send these commands. Each text has a key that ends with its hash, and a place in the <see cref="ScriptList"/>.
/// The first load moves the <see cref="OldScriptEntries"/> of an upgraded shard into that list.
/// </remarks>
public static class StoredScripts
{
    /// <summary>The most scripts. Beyond that, or beyond <see cref="MaxBytes"/>, the oldest go (P10).</summary>
    public const int MaxCount = 4_096;

    /// <summary>The most bytes of all texts.</summary>
    public const int MaxBytes = 64 << 20;

    private static readonly CommandRow Keep = Row("SCRIPT.KEEP", 3, KeyAccess.Write, KeepText);
    private static readonly CommandRow Read = Row("SCRIPT.READ", 2, KeyAccess.None, ReadText);
    private static readonly CommandRow Has = Row("SCRIPT.HAS", -2, KeyAccess.None, HasTexts);
    private static readonly CommandRow Clear = Row("SCRIPT.CLEAR", 1, KeyAccess.Write, ClearTexts);

    /// <summary>The rows.</summary>
    internal static IEnumerable<CommandRow> All => [Keep, Read, Has, Clear];

    /// <summary>Returns the command that stores a script for an application, or with 0 for a user.</summary>
    public static Invocation Keeping(Script script, int application = 0) =>
        Of(Keep, script.Hash, script.Text) with { Database = Databases.Of(application, 0) };

    /// <summary>Returns the command whose reply is the text with this hash, or null. The caller must check the text's hash.</summary>
    public static Invocation Reading(byte[] hash) => Of(Read, hash);

    /// <summary>Returns the command whose reply has 1 or 0 for each hash.</summary>
    public static Invocation Asking(IEnumerable<byte[]> hashes) => Of(Has, [.. hashes.Select(static hash => (ReadOnlyMemory<byte>)hash)]);

    /// <summary>Returns the command that removes all scripts.</summary>
    public static Invocation Clearing() => Of(Clear);

    /// <summary>Returns a command with these arguments after its name.</summary>
    internal static Invocation Of(CommandRow row, params ReadOnlySpan<ReadOnlyMemory<byte>> args) =>
        new(row, RespArgs.Of([System.Text.Encoding.ASCII.GetBytes(row.Name), .. args]));

    /// <summary>Returns the row of a command on reserved keys.</summary>
    internal static CommandRow Row(string name, int arity, KeyAccess access, CommandFunction run) =>
        new(name, CommandGroup.Scripts, "", arity, "")
        {
            Access = access, ReachOf = static _ => Reach.FirstSlot, SlotWithoutKeys = static _ => Slot.Of(KeyOf([])), Run = run,
        };

    /// <summary>Returns the key of a script's text.</summary>
    internal static byte[] KeyOf(ReadOnlySpan<byte> hash) => [.. ReservedKeys.Scripts, .. hash[..Math.Min(hash.Length, Script.HashBytes)]];

    private static void KeepText(CommandContext context, in RespArgs args)
    {
        context.Reply.Ok();
        byte[] key = KeyOf(args.Span(1));
        if (args.Span(1).Length != Script.HashBytes) return;
        bool isStored = context.Stored.Find(key).Value.SequenceEqual(args.Span(2));
        int application = Databases.ApplicationOf(context.Keys.Database);
        long quotaBytes = isStored ? 0 : context.Stored.QuotaOf(application);
        if (quotaBytes > 0 && !OwnScripts.Fits(args.Span(2).Length, quotaBytes)) return;
        List<(byte[] Hash, uint Length)> older = OldScriptEntries.TakeAll(context.Stored);
        var list = new ScriptList(context.Stored);
        foreach ((byte[] hash, uint length) in older) list.Renew(hash, length);
        if (quotaBytes > 0) OwnScripts.Add(context.Stored, application, quotaBytes, args.Span(1), args.Span(2).Length).ForEach(list.Remove);
        list.Renew(args.Span(1), (uint)args.Span(2).Length);
        list.Save();
        if (!isStored) context.Stored.Put(key, args.Span(2), Expiry.Never);
    }

    private static void ReadText(CommandContext context, in RespArgs args)
    {
        if (context.Stored.Find(KeyOf(args.Span(1))) is { Exists: true } found) context.Reply.Bulk(found.Value);
        else context.Reply.Null();
    }

    private static void HasTexts(CommandContext context, in RespArgs args)
    {
        context.Reply.Array(args.Count - 1);
        for (int i = 1; i < args.Count; i++)
            context.Reply.Number(args.Span(i).Length == Script.HashBytes && context.Stored.Find(KeyOf(args.Span(i))).Exists ? 1 : 0);
    }

    private static void ClearTexts(CommandContext context, in RespArgs args)
    {
        foreach ((byte[] hash, _) in OldScriptEntries.TakeAll(context.Stored)) context.Stored.Remove(KeyOf(hash));
        new ScriptList(context.Stored).Clear();
        context.Reply.Ok();
    }
}
