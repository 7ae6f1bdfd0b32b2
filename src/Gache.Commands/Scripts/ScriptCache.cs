using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Commands.Scripts;

/// <summary>The compiled scripts of one node, by their scopes and hashes (P13). Any thread may use it.</summary>
/// <param name="budget">Limits their memory (P10). Beyond it, those go that were not used for the longest time.</param>
/// <param name="compiling">Limits the memory of the scripts that are being compiled.</param>
public sealed class ScriptCache(ByteBudget budget, ByteBudget compiling)
{
    /// <summary>A text of up to this many bytes is compiled in no time, and needs no budget for that.</summary>
    public const int SmallBytes = 4 * 1024;

    /// <summary>The text of <see cref="Busy"/>, without its code.</summary>
    public const string BusyDetail = "too many large scripts are being compiled; nothing was done";

    /// <summary>The most memory that compiling takes for a byte of text.</summary>
    private const int BytesOfCompiling = 100;

    /// <summary>The key of an entry is the hash in lower case, and the id of the application.</summary>
    private const int KeyBytes = Script.HashBytes + sizeof(int);

    private readonly Lock gate = new();
    private readonly ConcurrentDictionary<byte[], Entry> entries = new(ByteKeys.Instance);
    private readonly Queue<Entry> oldestFirst = new();

    /// <summary>The error if other scripts hold the memory for compiling.</summary>
    public static RespError Busy { get; } = new(ErrorKind.Overloaded, $"TRYAGAIN {BusyDetail}");

    /// <summary>The number of scripts.</summary>
    public int Count => entries.Count;

    /// <summary>Their memory, in bytes.</summary>
    public long Bytes => budget.Taken;

    /// <summary>Finds a script or a library by its hash, in upper or lower case. Returns null if it is not here.</summary>
    public Script? Find(Scope scope, ReadOnlySpan<byte> hash, bool isLibrary = false)
    {
        Span<byte> key = stackalloc byte[KeyBytes];
        if (!TryWriteKey(scope, hash, key)) return null;
        if (!entries.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out Entry? entry)) return null;
        if (!entry.WasUsed) entry.WasUsed = true;
        return (entry.Script.LibraryName is not null) == isLibrary ? entry.Script : null;
    }

    /// <summary>Returns the script with this text. Compiles it if it is not here, and keeps it if it has no error.</summary>
    public Script Load(Scope scope, ReadOnlySpan<byte> text, bool isLibrary = false)
    {
        if (Find(scope, Script.HashOf(text), isLibrary) is { } known && text.SequenceEqual(known.Text)) return known;
        Script script = Compile(text, isLibrary);
        byte[] key = new byte[KeyBytes];
        if (script.Error is not null || script.Bytes > budget.LimitBytes || !TryWriteKey(scope, script.Hash, key)) return script;
        lock (gate)
        {
            if (entries.ContainsKey(key)) return script;
            while (!budget.TryTake(script.Bytes))
                if (!TryRemoveOne()) return script;

            oldestFirst.Enqueue(entries[key] = new Entry(scope, key, script));
        }

        return script;
    }

    /// <summary>Forgets the scripts of a scope.</summary>
    public void Clear(Scope scope)
    {
        lock (gate)
        {
            for (int left = oldestFirst.Count; left > 0; left--)
            {
                Entry entry = oldestFirst.Dequeue();
                if (scope.Includes(entry.Scope)) Remove(entry);
                else oldestFirst.Enqueue(entry);
            }
        }
    }

    private static bool TryWriteKey(Scope scope, ReadOnlySpan<byte> hash, Span<byte> key)
    {
        BinaryPrimitives.WriteInt32LittleEndian(key[Script.HashBytes..], scope.Application);
        return hash.Length == Script.HashBytes && Ascii.ToLower(hash, key, out _) == System.Buffers.OperationStatus.Done;
    }

    private Script Compile(ReadOnlySpan<byte> text, bool isLibrary)
    {
        long maxBytes = Math.Clamp(compiling.LimitBytes / BytesOfCompiling, SmallBytes, Script.MaxBytes);
        if (text.Length > maxBytes)
            return Script.Failed(new(ErrorKind.ScriptTooLarge, $"ERR the script is too large: this node accepts at most {maxBytes} bytes"));

        using var share = new BudgetShare(compiling);
        bool hasMemory = text.Length <= SmallBytes || share.TryGrow((long)text.Length * BytesOfCompiling);
        return !hasMemory ? Script.Failed(Busy) : isLibrary ? Script.CompileLibrary(text) : Script.Compile(text);
    }

    /// <summary>Removes the oldest script that was not used since the last search passed it. Returns false if there is none.</summary>
    private bool TryRemoveOne()
    {
        for (int left = oldestFirst.Count; oldestFirst.TryDequeue(out Entry? entry); left--)
        {
            if (!entry.WasUsed || left == 0)
            {
                Remove(entry);
                return true;
            }

            entry.WasUsed = false;
            oldestFirst.Enqueue(entry);
        }

        return false;
    }

    private void Remove(Entry entry)
    {
        entries.TryRemove(entry.Key, out _);
        budget.Return(entry.Script.Bytes);
    }

    private sealed class Entry(Scope scope, byte[] key, Script script)
    {
        public Scope Scope => scope;

        public byte[] Key => key;

        public Script Script => script;

        public bool WasUsed { get; set; }
    }
}
