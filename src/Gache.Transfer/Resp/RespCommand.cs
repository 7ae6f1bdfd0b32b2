using System.Text;
using Gache.Transfer.Model;

namespace Gache.Transfer.Resp;

/// <summary>An argument of a command.</summary>
internal readonly record struct RespArgument(byte[] Bytes)
{
    public static implicit operator RespArgument(byte[] bytes) => new(bytes);

    public static implicit operator RespArgument(string text) => new(Encoding.UTF8.GetBytes(text));

    public static implicit operator RespArgument(long number) => new(KeyItem.Digits(number));
}

/// <summary>A command that may be sent more than once without harm.</summary>
/// <param name="key">The key that chooses the node of a Redis Cluster; null for any node.</param>
/// <param name="arguments">The name of the command, and its arguments.</param>
internal sealed class RespCommand(byte[]? key, params RespArgument[] arguments)
{
    /// <summary>The name of the command, and its arguments.</summary>
    public RespArgument[] Arguments => arguments;

    /// <summary>The key that chooses the node of a Redis Cluster; null for any node.</summary>
    public byte[]? Key => key;

    /// <summary>The slot that chooses the node if there is no key.</summary>
    public int Slot { get; init; }

    /// <summary>The database in which the command runs.</summary>
    public int Database { get; init; }

    /// <summary>False if the error <c>ASK</c> of a moving slot is the reply.</summary>
    public bool FollowsAsk { get; init; } = true;

    /// <summary>The reply, once the command was answered.</summary>
    public RespValue Reply { get; set; }

    /// <summary>True if an earlier try may have taken effect.</summary>
    public bool HadUnknownOutcome { get; set; }

    /// <summary>Returns a command whose first argument is a key.</summary>
    public static RespCommand On(int database, string name, byte[] key, params ReadOnlySpan<RespArgument> rest) =>
        new(key, [name, key, .. rest]) { Database = database };
}
