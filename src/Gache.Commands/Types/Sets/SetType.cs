using Gache.Commands.Scratch;
using Gache.Commands.Types.Dumps;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Sets;

/// <summary>Describes sets.</summary>
internal sealed class SetType() : DataType(ValueKind.Set, "set")
{
    /// <summary>Sorting so few members of a payload costs more than it saves.</summary>
    private const int FewMembers = 16;

    /// <inheritdoc/>
    public override ItemShape Shape => ItemShape.Element;

    /// <inheritdoc/>
    public override IReadOnlyList<string> PartNames { get; } = ["member"];

    /// <inheritdoc/>
    public override Paging Paging => Paging.ByScan;

    /// <inheritdoc/>
    public override CommandTemplate SizeCommand { get; } = new("SCARD");

    /// <inheritdoc/>
    public override CommandTemplate ReadCommand { get; } = new("SMEMBERS");

    /// <inheritdoc/>
    public override CommandTemplate AddCommand { get; } = new("SADD");

    /// <inheritdoc/>
    internal override IEnumerable<CommandRow> Rows => SetCommands.All;

    /// <inheritdoc/>
    public override CommandTemplate PageCommand(UInt128 position, uint count) =>
        new("SSCAN", $"{position}", "COUNT", $"{count}");

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> EncodingOf(CollectionHead? head) => head is { IsCompact: true } ? "listpack"u8 : "hashtable"u8;

    /// <inheritdoc/>
    internal override RdbValue Dump(CommandContext context, StoredKey found, Collection? items) =>
        new(Kind, DumpedValue.Pages(context.Keys, items!, items!.Items, static (one, sink) => sink.AddElement(SetItems.MemberOf(one))));

    /// <inheritdoc/>
    internal override bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated)
    {
        isCreated = true;
        return context.TryOpen(key, Kind, out Collection? set) && TryFill(context, set, items);
    }

    private static bool TryFill(CommandContext context, Collection set, IEnumerable<RdbItem> members)
    {
        if (members is List<RdbItem> { Count: <= FewMembers }) return members.All(one => SetItems.Add(set, ((RdbElement)one).Bytes));
        var names = new CopiedValues(context.Stored);
        foreach (RdbElement member in members.Cast<RdbElement>()) names.Add(member.Bytes);

        // A compact set keeps the order of the payload.
        bool isCompact = set.PreferCompact(names.Count) is not null;
        for (int i = 0; isCompact && i < names.Count && !context.Keys.IsRefused; i++) SetItems.Add(set, names[i]);
        if (!isCompact) SetItems.AddAll(context.Stored, set, names, SetItems.Sort(context.Stored, names));
        return set.Count == names.Count;
    }
}
