using Gache.Primitives.Files;

namespace Gache.Node.Access;

/// <summary>A user as an ACL file, a redis.conf or ACL LIST has it.</summary>
/// <param name="Place">Where it stands, for messages.</param>
/// <param name="Name">The user's name.</param>
/// <param name="Rules">The rules. They may have passwords.</param>
internal sealed record AclLine(string Place, string Name, string[] Rules);

/// <summary>Reads Redis's files of users.</summary>
internal static class AclFile
{
    /// <summary>The largest file.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>Says that two lines have the same user, in the words of Redis.</summary>
    public static string Duplicate(string name) => $"Duplicate user '{name}' found";

    /// <summary>Reads a file.</summary>
    /// <exception cref="FormatException">It cannot be read, or a line is no user. The message quotes no rule.</exception>
    public static List<AclLine> Read(string path)
    {
        try
        {
            return Parse(UserFile.ReadText(path, MaxBytes), path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"{path} cannot be read: {failure.Message}", failure);
        }
    }

    /// <summary>Splits the lines at their blanks. As in Redis, quotes are plain characters there.</summary>
    /// <exception cref="FormatException">A line is no user.</exception>
    public static List<AclLine> Parse(string text, string source)
    {
        List<AclLine> users = [];
        foreach ((int index, string line) in text.TrimStart('\uFEFF').Split('\n').Index())
        {
            string place = $"{source}, line {index + 1}";
            string[] parts = line.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
            if (parts is [] or [['#', ..], ..]) continue;
            if (parts is not [var first, var name, .. var rules] || !first.Equals("user", StringComparison.OrdinalIgnoreCase))
                throw new FormatException($"{place}: each line must have the form: user NAME RULE...");

            if (users.Exists(user => user.Name == name)) throw new FormatException($"{place}: {Duplicate(name)}");
            users.Add(new AclLine(place, name, rules));
        }

        return users;
    }
}
