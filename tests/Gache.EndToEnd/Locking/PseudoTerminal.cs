using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Gache.EndToEnd.Harness;
using Microsoft.Win32.SafeHandles;

namespace Gache.EndToEnd.Locking;

/// <summary>An interactive shell with its own terminal, in which a test types.</summary>
internal sealed partial class PseudoTerminal : IAsyncDisposable
{
    public const string ControlC = "\x03";
    public const string ControlZ = "\x1a";

    private const int ReadWriteNotControlling = 2 | 0x100; // O_RDWR, O_NOCTTY
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly FileStream keyboard;
    private readonly Process shell;
    private readonly Lock gate = new();
    private readonly StringBuilder screen = new();
    private readonly Task reading;

    public PseudoTerminal(string folder)
    {
        int master = Open(ReadWriteNotControlling);
        Assert.True(master >= 0 && Grant(master) == 0 && Unlock(master) == 0);
        byte[] name = new byte[128];
        Assert.Equal(0, NameOf(master, name, name.Length));
        keyboard = new FileStream(new SafeFileHandle(master, ownsHandle: true), FileAccess.ReadWrite, bufferSize: 0);
        string path = Encoding.UTF8.GetString(name, 0, Array.IndexOf(name, (byte)0));

        // setsid starts a session, and makes the terminal on its standard input the session's own. Terminal programs do the same for a
        // login shell.
        const string Script = "exec setsid --ctty bash --norc --noprofile --noediting -i <\"$0\" >\"$0\" 2>&1";
        ProcessStartInfo start = ChildProcess.StartInfo("sh", ["-c", Script, path], folder);
        start.Environment["TERM"] = "dumb";
        start.Environment["PS1"] = "$ ";
        shell = Process.Start(start)!;
        reading = Task.Run(Read);
    }

    /// <summary>All text that was shown, including the typed text.</summary>
    public string Screen
    {
        get
        {
            lock (gate) return screen.ToString();
        }
    }

    public void Type(string keys) => keyboard.Write(Encoding.UTF8.GetBytes(keys));

    /// <summary>
    /// Waits until the terminal shows a text. The terminal also shows typed text, so the program's own text must differ from it.
    /// </summary>
    public async Task ShowsAsync(string text)
    {
        var clock = Stopwatch.StartNew();
        while (!Screen.Contains(text, StringComparison.Ordinal))
        {
            Assert.True(clock.Elapsed < Deadline, $"the terminal does not show '{text}':\n{Screen}");
            await Task.Delay(10, TestContext.Current.CancellationToken); // polls; the condition ends the wait
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!shell.HasExited) shell.Kill(entireProcessTree: true);
        await shell.WaitForExitAsync();
        await keyboard.DisposeAsync();
        TestContext.Current.TestOutputHelper?.WriteLine(Screen);
        shell.Dispose();
        await reading.WaitAsync(Deadline);
    }

    private void Read()
    {
        byte[] buffer = new byte[4096];
        try
        {
            while (keyboard.Read(buffer) is > 0 and var count)
                lock (gate) screen.Append(Encoding.UTF8.GetString(buffer, 0, count));
        }
        catch (Exception over) when (over is IOException or ObjectDisposedException)
        {
            // no process has the terminal open any more
        }
    }

    [LibraryImport("libc", EntryPoint = "posix_openpt")]
    private static partial int Open(int flags);

    [LibraryImport("libc", EntryPoint = "grantpt")]
    private static partial int Grant(int master);

    [LibraryImport("libc", EntryPoint = "unlockpt")]
    private static partial int Unlock(int master);

    [LibraryImport("libc", EntryPoint = "ptsname_r")]
    private static partial int NameOf(int master, byte[] name, nint length);
}
