using System.Diagnostics;
using Xunit;

namespace Gache.Primitives.Tests.Files;

/// <summary>
/// Makes named pipes, and plays the program at their other end. Each end waits for the other, so it gets a thread and a deadline.
/// </summary>
internal static class Fifo
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    /// <summary>Makes a named pipe in a folder, and returns its path.</summary>
    public static string Make(DirectoryInfo folder)
    {
        string path = Path.Combine(folder.FullName, "pipe");
        using Process make = Process.Start("mkfifo", [path]);
        make.WaitForExit();
        Assert.Equal(0, make.ExitCode);
        return path;
    }

    /// <summary>Reads what the next writer sends.</summary>
    public static Task<string> ReadAsync(string path) => RunAsync(() =>
    {
        using var reader = new StreamReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return reader.ReadToEnd();
    });

    /// <summary>Sends a text to the next reader.</summary>
    public static Task WriteAsync(string path, string text) => RunAsync(() =>
    {
        using var writer = new StreamWriter(new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite));
        writer.Write(text);
        return text;
    });

    /// <summary>Runs code that may wait for a pipe.</summary>
    public static Task<T> RunAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).WaitAsync(Deadline);
}
