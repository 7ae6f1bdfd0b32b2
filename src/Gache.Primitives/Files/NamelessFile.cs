using Microsoft.Win32.SafeHandles;

namespace Gache.Primitives.Files;

/// <summary>Creates temporary files that vanish with the process, however it ends.</summary>
public static class NamelessFile
{
    /// <summary>Returns an empty file in the folder that <c>TMPDIR</c> names.</summary>
    public static SafeFileHandle Create()
    {
        string path = Path.GetTempFileName(); // only this user may read it
        SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        File.Delete(path);
        return file;
    }

    /// <summary>Returns such a file as a stream.</summary>
    public static FileStream CreateStream() => new(Create(), FileAccess.ReadWrite, bufferSize: 0);
}
