using System.Collections;
using System.Security.Cryptography;
using System.Text;
using Gache.Primitives;
using Gache.Server.Hosting;
using Gache.Server.Options;

namespace Gache.Cli.StandIn;

/// <summary>Translates the directives of Redis into a node's options. The last directive of a name counts.</summary>
internal sealed class RedisConf
{
    private const int DefaultPort = 6379;
    private const string OutputBuffers = "client-output-buffer-limit";

    private readonly OptionsDraft draft = new() { Port = DefaultPort, AllowsRedisFlush = true, LogFormat = LogFormat.Plain };
    private readonly HashSet<string> translated = [OutputBuffers, "include"];
    private readonly IReadOnlyList<Directive> directives;
    private readonly string dir;

    private RedisConf(IReadOnlyList<Directive> directives, string workingFolder)
    {
        this.directives = directives;
        dir = Take("dir")?.Value ?? workingFolder;
    }

    /// <summary>Returns the node that the directives describe. The variables of gache give the options that they leave out.</summary>
    /// <exception cref="StartException">gache cannot keep the meaning of a directive.</exception>
    public static StandInNode Translate(IReadOnlyList<Directive> directives, IDictionary environment, string workingFolder) =>
        new RedisConf(directives, workingFolder).ToNode(environment);

    private StandInNode ToNode(IDictionary environment)
    {
        if (Server.Options.CommandLine.Fill(draft, environment, static _ => null) is { } invalid) throw new StartException(invalid);
        if (OptionTable.OfClusters.Concat(["--raft-dir", "--temporary"]).FirstOrDefault(draft.Given.Contains) is { } flag)
        {
            string variable = OptionTable.Rows.First(row => row.Flag == flag).Variable;
            throw new StartException($"redis-server is one node, and dir and save decide about its data: unset {variable}");
        }

        foreach ((string names, Action<OptionsDraft, Directive> set) in RedisOptions.Rows)
            if (Take(names.Split(' ')) is { } line) set(draft, line);

        foreach (Directive line in directives.Where(static line => line.Name == OutputBuffers)) RedisOptions.SetOutputBuffers(draft, line);
        SetAddresses();
        RedisFolder folder = ChooseFolder();
        string supervisor = Take("supervised")?.OneOf("no", "auto", "systemd") ?? "no";
        bool isDaemon = Take("daemonize") is { IsOn: true } && (supervisor == "no" || environment[ServiceNotices.Variable] is null);
        (Directive? log, Directive? pid) = (Take("logfile"), Take("pidfile"));
        foreach (Directive line in directives.Where(line => !IsDefaultUser(line)).Reverse().DistinctBy(static line => line.Name).Reverse())
            if (!translated.Contains(line.Name)) FixedDirectives.Check(line, translated);

        if (draft is { Port: 0, UnixSocket: null }) throw new StartException("there is nothing to listen on: set port, or unixsocket");
        if (OptionsCheck.Complete(draft, out ServerOptions options) is { } wrong) throw new StartException(wrong);
        return new StandInNode(options) { Folder = folder, IsDaemon = isDaemon, LogPath = CreateLog(log), PidPath = PathOf(pid) };
    }

    private Directive? Take(params string[] names)
    {
        translated.UnionWith(names);
        return directives.LastOrDefault(line => names.Contains(line.Name));
    }

    private string? PathOf(Directive? line) => line is null or { Value: "" } ? null : Path.GetFullPath(line.Value, dir);

    /// <summary>Returns true for the line that CONFIG REWRITE adds to each file. It only repeats <c>requirepass</c>.</summary>
    private bool IsDefaultUser(Directive line)
    {
        if (line is not { Name: "user", Values: ["default", .. var rules] }) return false;
        string login = draft.Passwords is null
            ? "nopass"
            : $"#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(draft.Passwords.All[0])))}";
        return rules.Except(["sanitize-payload", "alldbs"]).ToHashSet().SetEquals(["on", login, "~*", "&*", "+@all"]);
    }

    private void SetAddresses()
    {
        if (Take("unixsocket") is { } socket && PathOf(socket) is { } path) socket.Check(OptionValues.UnixSocket(draft, path));
        RedisBind.Apply(draft, Take("bind"), isProtected: Take("protected-mode") is not { IsOn: false });
        if (draft.Listen.All(Addresses.IsWildcard)) draft.AdvertiseHost ??= "127.0.0.1";
    }

    private RedisFolder ChooseFolder()
    {
        if (Take("dir") is { } named && !Directory.Exists(dir)) throw named.Refuse($"there is no folder {dir}: create it");
        Directive? save = Take("save");
        if (save is { Items: var points } && (points.Length % 2 != 0 || !points.All(static point => point.All(char.IsAsciiDigit))))
            throw save.Refuse("give pairs of seconds and changes, or an empty value to keep no data");

        var folder = new RedisFolder(
            dir, NameOf("dbfilename") ?? "dump.rdb", NameOf("appenddirname") ?? "appendonlydir",
            NameOf("appendfilename") ?? "appendonly.aof", IsAppendOnly: Take("appendonly") is { IsOn: true });
        draft.IsTemporary = save is { Items: [] } && !folder.IsAppendOnly;
        if (draft.IsTemporary && Directory.Exists(folder.Home))
            draft.Warnings = [.. draft.Warnings, $"this node is temporary, and does not read {folder.Home}: add appendonly yes for that"];
        return folder;
    }

    private string? NameOf(string setting) => Take(setting) is not { Value: { Length: > 0 } name } line ? null
        : name == Path.GetFileName(name) ? name
        : throw line.Refuse("give a name without a folder; the folder is the setting dir");

    private string? CreateLog(Directive? line)
    {
        if (PathOf(line) is not { } path || path is "/dev/stdout" or "/dev/stderr") return null;
        try
        {
            using var log = new RedisLogFile(path);
            log.Write([], 0, 0);
            return path;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw line!.Refuse($"{failure.Message} Choose another file, or an empty value for stderr");
        }
    }
}
