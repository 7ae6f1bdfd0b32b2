using System.Runtime.InteropServices;
using Gache.Store.Memory;

namespace Gache.Store.Paging;

/// <summary>The native buffers of reads. Any thread may use it.</summary>
/// <remarks>Many threads take turns as the store's owner. With malloc alone, each of them would keep the memory of its own peak.</remarks>
internal sealed unsafe class ReadBuffers
{
    private readonly Stack<nint> spares = new(); // of the size of a leaf
    private bool keepsSpares;

    /// <summary>Returns the memory that a buffer of a length takes, in bytes.</summary>
    public static int SizeOf(int bytes) => Math.Max(bytes, LeafImages.MaxBytes);

    public byte* Take(int bytes)
    {
        if (bytes > LeafImages.MaxBytes) return Pages.Take(bytes);
        lock (spares)
        {
            keepsSpares = true;
            return spares.TryPop(out nint spare) ? (byte*)spare : (byte*)NativeMemory.Alloc(LeafImages.MaxBytes);
        }
    }

    public void Return(byte* buffer, int bytes)
    {
        if (bytes > LeafImages.MaxBytes)
        {
            Pages.Free(buffer, bytes);
            return;
        }

        lock (spares)
        {
            if (keepsSpares) spares.Push((nint)buffer);
            else NativeMemory.Free(buffer);
        }
    }

    /// <summary>Frees the spare buffers beyond a size.</summary>
    public void Trim(long keptBytes)
    {
        lock (spares)
        {
            while ((long)spares.Count * LeafImages.MaxBytes > keptBytes) NativeMemory.Free((void*)spares.Pop());
        }
    }

    /// <summary>Frees the spare buffers, and all that come back until the next one is taken.</summary>
    public void Clear()
    {
        lock (spares)
        {
            keepsSpares = false;
            Trim(0);
        }
    }
}
