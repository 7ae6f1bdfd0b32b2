using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Scripts;

/// <summary>Keeps the texts of <c>SCRIPT LOAD</c> under the <see cref="CodeKeys"/> of its scope, so that every node finds them.</summary>
/// <remarks>
/// Only nodes send these commands. Each text has a key that ends with its hash, and a place in the <see cref="ScriptList"/>.
/// The first load moves the <see cref="OldScriptEntries"/> of an upgraded shard into that list.
/// </remarks>
public static class StoredScripts
{
    /// <summary>The most scripts of a scope. Beyond that, or beyond <see cref="MaxBytes"/>, the oldest go (P10).</summary>
    public const int MaxCount = 4_096;

    /// <summary>The most bytes of all its texts.</summary>
    public const int MaxBytes = 64 << 20;

    /// <summary>The keys of a script and its link. They count for an application's share.</summary>
    private const int BytesBesideText = 400;

    private static readonly CommandRow Keep = Row("SCRIPT.KEEP", 3, KeyAccess.Write, KeepText);
    private static readonly CommandRow Read = Row("SCRIPT.READ", 2, KeyAccess.None, ReadText);
    private static readonly CommandRow Has = Row("SCRIPT.HAS", -2, KeyAccess.None, HasTexts);
    private static readonly CommandRow Clear = Row("SCRIPT.CLEAR", 1, KeyAccess.Write, ClearTexts);

    /// <summary>The rows.</summary>
    internal static IEnumerable<CommandRow> All => [Keep, Read, Has, Clear];

    private static ReadOnlySpan<byte> FlushMark => "flushed"u8;

    /// <summary>Returns the command that stores a script.</summary>
    public static Invocation Keeping(Scope scope, Script script) => In(scope, Keep, script.Hash, script.Text);

    /// <summary>Returns the command whose reply is the text with this hash, or null. The caller must check the text's hash.</summary>
    public static Invocation Reading(Scope scope, byte[] hash) => In(scope, Read, hash);

    /// <summary>Returns the command whose reply has 1 or 0 for each hash.</summary>
    public static Invocation Asking(Scope scope, IEnumerable<byte[]> hashes) =>
        In(scope, Has, [.. hashes.Select(static hash => (ReadOnlyMemory<byte>)hash)]);

    /// <summary>Returns the command that removes all scripts of a scope.</summary>
    public static Invocation Clearing(Scope scope) => In(scope, Clear);

    /// <summary>Returns a command of a scope with these arguments after its name.</summary>
    internal static Invocation In(Scope scope, CommandRow row, params ReadOnlySpan<ReadOnlyMemory<byte>> args) =>
        Of(row, args) with { Database = scope.DatabaseOf(0) };

    /// <summary>Returns a command with these arguments after its name.</summary>
    internal static Invocation Of(CommandRow row, params ReadOnlySpan<ReadOnlyMemory<byte>> args) =>
        new(row, RespArgs.Of([System.Text.Encoding.ASCII.GetBytes(row.Name), .. args]));

    /// <summary>Returns the row of a command on reserved keys.</summary>
    internal static CommandRow Row(string name, int arity, KeyAccess access, CommandFunction run) =>
        new(name, CommandGroup.Scripts, "", arity, "")
        {
            Access = access, ReachOf = static _ => Reach.FirstSlot, Run = run,
            SlotWithoutKeys = static command => command.Scope.Slot ?? Slot.Of(ReservedKeys.Scripts),
        };

    /// <summary>Returns the key of a script's text.</summary>
    internal static byte[] KeyOf(Scope scope, ReadOnlySpan<byte> hash) =>
        [.. CodeKeys.ScriptsOf(scope), .. hash[..Math.Min(hash.Length, Script.HashBytes)]];

    /// <summary>Returns the scope whose scripts a command uses.</summary>
    private static Scope OwnerOf(CommandContext context) => context.Stored.HasOwnCode ? context.Scope : Scope.Ordinary;

    private static void KeepText(CommandContext context, in RespArgs args)
    {
        context.Reply.Ok();
        (Keyspace keys, Scope owner) = (context.Stored, OwnerOf(context));
        byte[] key = KeyOf(owner, args.Span(1));
        if (args.Span(1).Length != Script.HashBytes) return;
        bool isStored = keys.Find(key).Value.SequenceEqual(args.Span(2));
        var list = new ScriptList(keys, owner);
        foreach ((byte[] hash, uint length) in owner.IsApplication ? [] : OldScriptEntries.TakeAll(keys)) list.Renew(hash, length);
        list.Renew(args.Span(1), args.Span(2).Length + (owner.IsApplication ? BytesBesideText : 0), keys.HasOwnCode && !isStored);
        list.Save();
        if (!isStored) keys.Put(key, args.Span(2), Expiry.Never);
    }

    private static void ReadText(CommandContext context, in RespArgs args)
    {
        if (Find(context, args.Span(1)) is { Exists: true } found) context.Reply.Bulk(found.Value);
        else context.Reply.Null();
    }

    private static void HasTexts(CommandContext context, in RespArgs args)
    {
        context.Reply.Array(args.Count - 1);
        for (int i = 1; i < args.Count; i++) context.Reply.Number(Find(context, args.Span(i)).Exists ? 1 : 0);
    }

    /// <summary>Finds a script's text. Until its first flush, an application also finds those of the time when all shared them.</summary>
    private static StoredKey Find(CommandContext context, scoped ReadOnlySpan<byte> hash)
    {
        (Keyspace keys, Scope owner) = (context.Stored, OwnerOf(context));
        if (hash.Length != Script.HashBytes) return default;
        StoredKey own = keys.Find(KeyOf(owner, hash));
        if (own.Exists || !MayHaveShared(owner) || keys.Find(KeyOf(owner, FlushMark)).Exists) return own;
        return new ScriptList(keys, Scope.Ordinary).IsPrivate(hash) ? default : keys.Find(KeyOf(Scope.Ordinary, hash));
    }

    /// <summary>An application in one slot is never older than <see cref="Store.Commands.FeatureGates.OwnCode"/>.</summary>
    private static bool MayHaveShared(Scope scope) => scope is { IsApplication: true, Slot: null };

    private static void ClearTexts(CommandContext context, in RespArgs args)
    {
        (Keyspace keys, Scope scope) = (context.Stored, context.Scope);
        foreach ((byte[] hash, _) in scope.IsApplication ? [] : OldScriptEntries.TakeAll(keys)) keys.Remove(KeyOf(scope, hash));
        new ScriptList(keys, scope).Clear();
        if (MayHaveShared(scope)) keys.Put(KeyOf(scope, FlushMark), [], Expiry.Never);
        context.Reply.Ok();
    }
}
