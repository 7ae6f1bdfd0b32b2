namespace Gache.Json.Edits;

/// <summary>Applies a merge patch (RFC 7396). Members keep their order, and new ones come last.</summary>
public sealed class MergeEdit(ReadOnlySpan<byte> canonicalPatch) : JsonEdit
{
    private readonly byte[] wholePatch = canonicalPatch.ToArray();

    internal override ReadOnlySpan<byte> Added => wholePatch;

    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        Into(text, value, wholePatch, change.Splices, change.Budget);
        change.Accept();
    }

    /// <summary>Adds the changes that merge a patch into one value of a text.</summary>
    private static void Into(ReadOnlySpan<byte> text, JsonMatch target, ReadOnlySpan<byte> patch, JsonSplices splices, JsonBudget budget)
    {
        if (patch[0] != '{' || text[target.Offset] != '{')
        {
            splices.Replace(target.Offset, target.End, default);
            WriteNew(patch, splices, budget);
            return;
        }

        var pending = new MembersByName(patch, budget);
        bool hasMembers = false;
        for (var members = new JsonChildren(text, target.Offset); TryMove(ref members, budget);)
        {
            bool isPatched = pending.TryTake(members.Name, out ReadOnlySpan<byte> value);
            bool isRemoved = isPatched && IsNull(value);
            if (isRemoved) splices.RemoveChild(text, members.Match);
            else if (isPatched) Into(text, members.Match, value, splices, budget);
            hasMembers |= !isRemoved;
        }

        if (pending.Count == 0) return;
        splices.Replace(target.End - 1, target.End - 1, default);
        for (var members = new JsonChildren(patch); TryMove(ref members, budget);)
            if (pending.TryTake(members.Name, out _)) WriteMember(members, ref hasMembers, splices, budget);
    }

    /// <summary>Writes the result of a patch that has no object to change.</summary>
    private static void WriteNew(ReadOnlySpan<byte> patch, JsonSplices splices, JsonBudget budget)
    {
        if (patch[0] != '{')
        {
            splices.Continue(patch);
            return;
        }

        bool hasMembers = false;
        splices.Continue("{"u8);
        for (var members = new JsonChildren(patch); TryMove(ref members, budget);) WriteMember(members, ref hasMembers, splices, budget);
        splices.Continue("}"u8);
    }

    private static void WriteMember(JsonChildren member, ref bool hasMembers, JsonSplices splices, JsonBudget budget)
    {
        if (IsNull(member.Value)) return;
        if (hasMembers) splices.Continue(","u8);
        hasMembers = true;
        splices.Continue(member.Name);
        splices.Continue(":"u8);
        WriteNew(member.Value, splices, budget);
    }

    private static bool IsNull(ReadOnlySpan<byte> value) => value[0] == 'n';

    private static bool TryMove(ref JsonChildren members, JsonBudget budget) =>
        members.MoveNext() && budget.TrySpend(JsonBudget.ValueCost + members.Name.Length + members.Match.Length);
}
