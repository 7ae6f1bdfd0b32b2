using System.Collections.Immutable;
using System.Reflection.Metadata;

namespace Gache.Profile;

/// <summary>A method that the runtime named, with the type that defines it.</summary>
internal sealed record FoundMethod(DefinedType Type, ImmutableArray<TypeName> Arguments, MethodDefinitionHandle Handle);

/// <summary>Finds the methods that the runtime named in its text.</summary>
internal sealed class MethodSearch(Assemblies assemblies)
{
    /// <summary>
    /// Returns all methods with the same name, code length and number of parameters. There can be several: assemblies may share a copy of a
    /// type, and overloads may have the same length.
    /// </summary>
    public IReadOnlyList<FoundMethod> Find(MethodCounts counts)
    {
        var found = new List<FoundMethod>();
        foreach ((TypeName type, string method) in Splits(counts.Name))
        {
            string definition = type.IsConstructedGenericType ? type.GetGenericTypeDefinition().FullName : type.FullName;
            ImmutableArray<TypeName> arguments = type.IsConstructedGenericType ? type.GetGenericArguments() : [];
            foreach (DefinedType candidate in assemblies.Named(definition))
            {
                foreach (MethodDefinitionHandle handle in candidate.Reader.GetTypeDefinition(candidate.Handle).GetMethods())
                {
                    if (Fits(candidate, candidate.Reader.GetMethodDefinition(handle), method, counts)) found.Add(new FoundMethod(candidate, arguments, handle));
                }
            }

            if (found.Count > 0) break;
        }

        return found;
    }

    // A method's name may contain dots, so the last dot does not always end the type's name.
    private static IEnumerable<(TypeName Type, string Method)> Splits(string name)
    {
        int depth = 0;
        for (int i = name.Length - 1; i > 0; i--)
        {
            if (name[i] == ']') depth++;
            else if (name[i] == '[') depth--;
            else if (name[i] == '.' && depth == 0 && name[i - 1] != '.' && TypeName.TryParse(name.AsSpan(0, i), out TypeName? type)) yield return (type, name[(i + 1)..]);
        }
    }

    private static bool Fits(DefinedType type, MethodDefinition method, string name, MethodCounts counts) =>
        type.HasCode(method, name, counts.CodeBytes) && ParameterCount(type.Reader, method) == ParameterCount(counts.Signature);

    private static int ParameterCount(MetadataReader reader, MethodDefinition method)
    {
        BlobReader signature = reader.GetBlobReader(method.Signature);
        if (signature.ReadSignatureHeader().IsGeneric) signature.ReadCompressedInteger();
        return signature.ReadCompressedInteger();
    }

    private static int ParameterCount(string signature)
    {
        int open = signature.LastIndexOf("  (", StringComparison.Ordinal) + 3;
        if (signature[open] == ')') return 0;
        int depth = 0, count = 1;
        foreach (char c in signature.AsSpan(open))
        {
            if (c is '<' or '(' or '[') depth++;
            else if (c is '>' or ')' or ']') depth--;
            else if (c == ',' && depth == 0) count++;
        }

        return count;
    }
}
