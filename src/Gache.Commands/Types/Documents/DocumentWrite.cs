using System.IO.Hashing;
using Gache.Json;
using Gache.Json.Edits;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;

namespace Gache.Commands.Types.Documents;

/// <summary>The write of a document over HTTP, as a command that only nodes send.</summary>
/// <param name="Key">The stored key, in database 0 of any scope.</param>
/// <param name="IsMerge">True to merge the text into an existing document, which keeps its expiry.</param>
public sealed record DocumentWrite(ReadOnlyMemory<byte> Key, bool IsMerge)
{
    private static readonly CommandRow WriteRow =
        new("DOCUMENT.WRITE", CommandGroup.Json, "", 4, "") { Keys = KeyPositions.One, Access = KeyAccess.Write, Run = Write };

    private static readonly CommandRow ReadRow =
        new("DOCUMENT.STATE", CommandGroup.Json, "", 2, "") { Keys = KeyPositions.One, Access = KeyAccess.Read, Run = Read };

    /// <summary>The document or the patch. It must be canonical, because the leader does not check it again.</summary>
    public ReadOnlyMemory<byte> Text { get; init; }

    /// <summary>The condition on the key's revision; null for none.</summary>
    public Condition? Condition { get; init; }

    /// <summary>The expiry of a document that is set.</summary>
    public Expiry Expiry { get; init; }

    /// <summary>The rows.</summary>
    internal static CommandRow[] Rows => [WriteRow, ReadRow];

    /// <summary>Returns the command. Its reply is a <see cref="DocumentState"/>.</summary>
    public Invocation Encode()
    {
        var options = new ByteWriter();
        options.WriteBoolean(IsMerge);
        options.WriteByte((byte)Expiry.Kind);
        options.WriteUInt64(Expiry.Milliseconds);
        if (Condition is { } condition)
        {
            options.WriteBoolean(condition.MustExist);
            options.WriteBoolean(condition.MustNotExist);
            options.WriteBoolean(condition.AnyOf is not null);
            WriteRevisions(options, condition.AnyOf.GetValueOrDefault().Span);
            WriteRevisions(options, condition.NoneOf.GetValueOrDefault().Span);
        }

        (int database, ReadOnlyMemory<byte> name) = Databases.Split(Key);
        return new(WriteRow, RespArgs.Of("DOCUMENT.WRITE"u8.ToArray(), name, Text, options.WrittenMemory)) { Database = database };
    }

    /// <summary>Returns a command that only reads the key's <see cref="DocumentState"/>.</summary>
    public Invocation EncodeRead()
    {
        (int database, ReadOnlyMemory<byte> name) = Databases.Split(Key);
        return new(ReadRow, RespArgs.Of("DOCUMENT.STATE"u8.ToArray(), name)) { Database = database };
    }

    private static void WriteRevisions(ByteWriter writer, ReadOnlySpan<ulong> revisions)
    {
        writer.WriteUInt16((ushort)revisions.Length);
        foreach (ulong revision in revisions) writer.WriteUInt64(revision);
    }

    private static ulong[] ReadRevisions(ref ByteReader reader)
    {
        ulong[] revisions = new ulong[reader.ReadUInt16()];
        for (int i = 0; i < revisions.Length; i++) revisions[i] = reader.ReadUInt64();
        return revisions;
    }

    private static Condition ReadCondition(ref ByteReader reader)
    {
        (bool mustExist, bool mustNotExist, bool hasAnyOf) = (reader.ReadBoolean(), reader.ReadBoolean(), reader.ReadBoolean());
        ulong[] anyOf = ReadRevisions(ref reader);
        var condition = new Condition { MustExist = mustExist, MustNotExist = mustNotExist, NoneOf = ReadRevisions(ref reader) };
        return hasAnyOf ? condition with { AnyOf = anyOf } : condition;
    }

    private static void Write(CommandContext context, in RespArgs args)
    {
        var options = new ByteReader(args.Span(3));
        bool isMerge = options.ReadBoolean();
        var expiry = new Expiry((ExpiryKind)options.ReadByte(), options.ReadUInt64()) { Pauses = true };
        Condition? condition = options.Remaining > 0 ? ReadCondition(ref options) : null;
        StoredKey found = context.Keys.Find(args[1]);
        ulong revision = found.Version.Revision;

        // A pending change has no revision yet. This refusal lets the command run again when the log is applied.
        if (condition is not null && revision == KeyVersion.Pending) context.Stored.Refuse(CommandEnd.EntryFull);
        else if (condition?.Holds(found.Exists, revision) is false) Reply(context, DocumentOutcome.ConditionFailed, revision, default);
        else if (isMerge && found.Document.IsEmpty) Reply(context, DocumentOutcome.NoDocument, revision, default);
        else if (isMerge ? TryMerge(context, args, found.Document) : TrySet(context, args, expiry))
            Reply(context, DocumentOutcome.Done, revision, context.Keys.Find(args[1]));
    }

    private static bool TryMerge(CommandContext context, in RespArgs args, ReadOnlySpan<byte> document) =>
        Document.TryChange(context, args[1], document, JsonPath.Root, new MergeEdit(args.Span(2)), "json.merge"u8, out _);

    private static bool TrySet(CommandContext context, in RespArgs args, Expiry expiry)
    {
        if (!Document.MayStore(context, args.LengthOf(2))) return false;
        context.Keys.PutDocument(args[1], args.Span(2), expiry);
        context.Keys.Notify(KeyEvents.Modules, "json.set"u8, args[1]);
        if (expiry.Kind == ExpiryKind.After) context.Keys.Notify(KeyEvents.Generic, "expire"u8, args[1]);
        return true;
    }

    private static void Read(CommandContext context, in RespArgs args)
    {
        StoredKey found = context.Keys.Find(args[1]);
        Reply(context, DocumentOutcome.Done, found.Version.Revision, found);
    }

    private static void Reply(CommandContext context, DocumentOutcome outcome, ulong revision, StoredKey key)
    {
        context.Keys.Spend(key.Document.Length);
        var state = new ByteWriter();
        state.WriteByte((byte)outcome);
        state.WriteUInt64(revision);
        state.WriteUInt128(XxHash128.HashToUInt128(key.Document, unchecked((long)key.Version.Due))); // two locks may have one text
        context.Reply.Bulk(state.Written);
    }
}

/// <summary>The reply to a command of a <see cref="DocumentWrite"/>.</summary>
/// <param name="Outcome">How the command has ended.</param>
/// <param name="Revision">The key's revision before the command; 0 if it did not exist.</param>
/// <param name="Hash">The hash of the document and its expiry after the command.</param>
public readonly record struct DocumentState(DocumentOutcome Outcome, ulong Revision, UInt128 Hash)
{
    /// <summary>Reads a reply that is no error.</summary>
    public static DocumentState Read(ReadOnlySpan<byte> reply)
    {
        Replies.TakeHead(ref reply);
        var reader = new ByteReader(reply);
        return new((DocumentOutcome)reader.ReadByte(), reader.ReadUInt64(), reader.ReadUInt128());
    }
}

/// <summary>The ends of a <see cref="DocumentWrite"/>. Nodes send these numbers to each other.</summary>
public enum DocumentOutcome
{
    /// <summary>The command was executed.</summary>
    Done,

    /// <summary>The condition does not hold.</summary>
    ConditionFailed,

    /// <summary>A merge has found no key, or one of another type.</summary>
    NoDocument,
}
