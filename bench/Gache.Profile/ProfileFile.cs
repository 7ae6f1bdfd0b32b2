using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Gache.Profile;

/// <summary>
/// Writes a profile in the native compiler's format: an assembly whose methods are lists (dotnet/runtime, MIbcProfileParser.cs).
/// </summary>
internal sealed class ProfileFile
{
    private const int OfEach = 0b1111; // each place has its own offset, kind, number of values and extra value
    private const int HandlesOfTypes = 3;
    private const int HandlesOfMethods = 4;

    private readonly MetadataBuilder metadata = new();
    private readonly BlobBuilder code = new();
    private readonly MethodBodyStreamEncoder bodies;
    private readonly SortedDictionary<string, InstructionEncoder> lists = new(StringComparer.Ordinal);
    private readonly ProfiledMethods own = new();
    private readonly BlobHandle signature;
    private readonly References references;

    public ProfileFile(Assemblies assemblies)
    {
        bodies = new MethodBodyStreamEncoder(code);
        references = new References(metadata, assemblies);
        var blob = new BlobBuilder();
        new BlobEncoder(blob).MethodSignature().Parameters(0, returns => returns.Void(), _ => { });
        signature = metadata.GetOrAddBlob(blob);
        metadata.AddModule(0, metadata.GetOrAddString("gache.mibc"), metadata.GetOrAddGuid(Guid.Empty), default, default);
        metadata.AddAssembly(metadata.GetOrAddString("gache.mibc"), new Version(0, 0, 0, 0), default, default, default, AssemblyHashAlgorithm.None);
        metadata.AddTypeDefinition(default, default, metadata.GetOrAddString("<Module>"), default, MetadataTokens.FieldDefinitionHandle(1), MetadataTokens.MethodDefinitionHandle(1));
    }

    /// <summary>Adds a method's counts. Returns false if the method cannot be referred to.</summary>
    public bool TryAdd(FoundMethod method, MethodCounts counts)
    {
        if (references.Method(method.Type, method.Arguments, method.Handle) is not { } handle) return false;
        if (!lists.TryGetValue(method.Type.Assembly, out InstructionEncoder list)) lists[method.Type.Assembly] = list = new InstructionEncoder(new BlobBuilder());
        Token(list, handle);
        Text(list, "InstrumentationDataStart");
        foreach (Counted counted in counts.All) Add(list, counted);
        Text(list, "InstrumentationDataEnd");
        list.OpCode(ILOpCode.Pop);
        own.Add(method, counts.CodeBytes);
        return true;
    }

    /// <summary>Writes the file.</summary>
    public void Write(string path)
    {
        var dictionary = new InstructionEncoder(new BlobBuilder());
        foreach ((string assembly, InstructionEncoder list) in lists)
        {
            Text(dictionary, $"{assembly};");
            Token(dictionary, Method(assembly, list));
            dictionary.OpCode(ILOpCode.Pop);
        }

        Method("AssemblyDictionary", dictionary);
        var image = new BlobBuilder();
        BlobBuilder resource = own.WriteTo(metadata);
        var header = new PEHeaderBuilder(imageCharacteristics: Characteristics.Dll);
        new ManagedPEBuilder(header, new MetadataRootBuilder(metadata), code,
                managedResources: resource, deterministicIdProvider: _ => default)
            .Serialize(image);
        using FileStream file = File.Create(path);
        image.WriteContentTo(file);
    }

    private void Add(InstructionEncoder list, Counted counted)
    {
        int shape = counted.Kind & 0xF;
        if (shape == HandlesOfMethods) return; // the compiler ignores delegates
        foreach (int number in (int[])[OfEach, counted.Offset, counted.Kind, counted.Values.Count, counted.Other]) list.LoadConstantI4(number);
        foreach (object? value in counted.Values)
        {
            if (shape != HandlesOfTypes) Number(list, (long)value!);
            else if (value is string name && TypeName.TryParse(name, out TypeName? parsed) && references.Type(parsed) is { } type) Token(list, type);
            else list.LoadConstantI4(value is null ? 0 : 1); // 1 means another type
        }
    }

    private static void Number(InstructionEncoder list, long value)
    {
        if (value == (int)value) list.LoadConstantI4((int)value);
        else list.LoadConstantI8(value);
    }

    private void Text(InstructionEncoder list, string text) => list.LoadString(metadata.GetOrAddUserString(text));

    private static void Token(InstructionEncoder list, EntityHandle handle)
    {
        list.OpCode(ILOpCode.Ldtoken);
        list.Token(handle);
    }

    private MethodDefinitionHandle Method(string name, InstructionEncoder list)
    {
        list.OpCode(ILOpCode.Ret);
        int body = bodies.AddMethodBody(list, maxStack: 8);
        return metadata.AddMethodDefinition(MethodAttributes.Public | MethodAttributes.Static, MethodImplAttributes.IL, metadata.GetOrAddString(name), signature, body, MetadataTokens.ParameterHandle(1));
    }
}
