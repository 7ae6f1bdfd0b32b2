using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Deploy;

/// <summary>Checks the text of <c>deploy/docker/Dockerfile</c>. No image is built here.</summary>
[ShortForm]
public sealed class DockerfileTests
{
    private static readonly string[] Lines = File.ReadAllLines(Path.Combine(ServerBinary.Root, "deploy/docker/Dockerfile"));

    /// <summary>The user of the container, as <c>uid:gid</c>.</summary>
    public static string User => One("USER ");

    [Fact]
    public void The_images_are_of_the_framework_that_the_project_targets()
    {
        string[] from = [.. Lines.Where(line => line.StartsWith("FROM ", StringComparison.Ordinal)).Select(line => line.Split(' ').First(word => word.Contains('/')))];

        Assert.Equal(["mcr.microsoft.com/dotnet/sdk:11.0", "mcr.microsoft.com/dotnet/aspnet:11.0"], from.Distinct());
        Assert.Contains("<TargetFramework>net11.0</TargetFramework>", File.ReadAllText(Path.Combine(ServerBinary.Root, "Directory.Build.props")), StringComparison.Ordinal);
    }

    [Fact]
    public void It_publishes_an_existing_project_and_runs_its_program_as_an_unprivileged_user()
    {
        string publish = Assert.Single(Lines, line => line.Contains("dotnet publish", StringComparison.Ordinal));
        string project = publish.Split(' ').SkipWhile(word => word != "publish").Skip(1).First();

        Assert.True(File.Exists(Path.Combine(ServerBinary.Root, project)), project);
        Assert.Equal($"[\"/app/{Path.GetFileName(ServerBinary.Path)}\"]", One("ENTRYPOINT "));
        Assert.Matches("^[1-9][0-9]+:[1-9][0-9]+$", User);
        Assert.Contains($"RUN mkdir /data && chown {User} /data", Lines);
    }

    [Fact]
    public void Temporary_files_go_to_the_volume() => Assert.Contains("TMPDIR=/data", One("ENV ").Split(' '));

    /// <summary>Otherwise an ARM image would get an x64 program.</summary>
    [Fact]
    public void It_compiles_on_the_platform_of_the_builder_for_that_of_the_image()
    {
        string[] from = [.. Lines.Where(line => line.StartsWith("FROM ", StringComparison.Ordinal))];
        Assert.StartsWith("FROM --platform=$BUILDPLATFORM ", from[0], StringComparison.Ordinal);
        Assert.DoesNotContain("--platform", from[1], StringComparison.Ordinal);

        // The builder sets TARGETARCH only in a stage that declares it without a default.
        string[] build = Lines[Array.IndexOf(Lines, from[0])..Array.IndexOf(Lines, from[1])];
        Assert.Equal(["ARG TARGETARCH"], build.Where(line => line.StartsWith("ARG ", StringComparison.Ordinal)));
        string publish = Assert.Single(build, line => line.Contains("dotnet publish", StringComparison.Ordinal));
        Assert.Contains(" -a $TARGETARCH ", publish, StringComparison.Ordinal);
        Assert.DoesNotContain("linux-", publish, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Its_own_arguments_start_a_node_that_serves()
    {
        string[] arguments = JsonSerializer.Deserialize<string[]>(One("CMD "))!;
        await using var node = new DeployedNodes([new DeployedNode("single", arguments, [])], apiPort: 8000);

        await node.StartAsync();
        await node.AllServeAsync();
    }

    /// <summary>Returns an instruction of the default target, which is the last one.</summary>
    private static string One(string instruction) => Assert.Single(
        Lines[Array.FindLastIndex(Lines, static line => line.StartsWith("FROM ", StringComparison.Ordinal))..],
        line => line.StartsWith(instruction, StringComparison.Ordinal))[instruction.Length..];
}
