using Gache.Node.Problems;

namespace Gache.Server.Http.Parameters;

/// <summary>A parameter of a request.</summary>
/// <param name="Name">The name as it is written.</param>
/// <param name="Place">The part of the request that has it.</param>
/// <param name="Type">The type as JSON Schema names it.</param>
/// <param name="Words">The meaning.</param>
internal sealed record Parameter(string Name, Place Place, string Type, string Words) : Field(Name, Type, Words)
{
    /// <summary>A valid value; empty if only an earlier answer can give one.</summary>
    public string Example { get; init; } = "";

    /// <summary>The value in the request that <c>/docs</c> offers; empty if the reader must type one.</summary>
    /// <remarks>If it is null, that request leaves out an optional parameter, and has the example of a required one.</remarks>
    public string? Offered { get; init; }

    /// <summary>Another parameter that this one needs, with a valid value; null if it needs none.</summary>
    public (Parameter Parameter, string Value)? Needs { get; init; }

    /// <summary>The problem for a malformed value.</summary>
    public Problem Malformed { get; init; } = ProblemTable.ParameterMalformed;
}

/// <summary>The parts of a request that can have parameters.</summary>
internal enum Place
{
    /// <summary>The path.</summary>
    Path,

    /// <summary>The query.</summary>
    Query,

    /// <summary>The head.</summary>
    Header,
}
