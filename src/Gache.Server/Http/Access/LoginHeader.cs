using System.Globalization;
using Gache.Node.Access;

namespace Gache.Server.Http.Access;

/// <summary>Writes and reads the header that carries a <see cref="ForwardedLogin"/>.</summary>
internal static class LoginHeader
{
    /// <summary>Returns the header that names the user, for the next node. Null if the user's rights never end.</summary>
    public static string? Of(HttpContext context)
    {
        if (ForwardedHop.CountOf(context) > 0)
            return context.Request.Headers[Headers.Login].ToString() is { Length: > 0 } known ? known : null;
        return ConnectionLogin.Of(context).Grant is { Document: { } number } grant
            ? string.Create(CultureInfo.InvariantCulture, $"{number} {grant.PasswordHash ?? grant.Token} {grant.Name}")
            : null;
    }

    /// <summary>Reads the header of a request that another node forwarded. Returns null if there is none.</summary>
    public static ForwardedLogin? Read(HttpContext context) =>
        context.Request.Headers[Headers.Login].ToString() is { Length: > 0 } header
        && header.Split(' ') is [var number, var token, var name]
        && ulong.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out ulong document)
            ? new ForwardedLogin(document, token, name)
            : null;
}
