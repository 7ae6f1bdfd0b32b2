using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;

namespace Gache.Cli.Keys;

/// <summary>The command <c>gache key</c>.</summary>
internal static class KeyCommand
{
    private const string NoAuthority = "Clients need the CA certificate for curl --cacert. To write it, run: gache key show "
        + "FILE --ca cluster.ca";

    /// <summary>Creates the command with its subcommands.</summary>
    public static Command Create(Terminal terminal) => new(
        "key",
        "Creates and rotates the cluster key, for TLS and logins.\n"
        + "Keep the key file secret: anyone who has it can run nodes and is an administrator.\n"
        + "The CA certificate goes into a second file, which ends in .ca. "
        + "That file is not secret: clients use it to verify the nodes (curl --cacert).")
    {
        CreateNew(terminal).WithExamples("gache key new cluster.key"),
        CreateShow(terminal).WithExamples("gache key show cluster.key --at 127.0.0.1:8001"),
        CreateRotate(terminal).WithExamples("gache key rotate cluster.key", "gache key rotate cluster.key --at 127.0.0.1:8001"),
    };

    private static Command CreateNew(Terminal terminal)
    {
        Argument<string> file = FileArgument("The key file to create, as in cluster.key");
        Option<string?> ca = AuthorityOption();
        var word = new Command("new", "Creates a cluster key. Copy it to every node, and start the nodes with --cluster-key FILE.")
        {
            file, ca,
        };
        word.SetAction((parse, _) =>
        {
            string path = parse.GetValue(file)!;
            if (File.Exists(path) && UserFile.IsPlain(path)) return Task.FromResult(RefuseExisting(terminal, path));
            ClusterKey key = ClusterKey.Create();
            string? authority = parse.GetValue(ca) ?? KeyFiles.AuthorityOf(path);
            if (KeyFiles.Write(path, authority, key) is { } fault) return Task.FromResult(terminal.Refuse(ToolExitCode.Failed, fault));
            TextWriter output = terminal.Beside(path, authority).Output;
            output.WriteLine($"{path}: the cluster key {key.Digits[0]}, for nodes (--cluster-key) and administrators (--as). "
                + "Keep it secret");
            output.WriteLine(authority is null ? NoAuthority
                : $"{authority}: the CA certificate, for clients (curl --cacert). It is not secret");
            return Task.FromResult(ToolExitCode.Done);
        });
        return word;
    }

    private static Command CreateShow(Terminal terminal)
    {
        Argument<string> file = FileArgument("The key file");
        Option<string?> at = AtOption();
        Option<string?> ca = AuthorityOption();
        var word = new Command("show", "Shows the first digits of a cluster key. With --at, also shows which nodes trust the key.")
        {
            file, at, ca,
        };
        word.SetAction(async (parse, cancel) =>
        {
            if (!ClusterKey.TryRead(parse.GetValue(file)!, out ClusterKey? key, out string? fault)) return terminal.Refuse(ToolExitCode.Failed, fault);
            if (KeyFiles.Write(null, parse.GetValue(ca), key) is { } unwritten) return terminal.Refuse(ToolExitCode.Failed, unwritten);
            TextWriter output = terminal.Beside(parse.GetValue(ca)).Output;
            output.WriteLine($"{parse.GetValue(file)}: {string.Join(", ", key.Digits)}");
            if (ReadNode(parse, at, out string? node) is { } wrong) return terminal.Refuse(ToolExitCode.Usage, wrong);
            if (node is null) return ToolExitCode.Done;
            (IReadOnlyList<NodeTrust> nodes, fault) = await TrustSight.LookAsync(node, key, cancel).ConfigureAwait(false);
            if (fault is not null) return terminal.Refuse(ToolExitCode.Unreachable, fault);
            foreach (NodeTrust one in nodes) output.WriteLine(Printable.Line($"  {one.Address}  {one.Words}"));
            return nodes.All(one => one.TrustsAll) ? ToolExitCode.Done : ToolExitCode.Failed;
        });
        return word;
    }

