using Gache.Lua.Compiler;
using Gache.Lua.Execution;

namespace Gache.Lua;

/// <summary>A compiled script. It is immutable, so runs on several threads can share it.</summary>
public sealed class LuaChunk
{
    /// <summary>The units of work that <see cref="Compile"/> takes for a byte of the densest source.</summary>
    public const int WorkPerSourceByte = 400;

    private LuaChunk(ReadOnlySpan<byte> source, string name)
    {
        Name = name;
        var parser = new ChunkParser(source, this);
        Prototype main = parser.ParseChunk();
        Main = new LuaFunction(main, []);
        Constants = parser.Constants.ToArray();
        SizeInBytes = main.SizeInBytes + parser.Constants.SizeInBytes;
    }

    /// <summary>Gets roughly how much memory the chunk holds. It keeps no reference to the source.</summary>
    public long SizeInBytes { get; }

    internal string Name { get; }

    internal LuaFunction Main { get; }

    internal LuaValue[] Constants { get; }

    /// <summary>Compiles source text, in time and memory that are linear in its length. A binary chunk is a syntax error.</summary>
    /// <param name="source">The script.</param>
    /// <param name="name">The name before the line in error messages, such as <c>user_script</c>.</param>
    /// <exception cref="LuaErrorException">The source has a syntax error.</exception>
    public static LuaChunk Compile(ReadOnlySpan<byte> source, string name) => new(source, name);
}
