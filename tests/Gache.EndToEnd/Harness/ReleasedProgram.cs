using System.Diagnostics;
using System.Formats.Tar;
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

    /// <summary>The name of the ninth released version, 0.7.0. Only the long form <see cref="OlderVersions"/> builds it.</summary>
    public const string Ninth = "c8e8947";

    /// <summary>The name of the latest released version, 0.8.0. It has applications, and is the oldest peer of this version.</summary>
    public const string Latest = "9726a77";

    /// <summary>The versions whose programs run. Of the others, the tests have only the data.</summary>
    private static readonly ReleasedProgram[] All =
        [new("c8e89470bfde563b164674a8170ec73f77824cd0"), new("9726a771956663c11b77aab257b5fe7131cb6af8")];

    private static readonly string[] Sources =
        ["src", "Directory.Build.props", "Directory.Build.targets", "Directory.Packages.props"];

    // Only the server, compiled ahead for the runtime, because tests start it often. Native code would take minutes, and change no format.
    private static readonly string[] BuildArguments =
    [
        "publish", "src/Gache.Cli", "-c", "Release", "-o", "built", "-nologo", "-m:1", "-nodeReuse:false",
        "--use-current-runtime", "--no-self-contained", "-p:PublishReadyToRun=true",
        "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false", "-p:NuGetAudit=false",
        "-p:DebugType=none", "-p:TieredPGO=false", "-p:Nullable=annotations",
        "-p:LangVersion=14",
    ];

    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(15);

    private readonly string commit;
    private readonly Lazy<Task<string>> server;

    private ReleasedProgram(string commit)
    {
        this.commit = commit;
        server = new(FindOrBuildAsync);
    }

    /// <summary>Returns the version whose commit begins with <paramref name="name"/>.</summary>
    public static ReleasedProgram Named(string name) => All.Single(version => version.commit.StartsWith(name, StringComparison.Ordinal));

    /// <summary>Returns the path of the program.</summary>
    public Task<string> PathAsync() => server.Value;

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
        string settings = Path.Combine(work, "Directory.Build.props"); // the release's own .NET may not be installed
        string framework = $">net{Environment.Version.Major}.0<";
        await File.WriteAllTextAsync(
            settings, (await File.ReadAllTextAsync(settings)).Replace(">net10.0<", framework, StringComparison.Ordinal));
        await RunAsync($"The released version could not be built in {work}.", work, "dotnet", BuildArguments);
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
