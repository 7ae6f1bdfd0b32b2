using System.Text;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Scripts.Functions;

/// <summary>Says what happens to the stored libraries when new ones come. The numbers are sent between nodes.</summary>
public enum LibraryPolicy
{
    /// <summary>A library of the same name is an error, with the text of <c>FUNCTION LOAD</c>.</summary>
    Load = 0,

    /// <summary>The same with the text of <c>FUNCTION RESTORE</c>.</summary>
    Append = 1,

    /// <summary>A library of the same name goes.</summary>
    Replace = 2,

    /// <summary>All stored libraries go.</summary>
    Flush = 3,

    /// <summary>A library of the same name is an error, unless it has the same text.</summary>
    Repeat = 4,
}

/// <summary>Keeps the libraries of functions of each scope under its <see cref="CodeKeys"/>, which are in one slot.</summary>
/// <remarks>
/// Only nodes send these commands. <c>index</c> has each <see cref="LibraryEntry"/>, and <c>library/NAME</c> has a text.
/// <c>function/NAME</c>, in upper case, has the hash (40 bytes) and the name of the function's library.
/// </remarks>
public static class StoredLibraries
{
    /// <summary>The most bytes of all texts (P10). One reply has them all.</summary>
    public const int MaxBytes = 8 << 20;

    /// <summary>The most bytes of all encoded entries.</summary>
    public const int MaxIndexBytes = 1 << 20;

    /// <summary>The error for a name that no function has.</summary>
    public const string NoFunction = "ERR Function not found";

    private const int MaxFunctions = 10_000;
    private const int WorkOfIndexByte = 64;
    private const int WorkOfTextByte = 6;

    /// <summary>The key of a function or of a text, without the name. It counts for an application's share.</summary>
    private const int BytesOfKey = 200;

    private static readonly CommandRow Keep = Row("FUNCTION.KEEP", -3, KeyAccess.Write, KeepLibraries);
    private static readonly CommandRow Drop = Row("FUNCTION.DROP", 3, KeyAccess.Write, DropLibrary);
    private static readonly CommandRow Find = Row("FUNCTION.FIND", 3, KeyAccess.None, FindLibrary);
    private static readonly CommandRow Read = Row("FUNCTION.READ", 2, KeyAccess.None, ReadLibraries);

    /// <summary>The error for libraries beyond the bounds.</summary>
    public static RespError TooMany { get; } = new(
        ErrorKind.ScriptTooLarge,
        $"ERR all libraries together are limited to {MaxBytes} bytes of code, {MaxFunctions} functions, "
        + $"and {MaxIndexBytes} bytes of names and descriptions. Remove a library with FUNCTION DELETE");

    /// <summary>The rows.</summary>
    internal static IEnumerable<CommandRow> All => [Keep, Drop, Find, Read];

    /// <summary>Returns the command that stores all these libraries or none. Entries and texts have the same order.</summary>
    public static Invocation Keeping(
        Scope scope, LibraryPolicy policy, IEnumerable<LibraryEntry> entries, IEnumerable<ReadOnlyMemory<byte>> texts) =>
        StoredScripts.In(scope, Keep, [new[] { (byte)policy }, LibraryEntry.Encode(entries), .. texts]);

    /// <summary>Returns the command that removes a library.</summary>
    public static Invocation Dropping(Scope scope, ReadOnlyMemory<byte> name, bool mayBeGone) =>
        StoredScripts.In(scope, Drop, Shortened(name), Flag(mayBeGone));

    /// <summary>Returns the command whose reply is an array with the hash or the text of a function's library.</summary>
    public static Invocation Finding(Scope scope, ReadOnlyMemory<byte> name, bool asText) =>
        StoredScripts.In(scope, Find, Shortened(name), Flag(asText));

    /// <summary>Returns the command whose reply is an array: the encoded entries of all libraries, and perhaps each text.</summary>
    public static Invocation Reading(Scope scope, bool withTexts) => StoredScripts.In(scope, Read, Flag(withTexts));

