using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Adds users to a cluster with a key.</summary>
internal static class NewUser
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    /// <summary>Adds a user and returns the file that <c>gache access add</c> prints.</summary>
    /// <param name="node">The node that is asked.</param>
    /// <param name="folder">The folder with <c>cluster.key</c>.</param>
    /// <param name="name">The name of the user.</param>
    /// <param name="rights">The options that give it rights.</param>
    public static Task<string> AddAsync(Node node, TestFolder folder, string name, params string[] rights)
    {
        return Wait.ForAsync($"{name} is added", async () =>
        {
            if (await RunAsync(["add", name, .. rights]) is { Length: > 0 } file) return file;
            // On a busy machine the tool may give up before the node answers. The user may then have a token, and the next run would print none.
            await RunAsync("revoke", name);
            return null;
        }, Long);

        async Task<string?> RunAsync(params string[] words)
        {
            await using var tool = new ChildProcess("access", ServerBinary.Cli, ["access", .. words, "--at", node.Api, "--as", "cluster.key"], folder.Path);
            return await tool.ExitAsync(Long) == 0 ? string.Join('\n', tool.Output.Lines) : null;
        }
    }
}
