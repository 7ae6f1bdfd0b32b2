using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks that the profile for the server's compiler matches the present code.</summary>
public sealed class ProfileTests
{
    [Fact]
    public void Most_methods_of_the_profile_are_still_there()
    {
        string[] profiled = [.. ReferencesOf(Path.Combine(Repository.Root, "src/Gache.Cli/gache.mibc"))];
        HashSet<string> present = [.. Directory.EnumerateFiles(Repository.BuiltServer, "*ache*.dll").SelectMany(DefinitionsOf)];
        string[] gone = [.. profiled.Where(method => !present.Contains(method))];

        Assert.True(profiled.Length > 100, $"the profile has {profiled.Length} methods of the server");
        Assert.True(gone.Length * 4 < profiled.Length, $"{gone.Length} of {profiled.Length} methods are gone, as {string.Join(", ", gone.Take(5))}: make a new profile with bench/profile");
    }

    /// <summary>
    /// Returns the server's own methods that an assembly refers to, as <c>Type::Method</c>, without those of generic types.
    /// </summary>
    private static List<string> ReferencesOf(string path)
    {
        using var file = new PEReader(File.OpenRead(path));
        MetadataReader reader = file.GetMetadataReader();
        return
        [
            .. reader.MemberReferences.Select(reader.GetMemberReference).Where(member => member.Parent.Kind == HandleKind.TypeReference)
                .Select(member => (Type: reader.GetTypeReference((TypeReferenceHandle)member.Parent), member.Name))
                .Where(member => reader.GetString(member.Type.Namespace).StartsWith("Gache.", StringComparison.Ordinal))
                .Select(member => Name(reader, member.Type.Namespace, member.Type.Name, member.Name)).Distinct(),
        ];
    }

    private static List<string> DefinitionsOf(string path)
    {
        using var file = new PEReader(File.OpenRead(path));
        MetadataReader reader = file.GetMetadataReader();
        return
        [
            .. reader.TypeDefinitions.Select(reader.GetTypeDefinition)
                .SelectMany(type => type.GetMethods().Select(method => Name(reader, type.Namespace, type.Name, reader.GetMethodDefinition(method).Name))),
        ];
    }

    private static string Name(MetadataReader reader, StringHandle space, StringHandle type, StringHandle method) =>
        $"{reader.GetString(space)}.{reader.GetString(type)}::{reader.GetString(method)}";
}