    /// <summary>Returns the slot of a scope's libraries.</summary>
    public static int SlotOf(Scope scope) => scope.Slot ?? Slot.Of(ReservedKeys.Functions);

    /// <summary>Returns the text of each library of a scope.</summary>
    public static IEnumerable<byte[]> TextsIn(CommandContext context, Scope scope) =>
        Parse(context, context.Stored.Find(KeyOfIndex(scope)).Value)
            .Select(library => context.Stored.Find(KeyOfText(scope, library.Name)).Value.ToArray());

    private static byte[] Flag(bool isSet) => [isSet ? (byte)1 : (byte)0];

    private static ReadOnlyMemory<byte> Shortened(ReadOnlyMemory<byte> name) => name[..Math.Min(name.Length, LibraryHead.MaxNameBytes + 1)];

    private static CommandRow Row(string name, int arity, KeyAccess access, CommandFunction run) =>
        StoredScripts.Row(name, arity, access, run) with { SlotWithoutKeys = static command => SlotOf(command.Scope) };

    private static byte[] KeyOf(Scope scope, string name) => [.. CodeKeys.LibrariesOf(scope), .. Encoding.ASCII.GetBytes(name)];

    private static byte[] KeyOfIndex(Scope scope) => KeyOf(scope, "index");

    private static byte[] KeyOfText(Scope scope, string library) => KeyOf(scope, $"library/{library}");

    private static byte[] KeyOfFunction(Scope scope, string name) => KeyOf(scope, $"function/{name.ToUpperInvariant()}");

    private static void KeepLibraries(CommandContext context, in RespArgs args)
    {
        var policy = (LibraryPolicy)args.Span(1)[0];
        Scope scope = context.Scope;
        IReadOnlyList<LibraryEntry> stored = ReadIndex(context), added = Parse(context, args.Span(2));
        HashSet<string> replaced = [];
        for (int i = 0; i < added.Count && policy is LibraryPolicy.Replace or LibraryPolicy.Repeat; i++)
        {
            string name = added[i].Name;
            if (policy == LibraryPolicy.Replace || context.Stored.Find(KeyOfText(scope, name)).Value.SequenceEqual(args.Span(3 + i)))
                replaced.Add(name);
        }

        ILookup<bool, LibraryEntry> goes = stored.ToLookup(one => policy == LibraryPolicy.Flush || replaced.Contains(one.Name));
        LibraryEntry[] all = [.. goes[false], .. added];
        if (!context.Passes(ErrorOfNames(all, policy) ?? (Fit(all) ? ErrorOfShare(context, all) : TooMany))) return;
        foreach (LibraryEntry library in goes[true]) Remove(context, library);
        for (int i = 0; i < added.Count && !context.Stored.IsRefused; i++)
        {
            ReadOnlySpan<byte> text = args.Span(3 + i);
            context.Stored.Spend((long)text.Length * WorkOfTextByte);
            context.Stored.Put(KeyOfText(scope, added[i].Name), text, Expiry.Never);
            byte[] link = [.. Script.HashOf(text), .. Encoding.ASCII.GetBytes(added[i].Name)];
            foreach (FunctionEntry one in added[i].Functions) context.Stored.Put(KeyOfFunction(scope, one.Name), link, Expiry.Never);
        }

        StoreIndex(context, all);
    }

    private static bool Fit(LibraryEntry[] libraries) =>
        libraries.Sum(static one => one.TextBytes) <= MaxBytes && libraries.Sum(static one => one.Functions.Count) <= MaxFunctions
        && libraries.Sum(static one => one.EncodedBytes) <= MaxIndexBytes;

