using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Server.Http.Access;

/// <summary>The right to <c>JSON.GET</c>. A request needs it only for the documents that it finds (P13).</summary>
/// <remarks>A user whose ACL rules lack it may still read all other keys.</remarks>
internal static class DocumentRight
{
    /// <summary>The refusal in place of a document.</summary>
    public static readonly Declined Missing =
        new(ProblemTable.Forbidden, "the key holds a JSON document, and JSON.GET is not allowed. A user with ACL rules needs +json.get");

    /// <summary>Returns true if a user may read no documents.</summary>
    public static bool IsMissing(ApiSettings settings, Grant grant) => settings.RefusalOf(grant, RouteCommands.GetDocument) is not null;

    /// <summary>Marks the request of such a user, also for the node to which it is forwarded.</summary>
    /// <remarks>Call it after the permit was taken, so that a later change of the rules ends the request.</remarks>
    public static void Note(HttpContext context, ApiSettings settings, Grant grant)
    {
        if (IsMissing(settings, grant)) context.Request.Headers[Headers.NoDocuments] = "1";
    }

    /// <summary>Returns true if the answer must not have the value of a key.</summary>
    public static bool Hides(HttpContext context, CollectionSize? key) =>
        key is { Kind: ValueKind.Json } && context.Request.Headers.ContainsKey(Headers.NoDocuments);
}
