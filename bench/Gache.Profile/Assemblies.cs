using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace Gache.Profile;

/// <summary>A type and the file that defines it.</summary>
internal sealed record DefinedType(PEReader File, MetadataReader Reader, TypeDefinitionHandle Handle)
{
    public string Assembly => Reader.GetString(Reader.GetAssemblyDefinition().Name);

    /// <summary>Returns true if a method of this type has this name, and code of this length.</summary>
    public bool HasCode(MethodDefinition method, string name, int codeBytes) =>
        method.RelativeVirtualAddress != 0 && Reader.StringComparer.Equals(method.Name, name)
        && File.GetMethodBody(method.RelativeVirtualAddress).GetILReader().Length == codeBytes;
}

/// <summary>The types of all assemblies of the server, by the names that the runtime uses.</summary>
internal sealed class Assemblies : IDisposable
{
    private readonly List<PEReader> files = [];
    private readonly Dictionary<string, List<DefinedType>> types = [];

    /// <summary>Reads the assemblies in these folders.</summary>
    public Assemblies(IEnumerable<string> folders)
    {
        foreach (string path in folders.SelectMany(folder => Directory.EnumerateFiles(folder, "*.dll")).DistinctBy(Path.GetFileName))
        {
            var file = new PEReader(File.OpenRead(path));
            files.Add(file);
            if (file.HasMetadata) Add(file, file.GetMetadataReader());
        }
    }

    /// <summary>Returns all types with this name. Several assemblies may have an internal type of the same name.</summary>
    public IReadOnlyList<DefinedType> Named(string name) => types.TryGetValue(name, out List<DefinedType>? found) ? found : [];

    public void Dispose() => files.ForEach(file => file.Dispose());

    private void Add(PEReader file, MetadataReader reader)
    {
        if (!reader.IsAssembly) return;
        foreach (TypeDefinitionHandle handle in reader.TypeDefinitions)
        {
            string name = NameOf(reader, handle);
            if (!types.TryGetValue(name, out List<DefinedType>? same)) types[name] = same = [];
            same.Add(new DefinedType(file, reader, handle));
        }
    }

    /// <summary>Returns the name that the runtime uses for a type.</summary>
    public static string NameOf(MetadataReader reader, TypeDefinitionHandle handle)
    {
        TypeDefinition type = reader.GetTypeDefinition(handle);
        string name = reader.GetString(type.Name);
        if (type.IsNested) return $"{NameOf(reader, type.GetDeclaringType())}+{name}";
        return type.Namespace.IsNil ? name : $"{reader.GetString(type.Namespace)}.{name}";
    }
}
