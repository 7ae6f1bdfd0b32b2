using System.Diagnostics;
using System.Formats.Tar;
using Gache.Store.Commands;
using Gache.Tests;

namespace Gache.EndToEnd.Harness;

/// <summary>The server of a released version. It is built once on a machine, from the commit, in a folder outside the clone.</summary>
internal sealed class ReleasedProgram
{
    /// <summary>The name of the first released version. It has no cluster key, no users and no Redis protocol.</summary>
    public const string First = "50c1a71";

    /// <summary>The name of the second released version. It has the key, users, and some Redis commands.</summary>
    public const string Second = "a04fc7d";

    /// <summary>The name of the third released version. It has scripts, channels and collections.</summary>
    public const string Third = "263a64d";

    /// <summary>The name of the fourth released version, 0.2.0. It has large commands and settings.</summary>
    public const string Fourth = "2630461";

    /// <summary>The name of the fifth released version, 0.3.0. It has spares, zones and a kept past.</summary>
    public const string Fifth = "b4e37f7";

    /// <summary>The name of the sixth released version, 0.4.0. It has archives and ACL rules.</summary>
    public const string Sixth = "f12d370";

    /// <summary>The name of the seventh released version, 0.5.0. It has the leader lease.</summary>
    public const string Seventh = "61648fe";

    /// <summary>The name of the eighth released version, 0.6.0. It has documents, search and follower leases.</summary>
    public const string Eighth = "7be513b";

    /// <summary>The name of the latest released version, 0.7.0. Only the long form <see cref="OlderVersions"/> builds the others.</summary>
    public const string Latest = "c8e8947";

    private static readonly ReleasedProgram[] All =
    [
        new("50c1a7186f9769d86caa0bca8208b0589e6be4a3", FeatureLevels.First, "src/Gache.Server"),
        new("a04fc7d4b10ddc73b7f77ecfbfdb664a716b643a", FeatureLevels.Second, "src/Gache.Server"),
        new("263a64db5c18fb6f4493aa68538a85c4cf5e6b51", FeatureLevels.Third, "src/Gache.Cli"),
        new("2630461781ca31612faffdff27cc48faa1359ac2", FeatureLevels.Fourth, "src/Gache.Cli"),
        new("b4e37f7b2eb9caf4a83e15156df9a987e7715c8e", FeatureLevels.Fifth, "src/Gache.Cli"),
        new("f12d37043347352a5f7a67f66fe5ee608d6d250b", FeatureLevels.Sixth, "src/Gache.Cli"),
        new("61648fe937847629e7b0d5f14c03d6246058b79e", FeatureLevels.Seventh, "src/Gache.Cli"),
        new("7be513bafff06e8db5a8233fa6c5fe21378aee99", FeatureLevels.Eighth, "src/Gache.Cli"),
        new("c8e89470bfde563b164674a8170ec73f77824cd0", FeatureLevels.Ninth, "src/Gache.Cli"),
    ];

    private static readonly string[] Sources =
        ["src", "Directory.Build.props", "Directory.Build.targets", "Directory.Packages.props", "global.json"];

    // Only the server, compiled ahead for the runtime, because tests start it often. Native code would take minutes, and change no format.
    private static readonly string[] BuildArguments =
    [
        "-c", "Release", "-o", "built", "-nologo", "-m:1", "-nodeReuse:false",
        "--use-current-runtime", "--no-self-contained", "-p:PublishReadyToRun=true",
        "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false", "-p:NuGetAudit=false",
        "-p:DebugType=none", "-p:TieredPGO=false", "-p:Nullable=annotations",
    ];

    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(15);

    private readonly string commit;
    private readonly string project;
    private readonly Lazy<Task<string>> server;

    private ReleasedProgram(string commit, uint featureLevel, string project)
    {
        (this.commit, FeatureLevel, this.project) = (commit, featureLevel, project);
        server = new(FindOrBuildAsync);
    }

    /// <summary>The feature level of the shards that this version creates.</summary>
    public uint FeatureLevel { get; }

    /// <summary>Returns the version whose commit begins with <paramref name="name"/>.</summary>
    public static ReleasedProgram Named(string name) => All.Single(version => version.commit.StartsWith(name, StringComparison.Ordinal));

    /// <summary>Starts a node with the released program, and waits until it is ready.</summary>
    public async Task StartReadyAsync(Node node)
    {
        await StartAsync(node);
        await node.ReadyAsync();
    }

    /// <summary>Starts a node with the released program.</summary>
    public Task StartAsync(Node node) => StartAsync(() => Task.FromResult(node.Start()));

    /// <summary>Runs <paramref name="start"/>. Every node that it starts runs the released program.</summary>
    public async Task<T> StartAsync<T>(Func<Task<T>> start)
    {
        string released = await server.Value;
        _ = ServerBinary.Path; // waits for the build of the present server, before any node or client competes with it
        ServerBinary.Instead.Value = released; // only here and in what is called from here
        return await start();
    }

    private async Task<string> FindOrBuildAsync()
    {
        Assert.True(this == Named(Latest) || OlderVersions.AreOn, $"a test that runs {commit} needs an attribute of OlderVersions.cs");
        string kept = Directory.CreateDirectory(Path.Combine(CacheFolder(), "gache", "released")).FullName;
        string built = Path.Combine(kept, $"{commit}-server");
        string program = Path.Combine(built, "gache");
        await using FileStream turn =
            await Wait.ForAsync($"no other test process builds {commit}", () => Lock($"{built}.lock"), BuildTimeout);
        if (Directory.Exists(built)) return program;

        string work = $"{built}.sources";
        if (Directory.Exists(work)) Directory.Delete(work, recursive: true); // left by a build that failed or was killed
        Directory.CreateDirectory(work);
        string tar = Path.Combine(work, "sources.tar");
        await RunAsync(
            $"The released version, commit {commit}, is not in this clone. Type `git fetch --unshallow`, then run the tests again.",
            ServerBinary.Root, "git", ["-c", "safe.directory=*", "archive", "-o", tar, commit, .. Sources]);
        await TarFile.ExtractToDirectoryAsync(tar, work, overwriteFiles: true);
        await RunAsync($"The released version could not be built in {work}.", work, "dotnet", ["publish", project, .. BuildArguments]);
        Directory.Move(Path.Combine(work, "built"), built); // the folder appears complete or not at all
        Directory.Delete(work, recursive: true);
        return program;
    }

    private static Task<FileStream?> Lock(string path)
    {
        try
        {
            return Task.FromResult<FileStream?>(new FileStream(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None));
        }
        catch (IOException) when (File.Exists(path))
        {
            return Task.FromResult<FileStream?>(null);
        }
    }

    /// <summary>Returns the user's folder for files that can be made again.</summary>
    public static string CacheFolder() =>
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } folder && Path.IsPathFullyQualified(folder)
            ? folder
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify), ".cache");

    private static async Task RunAsync(string failure, string folder, string file, string[] arguments)
    {
        using Process process = Process.Start(BuildProcess.StartInfo(file, arguments, folder))!;
        Task<string[]> output = Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        try
        {
            await process.WaitForExitAsync().WaitAsync(BuildTimeout);
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"{failure} {file} has not ended after {BuildTimeout.TotalMinutes} minutes.");
        }

        if (process.ExitCode != 0) throw new InvalidOperationException($"{failure}\n{string.Concat(await output)}");
    }
}
