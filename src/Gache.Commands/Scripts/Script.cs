using System.Security.Cryptography;
using System.Text;
using Gache.Commands.Scripts.Functions;
using Gache.Lua;

namespace Gache.Commands.Scripts;

/// <summary>A compiled script or library of functions, or the error that stands in its place. Any thread may run it.</summary>
public sealed class Script
{
    /// <summary>The longest script, in bytes.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>The length of a script's hash, in hexadecimal digits.</summary>
    public const int HashBytes = 40;

    private const string Name = "user_script";

    /// <summary>Upstash's flag. It permits a server to lock only the named keys, so running the script alone obeys it.</summary>
    private const string KeyLocking = "allow-key-locking";

    /// <summary>The flags of scripts and functions. Their order is a part of the format of <see cref="LibraryEntry"/>.</summary>
    internal static readonly string[] KnownFlags = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

    private int runs;

    private Script(byte[] hash, byte[] text) => (Hash, Text) = (hash, text);

    /// <summary>Stands for a hash that no node knows.</summary>
    public static Script Missing { get; } = Failed("NOSCRIPT No matching script. Please use EVAL.");

    /// <summary>The SHA-1 of the text, in lower-case hexadecimal digits.</summary>
    public byte[] Hash { get; }

    /// <summary>The text.</summary>
    public byte[] Text { get; }

    /// <summary>The reply to a command with this script, if it cannot run; else null.</summary>
    public RespError? Error { get; private init; }

    /// <summary>The memory that the script holds, in bytes.</summary>
    public long Bytes => 256 + Text.Length + (Chunk?.SizeInBytes ?? 0);

    /// <summary>True if the script's first line says that it changes no keys.</summary>
    internal bool IsReadOnly { get; private init; }

    /// <summary>The name if this is a library of functions; else null.</summary>
    internal string? LibraryName { get; private init; }

    /// <summary>The compiled text; null if there is an <see cref="Error"/>.</summary>
    internal LuaChunk? Chunk { get; private init; }

    /// <summary>Returns a script that cannot run.</summary>
    public static Script Failed(RespError error) => new([], []) { Error = error };

    /// <summary>Returns the SHA-1 of bytes, in lower-case hexadecimal digits.</summary>
    public static byte[] HashOf(ReadOnlySpan<byte> text)
    {
        Span<byte> hash = stackalloc byte[SHA1.HashSizeInBytes];
#pragma warning disable CA5350 // The protocol names scripts by SHA-1. A script runs with the rights of its caller, whoever has sent it.
        SHA1.HashData(text, hash);
#pragma warning restore CA5350
        byte[] digits = new byte[HashBytes];
        Convert.TryToHexStringLower(hash, digits, out _);
        return digits;
    }

    /// <summary>Compiles a script. That takes up to a tenth of a second for one of <see cref="MaxBytes"/>.</summary>
    public static Script Compile(ReadOnlySpan<byte> text)
    {
        // The line end stays, so that errors name the right line.
        ReadOnlySpan<byte> body = WithoutByteOrderMark(text);
        int headBytes = body.StartsWith("#!"u8) ? body.IndexOf((byte)'\n') : 0;
        bool isReadOnly = false;
        if (headBytes < 0) return Failed("ERR Invalid script shebang");
        if (headBytes > 0 && ErrorOfHead(Encoding.UTF8.GetString(body[..headBytes]), out isReadOnly) is { } error) return Failed(error);
        try
        {
            return new Script(HashOf(text), text.ToArray()) { Chunk = LuaChunk.Compile(body[headBytes..], Name), IsReadOnly = isReadOnly };
        }
        catch (LuaErrorException wrong)
        {
            return Failed($"ERR Error compiling script (new function): {wrong.Message}");
        }
    }

    /// <summary>Compiles a library of functions, and does not run it.</summary>
    public static Script CompileLibrary(ReadOnlySpan<byte> text)
    {
        if (LibraryHead.Read(text, out string name, out ReadOnlySpan<byte> body) is { } error) return Failed(error);
        try
        {
            return new Script(HashOf(text), text.ToArray()) { Chunk = LuaChunk.Compile(body, "user_function"), LibraryName = name };
        }
        catch (LuaErrorException wrong)
        {
            return Failed($"ERR Error compiling function: {wrong.Message}");
        }
    }

    /// <summary>Removes the mark with which editors on Windows may begin a file.</summary>
    internal static ReadOnlySpan<byte> WithoutByteOrderMark(ReadOnlySpan<byte> text) =>
        text.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text;

    /// <summary>Returns a seed for <c>math.random</c>. Scripts make names from it, so no two runs may get the same numbers.</summary>
    internal int NextSeed(ulong date) =>
        (int)(((date * 0x9E37_79B9_7F4A_7C15) >> 32) + ((uint)Interlocked.Increment(ref runs) * 0x85EB_CA6B));

    /// <summary>Reads a first line such as <c>#!lua flags=no-writes</c>.</summary>
    private static string? ErrorOfHead(string line, out bool isReadOnly)
    {
        isReadOnly = false;
        string[] parts = line.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
        if (parts[0] != "#!lua") return $"ERR Unexpected engine in script shebang: {parts[0]}";
        foreach (string option in parts.Skip(1))
        {
            if (!option.StartsWith("flags=", StringComparison.Ordinal)) return $"ERR Unknown lua shebang option: {option}";
            string[] flags = option["flags=".Length..].Split(',', StringSplitOptions.RemoveEmptyEntries);
            if (flags.Except([.. KnownFlags, KeyLocking]).FirstOrDefault() is { } unknown)
                return $"ERR Unexpected flag in script shebang: {unknown}";
            isReadOnly |= flags.Contains("no-writes");
        }

        return null;
    }
}