    private static RespError? ErrorOfShare(CommandContext context, LibraryEntry[] all)
    {
        long share = CodeKeys.ShareOf(context.Stored, context.Scope);
        long bytes = all.Sum(static one => one.TextBytes + (2 * one.EncodedBytes) + ((one.Functions.Count + 1L) * BytesOfKey));
        return bytes <= share ? null : new(
            ErrorKind.ScriptTooLarge,
            $"ERR this application's libraries would take {bytes} bytes, but its quota allows them {share}. "
            + "Remove a library with FUNCTION DELETE, or ask for a higher quota (gache app set --memory)");
    }

    private static string? ErrorOfNames(LibraryEntry[] all, LibraryPolicy policy)
    {
        HashSet<string> libraries = [], functions = new(StringComparer.OrdinalIgnoreCase);
        if (Array.Find(all, one => !libraries.Add(one.Name)) is { Name: var name })
            return policy != LibraryPolicy.Append ? $"ERR Library '{name}' already exists" : $"ERR Library {name} already exists";

        FunctionEntry? second = all.SelectMany(static one => one.Functions).FirstOrDefault(one => !functions.Add(one.Name));
        return second is null ? null : $"ERR Function {second.Name} already exists";
    }

    private static void DropLibrary(CommandContext context, in RespArgs args)
    {
        string name = args.Text(1);
        ILookup<bool, LibraryEntry> goes = ReadIndex(context).ToLookup(one => one.Name == name);
        foreach (LibraryEntry library in goes[true]) Remove(context, library);
        if (goes.Contains(true) || args.Span(2) is [1]) StoreIndex(context, [.. goes[false]]);
        else context.Fail("ERR Library not found");
    }

    private static void FindLibrary(CommandContext context, in RespArgs args)
    {
        string name = args.Text(1);
        Scope scope = context.Scope;
        ReadOnlySpan<byte> link = LibraryHead.ErrorOfName(name) is null ? context.Stored.Find(KeyOfFunction(scope, name)).Value : default;
        if (!context.Passes(link.Length - Script.HashBytes is > 0 and <= LibraryHead.MaxNameBytes ? null : NoFunction)) return;
        context.Reply.Array(1);
        if (args.Span(2) is [0]) context.Reply.Bulk(link[..Script.HashBytes]);
        else context.Reply.Bulk(context.Stored.Find(KeyOfText(scope, Encoding.ASCII.GetString(link[Script.HashBytes..]))).Value);
    }

    private static void ReadLibraries(CommandContext context, in RespArgs args)
    {
        ReadOnlySpan<byte> index = context.Stored.Find(KeyOfIndex(context.Scope)).Value;
        IReadOnlyList<LibraryEntry> withText = args.Span(1) is [0] ? [] : Parse(context, index);
        context.Reply.Array(1 + withText.Count);
        context.Reply.Bulk(index);
        foreach (LibraryEntry library in withText) context.Reply.Bulk(context.Stored.Find(KeyOfText(context.Scope, library.Name)).Value);
    }

    private static IReadOnlyList<LibraryEntry> ReadIndex(CommandContext context) =>
        Parse(context, context.Stored.Find(KeyOfIndex(context.Scope)).Value);

    private static IReadOnlyList<LibraryEntry> Parse(CommandContext context, ReadOnlySpan<byte> entries)
    {
        context.Stored.Spend((long)entries.Length * WorkOfIndexByte);
        return context.Stored.IsRefused ? [] : LibraryEntry.ReadAll(entries);
    }

    private static void Remove(CommandContext context, LibraryEntry library)
    {
        context.Stored.Remove(KeyOfText(context.Scope, library.Name));
        foreach (FunctionEntry function in library.Functions) context.Stored.Remove(KeyOfFunction(context.Scope, function.Name));
    }

    private static void StoreIndex(CommandContext context, LibraryEntry[] all)
    {
        if (all.Length == 0) context.Stored.Remove(KeyOfIndex(context.Scope));
        else context.Stored.Put(KeyOfIndex(context.Scope), LibraryEntry.Encode(all).Span, Expiry.Never);
        context.Reply.Ok();
    }
}
