using Gache.Primitives.Files;
using Gache.Transfer.Files.AppendOnly;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>The open files of an import: one file or pipe, or all files that the manifest of an append-only folder lists.</summary>
internal sealed class InputFiles : IDisposable
{
    private readonly List<FileStream> owned = [];

    private InputFiles()
    {
    }

    /// <summary>The files, in the order in which they were written.</summary>
    public List<(string Name, Stream Content)> All { get; } = [];

    /// <summary>The path of the manifest that lists them; null if there is none.</summary>
    public string? Manifest { get; private set; }

    /// <summary>Opens what the user has named. All files are opened at once, so that a running Redis may delete them.</summary>
    /// <param name="path">A file or a folder; <c>-</c> is stdin.</param>
    /// <param name="stdin">The standard input.</param>
    /// <param name="report">Gets notices.</param>
    /// <exception cref="TransferException">A file cannot be opened.</exception>
    public static InputFiles Open(string path, Stream stdin, TransferReport report)
    {
        var input = new InputFiles();
        try
        {
            if (path == "-") input.All.Add(("the input", stdin));
            else input.OpenAll(ref path, report);
            return input;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            input.Dispose();
            throw new TransferException($"{path} cannot be read: {failure.Message}");
        }
    }

    /// <inheritdoc/>
    public void Dispose() => owned.ForEach(static file => file.Dispose());

    /// <summary>Leaves the file that has failed in <paramref name="path"/>.</summary>
    private void OpenAll(ref string path, TransferReport report)
    {
        string named = path;
        if (Directory.Exists(path)) path = AppendOnlyFolder.FindEntry(path, report);
        Manifest = AppendOnlyFolder.FindManifest(path);
        path = Manifest ?? path;
        List<string> paths = Manifest is null ? [path] : AppendOnlyFolder.ReadManifest(Manifest);
        foreach (string one in paths)
        {
            owned.Add(UserFile.OpenRead(path = one));
            All.Add((one, owned[^1]));
        }

        if (paths.Count > 1 || paths[0] != named) report.Tell($"reading {string.Join(", ", paths)}");
    }
}
