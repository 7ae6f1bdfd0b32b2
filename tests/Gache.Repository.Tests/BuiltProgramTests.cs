using System.Runtime.Versioning;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks that a program which <c>./gache</c> has built still starts when its surroundings change.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class BuiltProgramTests : IAsyncLifetime
{
    private const string Nobody = "65534";
    private const UnixFileMode ForAll =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute | UnixFileMode.GroupRead | UnixFileMode.GroupExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    private readonly ShellScript script = ShellScript.Copy("gache", FakeSdk.Dotnet);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Built => Assert.Single(Directory.GetDirectories(Path.Combine(script.Folder, ".gache-build/bin")));

    private int Builds => script.Read("tools/builds").Split("building").Length - 1;

    /// <summary>Builds the program with a umask that shares nothing with other users.</summary>
    public async ValueTask InitializeAsync()
    {
        File.SetUnixFileMode(script.Folder, ForAll);
        Change("return 0;");
        Assert.Equal(3, (await script.RunAsync(Cancel, "/bin/sh", null, "-c", "umask 077; export LC_ALL=C; exec \"$0\"", script.Path)).Code);
    }

    [Fact]
    public async Task It_starts_silently_after_a_change_of_SDK_locale_user_and_home()
    {
        script.Write("tools/sdk/11.0.999/dotnet.dll", "");
        script.Write("tools/no-sdk", "");
        File.SetLastWriteTimeUtc(Path.Combine(script.Folder, "src/Gache.Server/Program.cs"), DateTime.UnixEpoch);

        (int code, string output, string errors) = await RunAsAnotherAsync("env", "-u", "HOME", "LC_ALL=C.UTF-8", script.Path, "-p", "8001");

        Assert.Equal((3, ""), (code, errors));
        Assert.Contains("|-p 8001|", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_starts_without_dotnet()
    {
        (int code, _, string errors) = await script.RunAsync(Cancel, "/usr/bin/env", null, $"PATH={PathWithoutDotnet()}", script.Path);

        Assert.Equal((3, ""), (code, errors));
    }

    [Fact]
    public async Task If_this_user_cannot_build_changed_sources_the_last_program_starts_and_one_line_says_so()
    {
        Change("return 1;");

        (int code, _, string errors) = await RunAsAnotherAsync(script.Path);

        Assert.Equal(3, code);
        Assert.Matches("^gache: the sources have changed, but cannot be built: .*cannot be written; starting the program that was built before\n$", errors);
    }

    [Fact]
    public async Task Without_dotnet_the_last_program_starts_although_sources_changed()
    {
        Change("return 1;");

        (int code, _, string errors) = await script.RunAsync(Cancel, "/usr/bin/env", null, $"PATH={PathWithoutDotnet()}", script.Path);

        Assert.Equal(3, code);
        Assert.Matches("^gache: the sources have changed, but cannot be built: there is no \"dotnet\" on the PATH; [^\n]*\n$", errors);
    }

    [Fact]
    public async Task With_a_wrong_SDK_the_last_program_starts_and_with_a_right_one_changed_sources_are_built()
    {
        Change("return 1;");
        script.Write("tools/no-sdk", "");
        (int code, _, string errors) = await script.RunAsync(Cancel);
        Assert.Equal(3, code);
        Assert.Matches("^gache: the sources have changed, but cannot be built: .*global.json; [^\n]*\n$", errors);

        File.Delete(Path.Combine(script.Tools, "no-sdk"));
        Assert.Equal(3, (await script.RunAsync(Cancel)).Code);
        Assert.Equal(2, Builds);
    }

    [Theory]
    [InlineData("error NU1301: Unable to load the service index", 3)]
    [InlineData("error CS1002: ; expected", 125)]
    [InlineData("error MSB4025: The project file could not be loaded", 125)]
    public async Task After_a_failed_build_the_last_program_starts_unless_the_sources_have_errors(string words, int expected)
    {
        Change("return 1;");
        script.Write("tools/broken", words);

        (int code, _, string errors) = await script.RunAsync(Cancel);

        Assert.Equal(expected, code);
        Assert.Equal(expected == 3, errors.Contains("starting the program that was built before", StringComparison.Ordinal));
        Assert.Equal(expected == 125, errors.Contains(words, StringComparison.Ordinal));
    }

    /// <summary>
    /// Without a C compiler the program needs the runtime. The runtime's own message fills a page, and its exit code means nothing to a
    /// service manager.
    /// </summary>
    [Fact]
    public async Task If_its_runtime_is_missing_too_one_line_says_so()
    {
        script.Write(Path.Combine(Built, "gache.dll"), "");
        script.Write(Path.Combine(Built, "gache"), "#!/bin/sh\nexit 131\n", isExecutable: true);

        (int code, _, string errors) = await script.RunAsync(Cancel, "/usr/bin/env", null, $"PATH={PathWithoutDotnet()}", script.Path);

        Assert.Equal(127, code);
        Assert.Contains(".NET runtime 11", Assert.Single(errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_program_and_without_a_way_to_build_one_line_says_what_to_do()
    {
        Directory.Delete(Path.Combine(script.Folder, ".gache-build"), recursive: true);

        (int code, _, string errors) = await RunAsAnotherAsync(script.Path);

        Assert.Equal(125, code);
        Assert.Contains($"{script.Path} --version", Assert.Single(errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_user_without_a_home_can_build()
    {
        Change("return 1;");

        Assert.Equal(3, (await script.RunAsync(Cancel, "/usr/bin/env", null, "-u", "HOME", script.Path)).Code);
        Assert.Equal(2, Builds);
    }

    public ValueTask DisposeAsync()
    {
        script.Dispose();
        return ValueTask.CompletedTask;
    }

    private void Change(string program) => script.Write("src/Gache.Server/Program.cs", program + "\n");

    /// <summary>Runs a command as a user that cannot write in the checkout.</summary>
    private async Task<(int Code, string Out, string Err)> RunAsAnotherAsync(params string[] command)
    {
        if (Environment.IsPrivilegedProcess)
            return await script.RunAsync(Cancel, "/usr/bin/setpriv", null, ["--reuid", Nobody, "--regid", Nobody, "--clear-groups", .. command]);

        // Only root can change to another user. Others remove their own right to write.
        string[] folders = [script.Folder, .. Directory.GetDirectories(script.Folder, ".gache-build*"), .. Directory.GetDirectories(script.Folder, "bin", SearchOption.AllDirectories)];
        foreach (string folder in folders) File.SetUnixFileMode(folder, ForAll & ~UnixFileMode.UserWrite);
        try
        {
            return await script.RunAsync(Cancel, "/usr/bin/env", null, command);
        }
        finally
        {
            foreach (string folder in folders) File.SetUnixFileMode(folder, ForAll);
        }
    }

    /// <summary>Returns a folder with all programs of the system except dotnet.</summary>
    private string PathWithoutDotnet()
    {
        string folder = Path.Combine(script.Folder, "path");
        Directory.CreateDirectory(folder);
        foreach (string program in Directory.GetFiles("/usr/bin").Concat(Directory.GetFiles("/bin")))
        {
            string link = Path.Combine(folder, Path.GetFileName(program));
            if (Path.GetFileName(program) != "dotnet" && !File.Exists(link)) File.CreateSymbolicLink(link, program);
        }

        return folder;
    }
}
