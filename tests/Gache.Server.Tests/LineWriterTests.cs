using System.Text;
using System.Text.Json;
using Gache.Server.Hosting.Logging;
using Gache.Server.Options;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks that the log continues after its output failed for a while.</summary>
public sealed class LineWriterTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Lines_come_back_after_a_full_disk_and_the_first_says_how_many_were_lost()
    {
        using var disk = new SmallDisk { Room = 14 };
        using var writer = new LineWriter(disk, closeTimeout: Patience);
        foreach (string line in (string[])["line 1\n", "line 2\n", "line 3\n", "line 4\n"]) writer.Write(Encoding.UTF8.GetBytes(line));
        await disk.FailuresAsync(2);
        disk.Room = 1_000;
        writer.Write("line 5\n"u8.ToArray());
        writer.Dispose();

        string[] lines = disk.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(["line 1", "line 2"], lines[..2]);
        Assert.StartsWith("2 log lines were dropped", lines[2], StringComparison.Ordinal);
        Assert.Equal(["line 5"], lines[3..]);
    }

    [Fact]
    public async Task A_line_that_the_full_disk_cut_off_spoils_no_other()
    {
        using var disk = new SmallDisk { Room = 10 };
        using var writer = new LineWriter(disk, closeTimeout: Patience);
        writer.Write("line 1\n"u8.ToArray());
        writer.Write("line 2\n"u8.ToArray());
        await disk.FailuresAsync(1);
        disk.Room = 1_000;
        writer.Write("line 3\n"u8.ToArray());
        writer.Dispose();

        string[] lines = disk.Text.Split('\n');
        Assert.Equal(["line 1", "lin"], lines[..2]);
        Assert.StartsWith("1 log lines were dropped", lines[2], StringComparison.Ordinal);
        Assert.Equal(["line 3", ""], lines[3..]);
    }

    [Fact]
    public async Task A_log_of_json_tells_of_lost_lines_in_json()
    {
        using var disk = new SmallDisk { Room = 0 };
        using (var log = new ServerLog(LogLevel.Information, LogFormat.Json, disk, isTerminal: false, TimeProvider.System, Patience))
        {
            ILogger logger = log.Factory.CreateLogger("Gache.Test");
            logger.Log(LogLevel.Information, "lost");
            await disk.FailuresAsync(1);
            disk.Room = 10_000;
            logger.Log(LogLevel.Information, "written");
        }

        JsonElement[] lines = [.. disk.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line))];
        Assert.StartsWith("1 log lines were dropped", lines[0].GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Equal("warn", lines[0].GetProperty("level").GetString());
        Assert.Equal("written", lines[1].GetProperty("message").GetString());
    }

    /// <summary>Takes bytes until it is full. Then it fails as write(2) does on a full disk.</summary>
    private sealed class SmallDisk : MemoryStream
    {
        private readonly StringBuilder written = new();
        private readonly SemaphoreSlim failures = new(0);
        private volatile int room;

        public int Room
        {
            set => room = value;
        }

        public string Text => written.ToString();

        public async Task FailuresAsync(int count)
        {
            for (int n = 0; n < count; n++) await failures.WaitAsync(TestContext.Current.CancellationToken);
        }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            int count = Math.Min(room, buffer.Length);
            written.Append(Encoding.UTF8.GetString(buffer[..count]));
            room -= count;
            if (count == buffer.Length) return;
            failures.Release();
            throw new IOException("No space left on device");
        }

        protected override void Dispose(bool disposing)
        {
            failures.Dispose();
            base.Dispose(disposing);
        }
    }
}
