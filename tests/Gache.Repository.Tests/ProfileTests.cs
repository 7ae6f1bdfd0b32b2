using System.Reflection;
using Gache.Profile;
using Gache.Raft;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>A release needs a compiler profile that matches the code.</summary>
public sealed class ProfileTests : IDisposable
{
    private const int Methods = 40;

    private readonly string profile = Path.GetTempFileName();
    private readonly Assemblies present = new([AppContext.BaseDirectory]);

    public void Dispose()
    {
        present.Dispose();
        File.Delete(profile);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_profile_matches_while_few_of_its_methods_have_changed(int changed)
    {
        WriteProfile(Methods, changed);
        Assert.Null(ProfiledMethods.FindMismatch(profile, present));
    }

    [Fact]
    public void A_profile_is_outdated_when_more_than_a_twentieth_of_its_methods_have_changed()
    {
        WriteProfile(Methods, changed: 3);
        Assert.StartsWith("3 of the profile's 40 methods are gone or have changed", ProfiledMethods.FindMismatch(profile, present));
    }

    [Fact]
    public void A_profile_is_outdated_when_its_methods_are_gone()
    {
        WriteProfile(Methods, changed: 0);
        using var none = new Assemblies([]);
        Assert.StartsWith("40 of the profile's 40 methods", ProfiledMethods.FindMismatch(profile, none));
    }

    [Fact]
    public void A_profile_without_methods_of_gache_does_not_match()
    {
        WriteProfile(methods: 0, changed: 0);
        Assert.Equal("the profile lists none of gache's methods", ProfiledMethods.FindMismatch(profile, present));
    }

    [Theory]
    [InlineData(0, "--check\npackage\n")]
    [InlineData(1, "--check\n")]
    public async Task A_release_builds_its_packages_only_with_a_matching_profile(int codeOfCheck, string calls)
    {
        using ShellScript script = ShellScript.Copy(".ci/release", dotnet: "");
        script.Write(".ci/version", "#!/bin/sh\necho 1.2.3\n", isExecutable: true);
        script.Write("bench/profile", $"#!/bin/sh\necho \"$1\" >>calls\nexit {codeOfCheck}\n", isExecutable: true);
        script.Write("gache", "#!/bin/sh\necho \"$1\" >>calls\nmkdir -p \"$3\" && touch \"$3/gache.deb\"\n", isExecutable: true);

        (int code, _, _) = await script.RunAsync(TestContext.Current.CancellationToken, arguments: ["packages", "v1.2.3"]);

        Assert.Equal((codeOfCheck, calls), (code, script.Read("calls")));
    }

    /// <summary>Writes a profile with methods of the core. The first ones had longer code when they were counted.</summary>
    private void WriteProfile(int methods, int changed)
    {
        var file = new ProfileFile(present);
        var search = new MethodSearch(present);
        IEnumerable<MethodInfo> ofCore = typeof(RaftCore)
            .GetMethods(BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .DistinctBy(static method => method.Name);
        foreach ((int index, MethodInfo method) in ofCore.Take(methods).Index())
        {
            string signature = $"void  ({string.Join(',', method.GetParameters().Select(static _ => "int"))})";
            int codeBytes = method.GetMethodBody()!.GetILAsByteArray()!.Length;
            var counts = new MethodCounts($"{typeof(RaftCore).FullName}.{method.Name}", signature, codeBytes, []);
            Assert.True(file.TryAdd(search.Find(counts)[0], index < changed ? counts with { CodeBytes = codeBytes + 10_000 } : counts));
        }

        file.Write(profile);
    }
}
