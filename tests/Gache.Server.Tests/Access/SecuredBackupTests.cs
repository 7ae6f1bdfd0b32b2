using System.Diagnostics;
using Gache.Cli.Backups;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Replication;
using Gache.Server.Hosting;
using Gache.Server.Tls;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Backups of a cluster with a key: who may take them, and what becomes of the users and the files in a restore.</summary>
public sealed class SecuredBackupTests : IDisposable
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode Open = Private | UnixFileMode.GroupRead | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    private static readonly string Digits = SecuredNode.Key.Digits[0];

    private readonly string folder = Directory.CreateTempSubdirectory("gache-backup-").FullName;

    private string Backup => Path.Combine(folder, "night.gache");

    private string Target => Path.Combine(folder, "new");

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Theory]
    [InlineData("", true, 0, "keys of cluster")]
    [InlineData("app/", true, 69, "it needs --read '' and --observe")]
    [InlineData("", false, 69, "it needs --observe")]
    public async Task A_backup_needs_the_rights_to_read_everything_and_to_observe_and_names_a_missing_one(
        string prefix, bool observes, int code, string words)
    {
        var user = new AccessUser { Read = [System.Text.Encoding.UTF8.GetBytes(prefix)], Roles = observes ? Rights.Observe : Rights.None };

        (int Code, string Words) said = await BackUpAsync(user);

        Assert.Contains(words, said.Words, StringComparison.Ordinal);
        Assert.Equal(code, said.Code);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_restore_carries_the_users_over_from_a_retired_key_and_the_tokens_unless_it_was_stolen(bool isNamed, bool isStolen)
    {
        await MakeBackupAsync();
        ClusterKey next = ClusterKey.Create();
        string key = Write("cluster.key", next.ToSecretPem());
        string retired = Write(
            isNamed ? "old.key" : $"cluster.retired-{Digits}.key", new RetiredKey(SecuredNode.Key, isStolen).ToSecretPem());
        string[] keys = isNamed ? ["--cluster-key", key, "--retired-key", retired] : ["--cluster-key", key];

        (int code, string words) = await RunAsync(["restore", Backup, "--raft-dir", Target, "--shards", "2", .. keys]);

        Assert.True(code == 0, words);
        Assert.Contains($"--cluster-key {key}", words, StringComparison.Ordinal);
        Assert.Equal(isStolen ? 0 : 1, AccessDocument.Read(RestoredUsers(), next, out _)!.Users["ann"].Tokens.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restore_ends_the_tokens_if_only_the_second_key_that_signed_them_is_marked_as_stolen(bool isFirstNamed)
    {
        ClusterKey both = SecuredNode.Key.WithNewPair(), next = ClusterKey.Create();
        byte[] users = SecuredNode.With(("ann", new AccessUser { Roles = Rights.Admin })).Write(both);
        string first = Write($"cluster.retired-{Digits}.key", new RetiredKey(SecuredNode.Key, IsStolen: false).ToSecretPem());
        Write($"cluster.retired-{both.Digits[1]}.key", new RetiredKey(both.WithLastPairOnly().WithNewPair(), IsStolen: true).ToSecretPem());
        var restored = new RestoredUsers(Write("cluster.key", next.ToSecretPem()), isFirstNamed ? first : null);

        Assert.Empty(AccessDocument.Read(restored.Carry(users), next, out _)!.Users["ann"].Tokens);
        Assert.Contains($"{both.Digits[1]} was stolen", restored.Notes[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_check_and_a_restore_name_the_key_that_the_users_need()
    {
        await MakeBackupAsync();
        string key = Write("cluster.key", ClusterKey.Create().ToSecretPem());
        string[] restore = ["restore", Backup, "--raft-dir", Target];

        foreach ((string[] line, int code) in new (string[], int)[]
        {
            (["backup", "--verify", Backup], 0),
            ([.. restore, "--cluster-key", key], 64),
            ([.. restore, "--cluster-key", key, "--retired-key", key], 64),
            (restore, 0), // the refused ones have left nothing in its way
        })
        {
            (int Code, string Words) said = await RunAsync(line);
            Assert.Contains($"signed with the cluster key {Digits}", said.Words, StringComparison.Ordinal);
            Assert.Equal(code, said.Code);
        }

        Assert.NotNull(AccessDocument.Read(RestoredUsers(), SecuredNode.Key, out _));
    }

    [Theory]
    [InlineData("1", false)]
    [InlineData("2", true)]
    public async Task Restored_folders_and_files_are_private(string shards, bool exists)
    {
        if (OperatingSystem.IsWindows()) return; // it has other permissions
        await MakeBackupAsync();
        if (exists) Directory.CreateDirectory(Target, Open);

        Assert.Equal(0, (await RunAsync(["restore", Backup, "--raft-dir", Target, "--shards", shards])).Code);

        foreach (string path in Directory.GetFiles(Target, "*", SearchOption.AllDirectories).Append(Target))
            Assert.True((File.GetUnixFileMode(path) & ~Private) == 0, path);
    }

    [Fact]
    public void A_data_folder_is_private_if_it_is_new_and_causes_a_warning_if_it_is_old_and_open()
    {
        if (OperatingSystem.IsWindows()) return; // it has other permissions
        Assert.Null(FolderLock.Take(Target, out FolderLock? first));
        first!.Dispose();
        Assert.Equal((Private, null), (File.GetUnixFileMode(Target), FolderLock.WarningOf(Target)));

        Write("new/identity", "data");
        File.SetUnixFileMode(Target, Open);
        Assert.Null(FolderLock.Take(Target, out FolderLock? second));
        second!.Dispose();

        Assert.Equal(Open, File.GetUnixFileMode(Target));
        Assert.Contains($"chmod 700 {Target}", FolderLock.WarningOf(Target), StringComparison.Ordinal);
    }

    /// <summary>Makes the backup that a test restores. The command gives a node two seconds for its handshake.</summary>
    private Task MakeBackupAsync() => StallMeter.RoundAsync(TimeSpan.FromSeconds(2), async () =>
    {
        var clock = Stopwatch.StartNew();
        (int code, string words) = await BackUpAsync(new AccessUser { Roles = Rights.Admin });
        TimeLimitException.ThrowIf(code != 0 && clock.Elapsed >= TimeSpan.FromSeconds(2), words);
        Assert.True(code == 0, words);
    });

    private async Task<(int Code, string Words)> BackUpAsync(AccessUser user)
    {
        var keys = new ClusterKeys(SecuredNode.Key);
        await using TestNode node = await TestNode.StartAsync(
            security: new ApiSecurity(keys, new ServerCertificates(keys, [], TimeProvider.System), false));
        await SecuredNode.StoreAsync(node, SecuredNode.With(("ann", user)));
        node.Shard.LooksAtKeys = true;
        node.Shard.Status = MemoryShard.Leading() with
        {
            LeaderApi = node.EndPoint.ToString(),
            Members = [new MemberStatus(MemoryShard.Node, "127.0.0.1:7001", node.EndPoint.ToString(), "leader", 0, true)],
        };
        string authority = Write("cluster.ca", SecuredNode.Key.ToAuthorityPem());
        string login = Write("ann.curl", $"user = \"ann:{SecuredNode.TokenOf("ann")}\"\ncacert = \"{authority}\"\n");
        return await RunAsync(["backup", Backup, "--at", node.EndPoint.ToString(), "--as", login]);
    }

    /// <summary>Finds the users in the restored snapshots, which hold values as they are.</summary>
    private byte[] RestoredUsers()
    {
        byte[] snapshot = Directory.GetFiles(Target, "*", SearchOption.AllDirectories).Select(File.ReadAllBytes)
            .First(bytes => bytes.AsSpan().IndexOf("{\"users\":"u8) >= 0);
        var json = new System.Text.Json.Utf8JsonReader(snapshot.AsSpan(snapshot.AsSpan().IndexOf("{\"users\":"u8)));
        return System.Text.Encoding.UTF8.GetBytes(System.Text.Json.JsonElement.ParseValue(ref json).GetRawText());
    }

    private string Write(string name, string text)
    {
        File.WriteAllText(Path.Combine(folder, name), text);
        return Path.Combine(folder, name);
    }

    private static async Task<(int Code, string Words)> RunAsync(string[] line)
    {
        using var said = new StringWriter();
        return (await TypedCommand.RunAsync(line, said, said), said.ToString());
    }
}
