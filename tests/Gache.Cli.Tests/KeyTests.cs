using Gache.Cli.Keys;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;
using Gache.Primitives.Tests.Files;
using Xunit;

namespace Gache.Cli.Tests;

public sealed class KeyTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-key-");

    private string KeyFile => Path.Combine(folder.FullName, "cluster.key");

    [Fact]
    public async Task A_new_key_is_a_secret_file_and_a_public_one_and_is_never_overwritten()
    {
        Said made = await Words.TypeAsync("key", "new", KeyFile);
        Assert.True(made.ExitCode == 0, made.Errors);
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? key, out string? fault), fault);
        Assert.Contains(key.Digits[0], made.Output, StringComparison.Ordinal);
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(KeyFile));
        Assert.DoesNotContain("PRIVATE", await File.ReadAllTextAsync(Path.ChangeExtension(KeyFile, ".ca"), TestContext.Current.CancellationToken), StringComparison.Ordinal);

        string before = await File.ReadAllTextAsync(KeyFile, TestContext.Current.CancellationToken);
        Said again = await Words.TypeAsync("key", "new", KeyFile);
        Assert.Equal(1, again.ExitCode);
        Assert.Contains("already exists", again.Errors, StringComparison.Ordinal);
        Assert.Equal(before, await File.ReadAllTextAsync(KeyFile, TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("cluster", "show", "--as", "FILE")]
    [InlineData("lock", "name", "--as", "FILE", "--", "true")]
    public async Task A_login_file_that_cannot_be_read_is_named_without_its_content(params string[] args)
    {
        await File.WriteAllTextAsync(KeyFile, "user = secret-without-colon\n", TestContext.Current.CancellationToken);
        Said said = await Words.TypeAsync([.. args.Select(arg => arg == "FILE" ? KeyFile : arg)]);
        Assert.Equal(64, said.ExitCode);
        Assert.Contains(KeyFile, said.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("secret-without-colon", said.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rotation_adds_a_key_and_drops_the_old_one_only_after_a_check_or_with_force()
    {
        await Words.TypeAsync("key", "new", KeyFile);
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? old, out _));
        Assert.Equal(0, (await Words.TypeAsync("key", "rotate", KeyFile)).ExitCode);
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? both, out _));
        Assert.Equal((2, old.Digits[0]), (both.Digits.Count, both.Digits[0]));
        Said shown = await Words.TypeAsync("key", "show", KeyFile);
        Assert.Contains(string.Join(", ", both.Digits), shown.Output, StringComparison.Ordinal);

        Said early = await Words.TypeAsync("key", "rotate", KeyFile);
        Assert.Equal(1, early.ExitCode);
        Assert.Contains("--at HOST:PORT", early.Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await Words.TypeAsync("key", "rotate", KeyFile, "--force", "--keep-tokens")).ExitCode);
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? next, out _));
        Assert.Equal([both.Digits[1]], next.Digits);
        Assert.DoesNotContain(old.ToAuthorityPem().Split('\n')[3], await File.ReadAllTextAsync(Path.ChangeExtension(KeyFile, ".ca"), TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    [Fact]
    public void A_dead_node_may_be_skipped_only_if_all_nodes_that_answer_trust_both_keys()
    {
        var dead = new NodeTrust("dead:1", false, false, "could not be asked") { IsSilent = true };
        var late = new NodeTrust("late:1", false, false, "does not trust b yet");
        var ready = new NodeTrust("ready:1", true, false, "trusts a, b");

        foreach (bool isForced in (bool[])[false, true])
        {
            string? why = TrustSight.WhyTooEarly([dead, ready, late], isForced);
            Assert.Contains(late.Address, why, StringComparison.Ordinal);
            Assert.DoesNotContain("--force", why, StringComparison.Ordinal);
        }

        Assert.Contains("--force --keep-tokens", TrustSight.WhyTooEarly([dead, ready], isForced: false), StringComparison.Ordinal);
        Assert.Null(TrustSight.WhyTooEarly([dead, ready], isForced: true));
    }

    [Fact]
    public async Task A_forced_rotation_asks_the_named_node_only_if_the_tokens_must_stay()
    {
        await Words.TypeAsync("key", "new", KeyFile);
        await Words.TypeAsync("key", "rotate", KeyFile);
        string[] forced = ["key", "rotate", KeyFile, "--force", "--at", $"127.0.0.1:{Ports.Free()}"];

        Assert.Equal(1, (await Words.TypeAsync([.. forced, "--keep-tokens"])).ExitCode);
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? both, out _));
        Assert.Equal(2, both.Digits.Count);
        Assert.Contains("gache access revoke", (await Words.TypeAsync(forced)).Output, StringComparison.Ordinal);
    }

    /// <summary>Nodes end all tokens when they get a key that shares no pair with their last one.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_dropped_key_is_kept_and_after_a_theft_the_new_one_shares_nothing_with_it(bool isStolen)
    {
        await Words.TypeAsync("key", "new", KeyFile);
        Assert.Contains("only the first", (await Words.TypeAsync("key", "rotate", KeyFile)).Output, StringComparison.Ordinal);
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? both, out _));

        Said said = await Words.TypeAsync(["key", "rotate", KeyFile, "--force", .. isStolen ? [] : (string[])["--keep-tokens"]]);

        string path = Path.Combine(folder.FullName, $"cluster.retired-{both.Digits[0]}.key");
        Assert.Contains(path, said.Output, StringComparison.Ordinal);
        Assert.Equal(isStolen, said.Output.Contains("revokes all tokens", StringComparison.Ordinal));
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? next, out _));
        Assert.Equal(isStolen, !both.Digits.Contains(Assert.Single(next.Digits)));
        Assert.True(RetiredKey.TryRead(path, out RetiredKey? retired, out string? fault), fault);
        Assert.Equal(both.Digits.Except(next.Digits), retired.Key.Digits);
        Assert.Equal(isStolen, retired.IsStolen);
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
    }

    [Fact]
    public async Task The_old_key_stays_if_it_cannot_be_kept_without_harm()
    {
        string other = Path.Combine(folder.FullName, "other.key");
        await Words.TypeAsync("key", "new", other);
        await Words.TypeAsync("key", "new", KeyFile);
        await Words.TypeAsync("key", "rotate", KeyFile);
        string[] before = [.. Directory.GetFiles(folder.FullName).Order().Select(File.ReadAllText)];

        foreach (string place in (string[])[other, KeyFile, folder.FullName, ""])
            Assert.NotEqual(0, (await Words.TypeAsync("key", "rotate", KeyFile, "--force", "--retired-key", place)).ExitCode);

        Assert.Equal(before, Directory.GetFiles(folder.FullName).Order().Select(File.ReadAllText));
    }

    [Fact]
    public async Task A_key_is_made_into_a_pipe_and_rotated_from_a_pipe()
    {
        string pipe = Fifo.Make(folder), authority = Path.Combine(folder.FullName, "clients.pem");
        Task<string> first = Fifo.ReadAsync(pipe);
        Said made = await Words.TypeAsync("key", "new", pipe);
        Assert.True(made.ExitCode == 0, made.Errors);
        Assert.Contains("--ca cluster.ca", made.Output, StringComparison.Ordinal);
        Assert.True(ClusterKey.TryParse(await first, out ClusterKey? old, out _));
        Assert.Equal([pipe], Directory.GetFiles(folder.FullName));

        Said nowhere = await Words.TypeAsync("key", "rotate", pipe);
        Assert.Equal((64, true), (nowhere.ExitCode, nowhere.Errors.Contains("--out FILE", StringComparison.Ordinal)));
        Task sent = Fifo.WriteAsync(pipe, await first);
        Assert.Equal(0, (await Words.TypeAsync("key", "rotate", pipe, "--out", KeyFile, "--ca", authority)).ExitCode);
        await sent;
        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? both, out _));
        Assert.Equal((2, old.Digits[0]), (both.Digits.Count, both.Digits[0]));
        Assert.Equal(both.ToAuthorityPem(), await File.ReadAllTextAsync(authority, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task The_file_for_clients_can_be_written_again_but_never_over_a_key()
    {
        string authority = Path.Combine(folder.FullName, "clients.pem");
        await Words.TypeAsync("key", "new", KeyFile);

        Assert.Equal(0, (await Words.TypeAsync("key", "show", KeyFile, "--ca", authority)).ExitCode);
        Assert.Equal(64, (await Words.TypeAsync("key", "show", KeyFile, "--ca", KeyFile)).ExitCode);

        Assert.True(ClusterKey.TryRead(KeyFile, out ClusterKey? key, out _));
        Assert.Equal(key.ToAuthorityPem(), await File.ReadAllTextAsync(authority, TestContext.Current.CancellationToken));
    }

    public void Dispose() => folder.Delete(recursive: true);
}