    private static Command CreateRotate(Terminal terminal)
    {
        Argument<string> file = FileArgument("The key file");
        Option<string?> at = AtOption();
        var force = new Option<bool>("--force")
        {
            Description = "For a stolen key: drops the old key without waiting for the nodes. "
                + "All tokens are revoked, and the user 'anyone' loses its permissions",
        };
        var keep = new Option<bool>("--keep-tokens")
        {
            Description = "With --force: keeps the tokens valid. Use it only if the key was not stolen. "
                + "Add --at to check that all running nodes trust both keys",
        };
        var target = new Option<string?>("--out")
        {
            HelpName = "FILE",
            Description = "Writes the rotated key to this file, and leaves the original file unchanged",
        };
        var retired = new Option<string?>("--retired-key")
        {
            HelpName = "FILE",
            Description = "Saves the old cluster key in this file, which you need to restore earlier backups. "
                + "Default: cluster.retired-DIGITS.key, beside the current key file",
        };
        Option<string?> ca = AuthorityOption();
        var word = new Command(
            "rotate",
            "Rotates the cluster key in two steps, without a restart.\n"
            + "Step 1: run the command. Copy the key file to the nodes, and the CA file to the clients. The nodes then trust both keys.\n"
            + "Step 2: run the command with --at, and copy both files again. This drops the old key.\n"
            + "Nodes read the key file every few seconds.")
        {
            file, at, force, keep, target, ca, retired,
        };
        word.SetAction(async (parse, cancel) =>
        {
            string source = parse.GetValue(file)!, path = parse.GetValue(target) ?? source;
            if (path == source && !UserFile.IsPlain(source))
                return terminal.Refuse(
                    ToolExitCode.Usage,
                    $"{source} is not a regular file: use --out FILE to say where to write the rotated key");
            if (path != source && File.Exists(path) && UserFile.IsPlain(path)) return RefuseExisting(terminal, path);
            if (!ClusterKey.TryRead(source, out ClusterKey? key, out string? fault)) return terminal.Refuse(ToolExitCode.Failed, fault);
            bool isForced = parse.GetValue(force), isStolen = isForced && !parse.GetValue(keep);
            if (ReadNode(parse, at, out string? node) is { } wrong) return terminal.Refuse(ToolExitCode.Usage, wrong);
            if (node is not null && await TrustSight.HasUnsignedUsersAsync(node, key, cancel).ConfigureAwait(false))
                return terminal.Refuse(ToolExitCode.Failed, "the key was not rotated, because the user list is not signed with it: first "
                    + "run gache access sign");
            bool asksNodes = key.Digits.Count > 1 && !isStolen && (!isForced || node is not null);
            if (asksNodes && await WhyTooEarlyAsync(node, key, isForced, cancel).ConfigureAwait(false) is { } early)
                return terminal.Refuse(ToolExitCode.Failed, early);
            var step = RotationStep.After(key, isStolen);
            string? authority = parse.GetValue(ca) ?? KeyFiles.AuthorityOf(path);
            string? kept = step.Retired is null ? null
                : parse.GetValue(retired) ?? (UserFile.IsPlain(path) ? RetiredKey.PathBeside(path, key.Digits[0]) : null);
            if (kept is { Length: > 0 }
                && new[] { path, authority }.Any(other => other is { Length: > 0 } && Path.GetFullPath(other) == Path.GetFullPath(kept)))
                return terminal.Refuse(ToolExitCode.Usage, $"the retired key needs a file of its own: choose a name other than {kept}");

            // The retired key comes first, so that it is not lost if the command ends in between.
            if ((KeyFiles.Retire(kept, step.Retired) ?? KeyFiles.Write(path, authority, step.Next)) is { } unwritten)
                return terminal.Refuse(ToolExitCode.Failed, unwritten);
            TextWriter output = terminal.Beside(path, authority, kept).Output;
            foreach (string line in step.Describe(path, authority ?? "its certificates", kept)) output.WriteLine(line);
            if (authority is null) output.WriteLine(NoAuthority);
            return ToolExitCode.Done;
        });
        return word;
    }

    /// <summary>Returns why the old key cannot be dropped yet, or null.</summary>
    private static async Task<string?> WhyTooEarlyAsync(string? at, ClusterKey key, bool isForced, CancellationToken cancel)
    {
        if (at is null)
        {
            return "this step drops the old key, so all nodes must already trust the new key. "
                + "Add --at HOST:PORT with any node, so that this command can check the nodes. "
                + "If the key was stolen, use --force: it drops the old key at once, and revokes all tokens";
        }
        (IReadOnlyList<NodeTrust> nodes, string? fault) = await TrustSight.LookAsync(at, key, cancel).ConfigureAwait(false);
        return fault ?? TrustSight.WhyTooEarly(nodes, isForced);
    }

    private static int RefuseExisting(Terminal terminal, string path) =>
        terminal.Refuse(ToolExitCode.Failed, $"{path} already exists, and nodes may still need it: choose another name");

    private static Option<string?> AuthorityOption()
    {
        var ca = new Option<string?>("--ca")
        {
            HelpName = "FILE", Description = "Writes the CA certificate for clients (curl --cacert) to this file",
        };
        ca.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var path }] && UserFile.IsPlain(path) && ClusterKey.TryRead(path, out _, out _))
                result.AddError($"--ca '{path}' would overwrite a cluster key that nodes may need: choose another name");
        });
        return ca;
    }

    private static Option<string?> AtOption() => Address.Option(
        "--at", "HOST:PORT", $"API address of any node. The command then asks all nodes which keys they trust [{Addresses.Variable}]");

    /// <summary>Reads the address of a node from the option or the environment. It is null if neither names one.</summary>
    private static string? ReadNode(ParseResult parse, Option<string?> at, out string? node)
    {
        string? wrong = Address.ReadList(parse.GetValue(at) is { } typed ? [typed] : null, "", out IReadOnlyList<string> addresses);
        node = addresses[0].Length > 0 ? addresses[0] : null;
        return wrong;
    }

    private static Argument<string> FileArgument(string description)
    {
        var file = new Argument<string>("FILE") { Description = description };
        file.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var path }] && (path.Length == 0 || path.EndsWith(KeyFiles.AuthorityEnding, StringComparison.Ordinal)))
                result.AddError($"FILE '{path}' is not valid: give the name of the secret key file, as in cluster.key. "
                    + $"The {KeyFiles.AuthorityEnding} file is created automatically");
        });
        return file;
    }
}
