using Gache.Archive;
using Gache.Node.Access;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Server.Hosting;

namespace Gache.Cli.Backups;

/// <summary>Carries the users of a backup over to the key of the new cluster. Nodes ignore users that their key has not signed.</summary>
internal sealed class RestoredUsers
{
    private const string OldTokens = "Tokens that were revoked since the backup are valid again: check gache access list.";
    private const string OldPasswords = "Applications have the passwords of the backup: revoked ones are valid again, and newer ones "
        + "are not. Check gache app list, and replace a leaked password with gache app set NAME --rotate, and then --revoke-old.";

    private const string NoPasswords = "Applications have no passwords. Give each a new one with gache app set NAME --rotate.";
    private const string EndedLogins = "all tokens and the permissions of 'anyone' are revoked: check gache access list.";

    private readonly string? keyFile;
    private readonly ClusterKey? key;
    private readonly RetiredKey? given;
    private bool areUnsigned;

    /// <summary>Reads the keys, so that a wrong file is reported before the backup is read.</summary>
    /// <param name="keyFile">The key of the new cluster; null to leave the users as they are.</param>
    /// <param name="retiredFile">The key of the time of the backup; null to look for it beside <paramref name="keyFile"/>.</param>
    /// <exception cref="BackupFailedException">A file cannot be used.</exception>
    public RestoredUsers(string? keyFile, string? retiredFile)
    {
        this.keyFile = keyFile;
        if (keyFile is null && retiredFile is not null) throw Refuse("--retired-key needs --cluster-key FILE, the key of the new cluster");
        if (keyFile is not null && !ClusterKey.TryRead(keyFile, out key, out string? fault)) throw Refuse(fault);
        if (retiredFile is not null) given = Read(retiredFile);
    }

    /// <summary>Takes a key that was read already. A pipe can be read only once.</summary>
    /// <param name="cluster">The key of the new cluster, with the path of its file.</param>
    /// <param name="retiredFile">The key of the time of the backup; null to look for it beside that file.</param>
    /// <exception cref="BackupFailedException">The retired key cannot be used.</exception>
    public RestoredUsers((ClusterKey Key, string Path) cluster, string? retiredFile)
    {
        (key, keyFile) = cluster;
        if (retiredFile is not null) given = Read(retiredFile);
    }

    /// <summary>What the operator must know about the users, line by line. Empty if the backup has none.</summary>
    public IReadOnlyList<string> Notes { get; private set; } = [];

    /// <summary>The option with which the nodes must start, with a space before it. Without it everybody could read all keys.</summary>
    public string KeyOption => keyFile is not null && UserFile.IsPlain(keyFile) ? $" --cluster-key {keyFile}"
        : keyFile is null && areUnsigned ? " --requirepass-file password"
        : keyFile is not null || Notes.Count > 0 ? " --cluster-key cluster.key"
        : "";

    /// <summary>Returns a sentence that names the key which the users of a backup need.</summary>
    public static string NameKey(ReadOnlyMemory<byte> document) => AccessDocument.SignersOf(document) is { Count: > 0 } signers
        ? $"The users in the backup were signed with the cluster key {string.Join(" and ", signers)}."
        : "The users in the backup were not signed with a cluster key.";

    /// <summary>Returns the users as the new cluster stores them.</summary>
    /// <param name="document">The users, as the backup has them.</param>
    /// <exception cref="BackupFailedException">No key that is at hand has signed them.</exception>
    public byte[] Carry(byte[] document)
    {
        byte[] carried = Sign(document);
        Application[] applications = [.. AccessDocument.ApplicationsIn(carried).Where(static one => !one.IsRemoved)];
        if (applications is [_, ..])
            Notes = [.. Notes, applications.Any(static one => one.PasswordHashes.Count > 0) ? OldPasswords : NoPasswords];
        return carried;
    }

    private byte[] Sign(byte[] document)
    {
        areUnsigned = AccessDocument.ReadUnsigned(document) is not null;
        if (areUnsigned)
        {
            string next = key is null
                ? "A cluster with users and more than one node needs a password."
                : "Review and approve the users with gache access sign.";
            Notes = [$"{NameKey(document)} {next}", OldTokens];
            return document;
        }

        if (key is null)
        {
            Notes = [NameKey(document), "If the cluster now has a different key, restore with --cluster-key FILE.", OldTokens];
            return document;
        }

        if (AccessDocument.Read(document, key, out _) is not null)
        {
            Notes = [OldTokens];
            return document;
        }

        RetiredKey[] beside = FindRetired(document);
        RetiredKey? retired = given ?? beside.FirstOrDefault();
        if (retired is null || AccessDocument.Read(document, retired.Key, out _) is not { } users)
        {
            string other = retired is null ? "" : $", and the retired key is {string.Join(" and ", retired.Key.Digits)}";
            throw Refuse($"nothing was restored. {NameKey(document)} But {keyFile} has the key {string.Join(" and ", key.Digits)}{other}. "
                + "Give the key that signed the users with --retired-key FILE. "
                + "If that key is lost, run gache restore without a key, and add the users again");
        }

        string carried = $"The users were signed with the retired key {retired.Key.Digits[0]}, "
            + $"and are now signed with the key {key.Digits[^1]}.";

        // After a rotation the users keep the signatures of both keys, and a later theft marks only the file of the second one.
        RetiredKey? stolen = beside.Prepend(retired).FirstOrDefault(signer => signer.IsStolen);
        string tokens = stolen is null ? OldTokens : $"The key {stolen.Key.Digits[0]} was stolen, so {EndedLogins}";
        Notes = [carried, tokens];
        return (stolen is null ? users : users.WithoutLogins()).Write(key);
    }

    private RetiredKey[] FindRetired(byte[] document) =>
        [.. AccessDocument.SignersOf(document).Select(digits => RetiredKey.PathBeside(keyFile!, digits)).Where(File.Exists).Select(Read)];

    private static RetiredKey Read(string file) =>
        RetiredKey.TryRead(file, out RetiredKey? key, out string? fault) ? key : throw Refuse(fault);

    private static BackupFailedException Refuse(string words) => new(ServerExitCode.Usage, words);
}
