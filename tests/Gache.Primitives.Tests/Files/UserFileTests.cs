using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Xunit;

namespace Gache.Primitives.Tests.Files;

/// <summary>A file that a user names may be a plain file, a link, a pipe, a device or an open descriptor.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class UserFileTests : IDisposable
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-files-");

    private string Plain => Path.Combine(folder.FullName, "plain");

    [Fact]
    public void A_plain_file_keeps_its_text_until_the_new_one_is_finished()
    {
        File.WriteAllText(Plain, "old");
        using (OutputFile given = OutputFile.Open(Plain, isSecret: false)) given.Write("half"u8);
        Assert.Equal([Plain], Directory.GetFiles(folder.FullName));

        using OutputFile file = OutputFile.Open(Plain, isSecret: false);
        file.Write("ne"u8);
        Assert.Throws<IOException>(() => OutputFile.Open(Plain, isSecret: false));
        file.Write("w"u8);
        Assert.Equal("old", File.ReadAllText(Plain));
        file.Finish();
        Assert.Equal("new", File.ReadAllText(Plain));
    }

    [Fact]
    public void A_secret_is_private_whatever_an_earlier_file_or_a_leftover_allowed()
    {
        foreach (string path in new[] { Plain, Plain + ".part" })
        {
            File.WriteAllText(path, "a longer, older text");
            File.SetUnixFileMode(path, Private | UnixFileMode.OtherRead);
        }

        UserFile.WriteText(Plain, "secret", isSecret: true);

        Assert.Equal(("secret", Private), (File.ReadAllText(Plain), File.GetUnixFileMode(Plain)));
    }

    [Fact]
    public void A_link_stays_and_its_target_is_written()
    {
        FileSystemInfo link = File.CreateSymbolicLink(Path.Combine(folder.FullName, "link"), "plain");

        UserFile.WriteText(link.FullName, "text", isSecret: true);

        Assert.Equal(("plain", "text"), (new FileInfo(link.FullName).LinkTarget, File.ReadAllText(Plain)));
    }

    [Fact]
    public async Task A_pipe_is_written_in_place_also_behind_a_link()
    {
        string pipe = Fifo.Make(folder), link = File.CreateSymbolicLink(Path.Combine(folder.FullName, "link"), pipe).FullName;
        Task<string> read = Fifo.ReadAsync(pipe);

        UserFile.WriteText(link, "text", isSecret: true);

        Assert.Equal(("text", false, false), (await read, UserFile.IsPlain(pipe), UserFile.IsPlain(link)));
    }

    [Fact]
    public void A_descriptor_of_a_plain_file_is_written_at_its_position()
    {
        using (var shared = new FileStream(Plain, FileMode.CreateNew, FileAccess.Write, FileShare.ReadWrite))
        {
            shared.Write("1 "u8);
            string name = $"/dev/fd/{shared.SafeFileHandle.DangerousGetHandle()}";
            UserFile.WriteText(name, "2 ", isSecret: true);
            UserFile.WriteText(name, "3", isSecret: true);
        }

        Assert.Equal("1 2 3", File.ReadAllText(Plain));
    }

    /// <summary>A service's stdout is a socket, and so are the pipes of programs that Node.js starts.</summary>
    [Fact]
    public void A_descriptor_may_be_a_socket()
    {
        var address = new UnixDomainSocketEndPoint(Path.Combine(folder.FullName, "socket"));
        using Socket listener = NewSocket(), writer = NewSocket();
        listener.Bind(address);
        listener.Listen();
        writer.Connect(address);
        using Socket reader = listener.Accept();

        UserFile.WriteText($"/dev/fd/{writer.Handle}", "text", isSecret: false);
        writer.Shutdown(SocketShutdown.Send);

        Assert.Equal("text", UserFile.ReadText($"/dev/fd/{reader.Handle}", 1024));

        static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    }

    [Fact]
    public void A_text_may_have_a_byte_order_mark()
    {
        File.WriteAllText(Plain, "ünï", Encoding.Unicode);
        Assert.Equal("ünï", UserFile.ReadText(Plain, 1024));
    }

    [Theory]
    [InlineData("/dev/zero", "too large")]
    [InlineData("/", "a directory")]
    [InlineData("", "empty")]
    [InlineData("/dev/fd/999999", "no such file descriptor")]
    public void The_reason_why_a_file_cannot_be_read_is_named(string path, string reason) =>
        Assert.Contains(reason, Assert.Throws<IOException>(() => UserFile.ReadText(path, 1024)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_login_may_come_from_a_pipe(bool isKey)
    {
        string pipe = Fifo.Make(folder);
        Task sent = Fifo.WriteAsync(pipe, isKey ? ClusterKey.Create().ToSecretPem() : "user = \"ann:token\"\n");

        Login? login = await Fifo.RunAsync(() => Login.TryRead(pipe, out Login? read, out _) ? read : null);

        await sent;
        Assert.Equal(isKey, Assert.IsType<Login>(login).Authorization is null);
    }

    public void Dispose() => folder.Delete(recursive: true);
}
