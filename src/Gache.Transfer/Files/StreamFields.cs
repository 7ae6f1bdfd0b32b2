using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>The forms that a value of a stream's item has in JSON.</summary>
internal enum StreamFieldForm
{
    Bytes,
    Id,
    Number,
    OptionalId,
    OptionalNumber,
}

/// <summary>The names that a JSON line gives to the values of a stream's items, in the order of <see cref="KeyItem.Values"/>.</summary>
/// <param name="Kind">The kind of the items.</param>
/// <param name="Array">The name of the array that has an object for each item; null if the fields are those of the line itself.</param>
/// <param name="Fields">The fields of an item.</param>
internal sealed record StreamFields(KeyItemKind Kind, string? Array, params (string Name, StreamFieldForm Form)[] Fields)
{
    /// <summary>All kinds but the entries, in their order.</summary>
    public static IReadOnlyList<StreamFields> All { get; } =
    [
        new(
            KeyItemKind.Counters, null,
            ("lastId", StreamFieldForm.Id), ("entriesAdded", StreamFieldForm.OptionalNumber), ("maxDeletedId", StreamFieldForm.OptionalId)),
        new(
            KeyItemKind.Group, "groups",
            ("name", StreamFieldForm.Bytes), ("lastId", StreamFieldForm.Id), ("entriesRead", StreamFieldForm.OptionalNumber)),
        new(KeyItemKind.Consumer, "consumers", ("group", StreamFieldForm.Bytes), ("name", StreamFieldForm.Bytes)),
        new(
            KeyItemKind.Pending, "pending",
            ("group", StreamFieldForm.Bytes), ("id", StreamFieldForm.Id), ("consumer", StreamFieldForm.Bytes),
            ("deliveredAt", StreamFieldForm.Number), ("deliveries", StreamFieldForm.Number)),
    ];
}
