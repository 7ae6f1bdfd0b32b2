using System.Globalization;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Gache.Profile;

/// <summary>The list of gache's own methods in a profile, with the length that their code had. It is the profile's only resource.</summary>
/// <remarks>Counts belong to offsets in the code. The compiler silently drops those of a method that is gone or has changed.</remarks>
internal sealed class ProfiledMethods
{
    /// <summary>A profile matches the code if at most one in so many methods is gone or has changed.</summary>
    private const int OneOutdatedIn = 20;

    private readonly SortedSet<string> lines = new(StringComparer.Ordinal); // type, method and length, with tabs between them

    /// <summary>Compares a profile with the code. Returns null if they match, and otherwise what is wrong.</summary>
    public static string? FindMismatch(string profile, Assemblies assemblies)
    {
        string[] profiled = Read(profile);
        if (profiled.Length == 0) return "the profile lists none of gache's methods";
        string[][] outdated = [.. profiled.Select(static line => line.Split('\t')).Where(method => !IsPresent(method, assemblies))];
        if (outdated.Length * OneOutdatedIn <= profiled.Length) return null;
        string examples = string.Join(", ", outdated.Take(3).Select(static method => $"{method[0]}.{method[1]}"));
        return $"{outdated.Length} of the profile's {profiled.Length} methods are gone or have changed, such as {examples}";
    }

    /// <summary>Adds a method if it is gache's own.</summary>
    public void Add(FoundMethod method, int codeBytes)
    {
        (MetadataReader reader, DefinedType type) = (method.Type.Reader, method.Type);
        if (!type.Assembly.StartsWith("gache", StringComparison.OrdinalIgnoreCase)) return;
        string name = reader.GetString(reader.GetMethodDefinition(method.Handle).Name);
        lines.Add(string.Create(CultureInfo.InvariantCulture, $"{Assemblies.NameOf(reader, type.Handle)}\t{name}\t{codeBytes}"));
    }

    /// <summary>Declares the resource, and returns its bytes.</summary>
    public BlobBuilder WriteTo(MetadataBuilder metadata)
    {
        metadata.AddManifestResource(ManifestResourceAttributes.Private, metadata.GetOrAddString("methods"), default, offset: 0);
        var text = new BlobBuilder();
        text.WriteUTF8(string.Join('\n', lines));
        var resource = new BlobBuilder();
        resource.WriteInt32(text.Count);
        resource.LinkSuffix(text);
        return resource;
    }

    private static string[] Read(string profile)
    {
        using var file = new PEReader(File.OpenRead(profile));
        DirectoryEntry resources = file.PEHeaders.CorHeader!.ResourcesDirectory;
        if (resources.Size == 0) return [];
        BlobReader resource = file.GetSectionData(resources.RelativeVirtualAddress).GetReader();
        return resource.ReadUTF8(resource.ReadInt32()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static bool IsPresent(string[] method, Assemblies assemblies)
    {
        int codeBytes = int.Parse(method[2], CultureInfo.InvariantCulture);
        return assemblies.Named(method[0]).Any(type => type.Reader.GetTypeDefinition(type.Handle).GetMethods()
            .Any(handle => type.HasCode(type.Reader.GetMethodDefinition(handle), method[1], codeBytes)));
    }
}
