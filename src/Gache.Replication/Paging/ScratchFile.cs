using Gache.Log.Files;

namespace Gache.Replication.Paging;

/// <summary>Holds values in a file without a name. The first value creates that file. One thread at a time may use it.</summary>
/// <remarks>If the disk fails or gets short, it takes no further value. The tool then goes on in memory.</remarks>
/// <param name="space">The place of the file.</param>
public sealed class ScratchFile(ScratchSpace space) : IDisposable
{
    /// <summary>The file grows by this much between two checks of the free space.</summary>
    private const long StepBytes = 16 << 20;

    private IFile? file;
    private long length;
    private long checkedLength;
    private bool isFull;

    /// <summary>The path, for messages.</summary>
    public string Path => $"a scratch file in {space.Folder}";

    /// <summary>Appends a value, and returns its offset. Returns null if the value must stay in memory.</summary>
    public long? TryAppend(ReadOnlySpan<byte> value)
    {
        if (isFull) return null;
        try
        {
            long end = length + value.Length;
            isFull = end > checkedLength && !TryGrowTo(end + StepBytes);
            if (isFull) return null;
            (file ??= space.Create(0)).Write(length, value);
            length = end;
            return end - value.Length;
        }
        catch (FileFailedException)
        {
            isFull = true;
            return null;
        }
    }

    /// <summary>Fills a buffer. Returns false if the file ends before.</summary>
    public bool TryRead(long offset, Span<byte> into) => file!.Read(offset, into) == into.Length;

    /// <inheritdoc/>
    public void Dispose() => file?.Dispose();

    /// <summary>The tool's result will have these values, too. So at least as much space stays free as the file takes.</summary>
    private bool TryGrowTo(long bytes)
    {
        checkedLength = bytes;
        return (space with { ResultBytes = Math.Max(bytes, space.ResultBytes) }).HasRoomFor(bytes - length);
    }
}
