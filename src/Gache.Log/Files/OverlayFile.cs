namespace Gache.Log.Files;

/// <summary>The content of a file in an <see cref="OverlayFileSystem"/>: the pages that differ from the file on the disk below.</summary>
/// <param name="pathBelow">The path of the file on the disk below, or null if the file was created here.</param>
/// <param name="length">The size in bytes.</param>
internal sealed class OverlayContent(string? pathBelow, long length)
{
    public string? PathBelow => pathBelow;

    public long Length { get; set; } = length;

    public Dictionary<long, byte[]> Pages { get; } = [];
}

/// <summary>An open file of an <see cref="OverlayFileSystem"/>.</summary>
internal sealed class OverlayFile(string path, OverlayContent content, IFile? below) : IFile
{
    private const int PageBytes = 64 << 10;

    public string Path => path;

    public long Length => content.Length;

    public long WrittenLength => Length;

    public int Read(long offset, Span<byte> into)
    {
        int length = (int)Math.Clamp(content.Length - offset, 0, into.Length);
        for (int done = 0; done < length;)
        {
            long page = (offset + done) / PageBytes;
            int start = (int)((offset + done) % PageBytes);
            Span<byte> part = into.Slice(done, Math.Min(PageBytes - start, length - done));
            if (content.Pages.TryGetValue(page, out byte[]? changed)) changed.AsSpan(start, part.Length).CopyTo(part);
            else part[(below?.Read(offset + done, part) ?? 0)..].Clear();
            done += part.Length;
        }

        return length;
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            long page = offset / PageBytes;
            int start = (int)(offset % PageBytes);
            ReadOnlySpan<byte> part = bytes[..Math.Min(PageBytes - start, bytes.Length)];
            byte[] whole = new byte[PageBytes];
            Read(page * PageBytes, whole);
            Span<byte> place = whole.AsSpan(start, part.Length);
            if (!part.SequenceEqual(place)) // recovery writes a log's end again unchanged, and zeros over zeros
            {
                part.CopyTo(place);
                content.Pages[page] = whole;
            }

            offset += part.Length;
            content.Length = Math.Max(content.Length, offset);
            bytes = bytes[part.Length..];
        }
    }

    public void Sync()
    {
    }

    public void ForgetCached() => below?.ForgetCached();

    public void Dispose() => below?.Dispose();
}
