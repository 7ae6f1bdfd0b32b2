using Gache.Json;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Documents;

/// <summary>Describes JSON documents. They have the name of RedisJSON's type, because clients scan for it.</summary>
internal sealed class DocumentType() : DataType(ValueKind.Json, "ReJSON-RL")
{
    /// <inheritdoc/>
    public override ItemShape Shape => ItemShape.Whole;

    /// <inheritdoc/>
    public override IReadOnlyList<string> PartNames { get; } = ["value"];

    /// <inheritdoc/>
    public override Paging Paging => Paging.None;

    /// <inheritdoc/>
    public override CommandTemplate SizeCommand { get; } = new("JSON.DEBUG") { Subcommand = "MEMORY" };

    /// <inheritdoc/>
    public override CommandTemplate ReadCommand { get; } = new("JSON.GET");

    /// <inheritdoc/>
    public override CommandTemplate AddCommand { get; } = new("JSON.SET", "$");

    /// <inheritdoc/>
    internal override IEnumerable<CommandRow> Rows =>
        [.. GetCommands.All, .. PutCommands.All, .. EditCommands.All, .. InspectCommands.All];

    /// <inheritdoc/>
    public override CommandTemplate PageCommand(UInt128 position, uint count) => ReadCommand;

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> EncodingOf(CollectionHead? head) => "raw"u8;

    /// <inheritdoc/>
    internal override RdbValue Dump(CommandContext context, StoredKey found, Collection? items) =>
        new(Kind, [new RdbElement(found.Document.ToArray())]);

    /// <inheritdoc/>
    internal override bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated)
    {
        isCreated = JsonText.TryCanonicalize(((RdbElement)items.Single()).Bytes, out ReadOnlySpan<byte> text, out _, context.Budget);
        if (isCreated) context.Keys.PutDocument(key, text, Expiry.Never);
        return isCreated;
    }
}
