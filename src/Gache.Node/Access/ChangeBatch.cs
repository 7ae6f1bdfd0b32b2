using Gache.Node.Problems;
using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>A change of the users that waits in its node's line.</summary>
/// <param name="Make">Makes the next document from the present one, or returns why this is not possible.</param>
/// <param name="Signs">True if it signs users that were made without the key.</param>
/// <param name="Caller">The user that asks for it; null if that is not known.</param>
/// <param name="ArrivedAt">The timestamp of its arrival.</param>
internal sealed record PendingChange(
    Func<AccessDocument, (AccessDocument? Next, Declined? Why)> Make, bool Signs, string? Caller, long ArrivedAt)
{
    /// <summary>The revision of the change, or why it was not stored.</summary>
    public TaskCompletionSource<(ulong Revision, Declined? Why)> Outcome { get; } = new();
}

/// <summary>The first changes of a line, made one after the other, for one write of the document.</summary>
internal sealed class ChangeBatch
{
    private readonly List<PendingChange> accepted = [];
    private readonly List<(PendingChange Change, Declined? Why)> unchanged = [];

    /// <summary>Makes the changes. One that changes nothing in the stored document gets its answer at once.</summary>
    /// <param name="stored">The stored document.</param>
    /// <param name="line">The waiting changes, in their order.</param>
    /// <param name="keepsDefault">True if the user <c>default</c> must not be removed.</param>
    /// <param name="isBelowLevel11">True if a shard may still go back to 0.8.0.</param>
    public ChangeBatch(AccessDocument stored, IEnumerable<PendingChange> line, bool keepsDefault, bool isBelowLevel11)
    {
        Document = stored;
        foreach (PendingChange change in line.TakeWhile(one => !MayHaveLostRight(one, stored)))
        {
            (AccessDocument? next, Declined? why) = change.Make(Document);
            if (next is not null && FaultOf(next, keepsDefault, isBelowLevel11) is { } fault)
                (next, why) = (null, new(ProblemTable.BodyMalformed, fault));

            if (next is not null) accepted.Add(change);
            else if (accepted.Count > 0) unchanged.Add((change, why));
            else change.Outcome.SetResult((0, why));
            Document = next ?? Document;
        }
    }

    /// <summary>The document with all accepted changes.</summary>
    public AccessDocument Document { get; }

    /// <summary>The number of accepted changes.</summary>
    public int Count => accepted.Count;

    /// <summary>True if an accepted change signs the users.</summary>
    public bool Signs => accepted.Exists(static change => change.Signs);

    /// <summary>Answers all changes, because the document is stored.</summary>
    public void Confirm(ulong revision)
    {
        foreach (PendingChange change in accepted) change.Outcome.SetResult((revision, null));
        foreach ((PendingChange change, Declined? why) in unchanged) change.Outcome.SetResult((0, why));
    }

    /// <summary>Answers the accepted changes. The others stay in the line, because their answers rest on these changes.</summary>
    public void Refuse(Declined why)
    {
        foreach (PendingChange change in accepted) change.Outcome.SetResult((0, why));
    }

    /// <summary>A permit ends only when the new document is in force. So a caller whose user has changed waits for that (P13).</summary>
    private bool MayHaveLostRight(PendingChange change, AccessDocument stored)
    {
        return !ReferenceEquals(Document.PasswordRules, stored.PasswordRules)
            || HasChanged(Passwords.DefaultUser)
            || HasChanged(AccessDocument.Anyone)
            || (change.Caller is { } caller && HasChanged(caller));

        bool HasChanged(string name) => !ReferenceEquals(Document.Users.GetValueOrDefault(name), stored.Users.GetValueOrDefault(name));
    }

    private string? FaultOf(AccessDocument next, bool keepsDefault, bool isBelowLevel11)
    {
        if (isBelowLevel11 && next.NeedsLevel11 && !Document.NeedsLevel11)
        {
            return "the users of an application, its suspension and its forbidden commands need a newer feature level. "
                + "Upgrade all nodes, and then run gache cluster upgrade";
        }

        bool removesDefault = Document.Users.ContainsKey(Passwords.DefaultUser) && !next.Users.ContainsKey(Passwords.DefaultUser);
        return next.ConflictSince(Document) ?? (keepsDefault && removesDefault ? DefaultUser.NotRemovable : null);
    }
}
