using System.Text;

namespace Gache.Cli.StandIn;

/// <summary>One line of a redis.conf, or one setting of the command line.</summary>
/// <param name="Place">Where it stands, for messages.</param>
/// <param name="Name">The name, in lower case.</param>
/// <param name="Values">The values, without their quotes.</param>
internal sealed record Directive(string Place, string Name, string[] Values)
{
    /// <summary>The only value.</summary>
    public string Value => Values is [var only] ? only
        : throw Refuse("this setting takes one value. If the value contains spaces, put it in quotes. Put comments on their own lines");

    /// <summary>The parts of a list, which may also stand in one pair of quotes.</summary>
    public string[] Items => [.. Values.SelectMany(static value => value.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))];

    /// <summary>The value of a switch.</summary>
    public bool IsOn => OneOf("yes", "no") == "yes";

    /// <summary>Returns the value in lower case, if it is one of these.</summary>
    public string OneOf(params string[] choices) =>
        Array.Find(choices, choice => choice.Equals(Value, StringComparison.OrdinalIgnoreCase))
        ?? throw Refuse($"use {string.Join(" or ", choices)}");

    /// <summary>Returns the exception that stops the start. It has no value, because that may be a password.</summary>
    public StartException Refuse(string why) => new(Say(why));

    /// <summary>Returns a message about this directive.</summary>
    public string Say(string text) => $"{Place}: {Name}: {text}";

    /// <summary>Stops the start if there is an error.</summary>
    public void Check(string? error)
    {
        if (error is not null) throw Refuse(error);
    }

    /// <summary>Returns a line that is read as this directive.</summary>
    public string ToLine() => string.Join(' ', Values.Select(Quote).Prepend(Name));

    /// <summary>Returns a value in a form that Redis reads back, whatever it holds.</summary>
    public static string Quote(string value) => $"\"{string.Concat(Encoding.UTF8.GetBytes(value).Select(static b => $"\\x{b:x2}"))}\"";
}
