using Gache.Log.Files;
using Gache.Store.Overflow;

namespace Gache.Replication.Overflow;

/// <summary>The place for the large values that a tool does not hold in memory.</summary>
/// <param name="Files">The file system.</param>
/// <param name="Folder">The directory of the scratch files.</param>
public sealed record ScratchSpace(IFileSystem Files, string Folder)
{
    /// <summary>The directory that <c>TMPDIR</c> names, for a tool that writes no local files of its own.</summary>
    public static ScratchSpace Temporary => new(RealFileSystem.Instance, Path.GetTempPath());

    /// <summary>The memory for large values, in bytes.</summary>
    public long MemoryBytes { get; init; } = 256 << 20;

    /// <summary>The disk space that the tool's result needs, in bytes; 0 if it is unknown.</summary>
    public long ResultBytes { get; init; }
}

/// <summary>Holds values in a file without a name. The first value creates that file. One thread at a time may use it.</summary>
/// <remarks>If the disk fails or gets short, it takes no further value. The tool then goes on in memory.</remarks>
/// <param name="space">The place of the file.</param>
public sealed class ScratchFile(ScratchSpace space) : ValueSpool, IDisposable
{
    /// <summary>A node may use the same disk, and needs this much for its log.</summary>
    private const long ReservedBytes = 64 << 20;

    /// <summary>The file grows by this much between two checks of the free space.</summary>
    private const long StepBytes = 16 << 20;

    private IFile? file;
    private long length;
    private long checkedLength;
    private bool isFull;

    /// <inheritdoc/>
    public override string Path => $"a scratch file in {space.Folder}";

    /// <inheritdoc/>
    public override long? TryAppend(ReadOnlySpan<byte> value)
    {
        if (isFull) return null;
        try
        {
            long end = length + value.Length;
            isFull = end > checkedLength && !TryGrowTo(end + StepBytes);
            if (isFull) return null;
            (file ??= Create()).Write(length, value);
            length = end;
            return end - value.Length;
        }
        catch (FileFailedException)
        {
            isFull = true;
            return null;
        }
    }

    /// <inheritdoc/>
    public override bool TryRead(long offset, Span<byte> into) => file!.Read(offset, into) == into.Length;

    /// <summary>Releases the creator's reference. Call this once.</summary>
    public void Dispose() => Release();

    /// <inheritdoc/>
    protected override void Close() => file?.Dispose();

    /// <summary>The tool's result will have these values, too. So at least as much space stays free as the file takes.</summary>
    private bool TryGrowTo(long bytes)
    {
        checkedLength = bytes;
        return space.Files.FreeBytes(space.Folder) - (bytes - length) >= Math.Max(bytes, space.ResultBytes) + ReservedBytes;
    }

    private IFile Create()
    {
        string path = System.IO.Path.Combine(space.Folder, $"gache-scratch-{System.IO.Path.GetRandomFileName()}");
        file = space.Files.Create(path, 0);
        space.Files.Delete(path);
        return file;
    }
}
