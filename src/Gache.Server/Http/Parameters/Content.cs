namespace Gache.Server.Http.Parameters;

/// <summary>The body of a request or of an answer.</summary>
/// <param name="Type">The media type; <c>*/*</c> if any will do.</param>
/// <param name="Words">The meaning.</param>
/// <param name="Fields">The fields, if it is JSON.</param>
internal sealed record Content(string Type, string Words, params IReadOnlyList<Field> Fields)
{
    /// <summary>True if the body is an array of such objects.</summary>
    public bool IsArray { get; init; }

    /// <summary>The items, if the body is a JSON array of other values than objects; else null.</summary>
    public Field? Item { get; init; }

    /// <summary>True if any other JSON value can come in place of the described object.</summary>
    public bool MayBeDocument { get; init; }

    /// <summary>True if the request makes no sense without the body.</summary>
    public bool IsRequired { get; init; } = true;

    /// <summary>Valid bodies of a request. Together they have every field.</summary>
    public IReadOnlyList<string> Examples { get; init; } = [];
}
