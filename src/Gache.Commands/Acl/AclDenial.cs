using System.Text;

namespace Gache.Commands.Acl;

/// <summary>Says what a user's rules do not allow.</summary>
/// <param name="Reason"><c>command</c>, <c>key</c> or <c>channel</c>, as ACL LOG names it.</param>
/// <param name="Name">The name of the command, or the beginning of the key or the channel.</param>
public sealed record AclDenial(string Reason, string Name)
{
    private const string Command = "command";
    private const string Key = "key";
    private const string Channel = "channel";
    private const string NoAccess = "NOPERM No permissions to access a ";
    private const string NoRun = " has no permissions to run the '";

    /// <summary>Returns the denial of a command.</summary>
    public static AclDenial OfCommand(string name) => new(Command, name.ToLowerInvariant());

    /// <summary>Returns the denial of a key.</summary>
    public static AclDenial OfKey(ReadOnlySpan<byte> name) => new(Key, Shown(name));

    /// <summary>Returns the denial of a channel.</summary>
    public static AclDenial OfChannel(ReadOnlySpan<byte> name) => new(Channel, Shown(name));

    /// <summary>Reads what <see cref="ToError"/> wrote; null for another text. The error of a script reaches its node only so.</summary>
    public static AclDenial? Read(string error)
    {
        if (error.StartsWith(NoAccess, StringComparison.Ordinal) && error[NoAccess.Length..].Split(": '", 2) is [var reason, var rest])
            return new(reason == Channel ? Channel : Key, rest[..Math.Max(0, rest.LastIndexOf('\''))]);

        return error.Split(NoRun, 2) is [_, var command] ? OfCommand(command.Split('\'')[0]) : null;
    }

    /// <summary>Returns the sentence of ACL DRYRUN.</summary>
    /// <param name="user">The user's name; null at a leader, which does not know it.</param>
    public string Describe(string? user) => (user is null ? "this user" : $"User {user}")
        + (Reason == Command ? $"{NoRun}{Name}' command" : $" has no permissions to access the '{Name}' {Reason}");

    /// <summary>Returns the error. It begins as that of Redis, because clients look for these phrases.</summary>
    public string ToError(string? user) => Reason == Command ? $"NOPERM {Describe(user)}" : $"{NoAccess}{Reason}: '{Name}'";

    private static string Shown(ReadOnlySpan<byte> name) =>
        Encoding.UTF8.GetString(name[..Math.Min(name.Length, CommandErrors.ShownNameBytes)]);
}
