using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using Gache.Tests;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks what goes into the packages and the container image, and what must stay out.</summary>
[UnsupportedOSPlatform("windows")]
public sealed partial class PackageContentTests : IDisposable
{
    private const string Sdk = "#!/bin/sh\necho \"global-packages: ${0%/tools/dotnet}/cache/\"\n";

    private readonly ShellScript script = ShellScript.Copy("deploy/notices", Sdk);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_link_in_the_manual_of_the_packages_leads_to_a_file_of_it()
    {
        string manual = Path.Combine(script.Folder, "manual");
        (int code, _, string errors) = await script.RunAsync(Cancel, Path.Combine(Repository.Root, "deploy/manual"), null, manual);

        Assert.True(code == 0, errors);
        Assert.All(Repository.Files("*.md", "docs", "deploy"), page => Assert.True(File.Exists(Path.Combine(manual, page)), page));
        Assert.False(Directory.Exists(Path.Combine(manual, "src")));
        Assert.Empty(
            from page in Directory.GetFiles(manual, "*.md", SearchOption.AllDirectories)
            from link in FileLink().Matches(File.ReadAllText(page))
            where !File.Exists(Path.Combine(Path.GetDirectoryName(page)!, link.Groups[1].Value))
            select $"{page}: {link.Value}");
    }

    [Fact]
    public async Task The_notices_have_the_licence_of_each_library_and_refuse_a_library_without_one()
    {
        WriteLockFile("Server", "Own.Text");
        WriteLockFile("Cli", "Only.Named");
        WriteLockFile("Bench", "Build.Tool");
        script.Write("cache/own.text/1.0/own.text.nuspec", "<authors>Ann</authors>");
        script.Write("cache/own.text/1.0/lib/net11.0/Own.Text.dll", "");
        script.Write("cache/own.text/1.0/LICENSE.TXT", "the licence of Ann");
        script.Write("cache/own.text/1.0/Notices/NOTICES.txt", "the notices of Ann");
        script.Write("cache/only.named/1.0/only.named.nuspec", """<license type="expression">MIT</license><copyright>Bob</copyright>""");
        script.Write("cache/only.named/1.0/runtimes/linux-x64/native/named.so", "");
        script.Write("cache/build.tool/1.0/build.tool.nuspec", "");

        (int code, _, string errors) = await script.RunAsync(Cancel);
        Assert.Equal(69, code);
        Assert.Contains("the package Only.Named has no licence file", errors, StringComparison.Ordinal);

        script.Write("deploy/licenses/MIT.txt", Repository.Read("deploy/licenses/MIT.txt"));
        (code, string notices, errors) = await script.RunAsync(Cancel);
        Assert.True(code == 0, errors);
        string[] expected = ["Own.Text 1.0", "the licence of Ann", "the notices of Ann", "Copyright: Bob", "Permission is hereby granted"];
        Assert.All(expected, text => Assert.Contains(text, notices, StringComparison.Ordinal));
        Assert.DoesNotContain("Build.Tool", notices, StringComparison.Ordinal);
    }

    /// <summary>NuGet writes the platform of a build into the lock file.</summary>
    [ThoroughFact]
    public async Task A_build_for_installing_does_not_use_the_lock_files_of_the_repository()
    {
        string runtime = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        string[] arguments = ["msbuild", "src/Gache.Store", "-p:GacheInstalled=true", "-getProperty:NuGetLockFilePath", "-nodeReuse:false"];

        (int code, string path, string errors) = await script.RunAsync(Cancel, $"{runtime}/../../../dotnet", Repository.Root, arguments);

        Assert.True(code == 0, path + errors);
        Assert.StartsWith(Path.Combine(Repository.Root, "src/Gache.Store/obj/"), path, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("deploy/compose/cluster.key")]
    [InlineData("cluster.key")]
    [InlineData("ann.curl")]
    public async Task Secrets_of_the_manual_reach_neither_git_nor_the_builder_of_the_image(string secret)
    {
        script.Write(".gitignore", Repository.Read(".gitignore"));
        const string Ask = "unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE; git init -q && git check-ignore \"$0\"";
        Assert.Equal(0, (await script.RunAsync(Cancel, "/bin/sh", null, "-c", Ask, secret)).Code);

        string[] rules = [.. Repository.Read(".dockerignore").Split('\n').Where(line => line is not ("" or ['#', ..]))];
        Assert.Equal("*", rules[0]);
        Assert.Contains($"**/*{Path.GetExtension(secret)}", rules.Reverse().TakeWhile(rule => rule[0] != '!')); // the last rule wins
        Assert.Empty(Repository.Files("*.dockerignore", "deploy")); // such a file would replace the one at the root
    }

    public void Dispose() => script.Dispose();

    private void WriteLockFile(string program, string package) =>
        script.Write($"src/Gache.{program}/packages.lock.json", $"\"{package}\": {{\n  \"type\": \"Direct\",\n  \"resolved\": \"1.0\"\n}}\n");

    [GeneratedRegex(@"\]\(([^)#:]+)[)#]")]
    private static partial Regex FileLink();
}
