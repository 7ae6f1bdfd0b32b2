using System.Collections;
using Gache.Primitives.Keys;
using Gache.Server.Options;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Reads passwords from options, variables and files.</summary>
public sealed class PasswordOptionTests
{
    [Theory]
    [InlineData("\uFEFFone\r\n\r\n two \r\n", false, "one", "two")]
    [InlineData("\" one \"\n'\"two\"'", false, " one ", "\"two\"")]
    [InlineData("=a,b;#c=", false, "=a,b;#c=")]
    [InlineData("NOPASS\none", true, "one")]
    public void A_file_has_one_password_a_line(string text, bool isOptional, params string[] expected)
    {
        Passwords read = ReadFile(text, out _)!;
        Assert.Equal(expected, read.All);
        Assert.Equal(isOptional, read.IsOptional);
    }

    [Theory]
    [InlineData(" \r\n", "the file is empty")]
    [InlineData("sesame\n\"\"", "the password is empty")]
    [InlineData("sesame\nb\nc", "has 3 lines")]
    [InlineData("nopass", "is not a password")]
    [InlineData("sesame\n#nopass", "comment")]
    [InlineData("# our password\nsesame", "comment")]
    [InlineData("requirepass sesame", "setting")]
    [InlineData("sesame\0", "control character")]
    public void A_wrong_file_is_refused_with_the_cause(string text, string cause)
    {
        Assert.Null(ReadFile(text, out string? fault));
        Assert.Contains(cause, fault, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", fault, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("is empty", "--requirepass", " ")]
    [InlineData("line break", "--requirepass", "sesame\nsesame")]
    [InlineData("in quotes", "--requirepass", "open", "sesame")]
    [InlineData("but --requirepass is", "--requirepas=sesame")]
    [InlineData("--requirepass", "--requirepass", "sesame", "--requirepass", "sesame2")]
    [InlineData("remove one of them", "--requirepass", "sesame", "--requirepass-file", "/file")]
    [InlineData("is not a loopback address", "--requirepass", "sesame", "--raft-addr", "10.0.0.1:7001")]
    public void A_wrong_command_line_is_refused_without_the_password(string cause, params string[] args)
    {
        string text = CommandLine.Read(args, new Hashtable(), "1").Text;
        Assert.Contains(cause, text, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_reads_its_own_variable_and_ignores_that_of_the_tools()
    {
        var environment = new Hashtable { ["GACHE_REQUIREPASS"] = "\"sesame\"\r", ["GACHE_PASSWORD"] = "other" };
        ServerOptions options = CommandLine.Read([], environment, "1").Options!;
        Assert.Equal(["sesame"], options.Passwords!.All);
        Assert.DoesNotContain("sesame", options.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_variable_starts_no_node_without_a_password() =>
        Assert.Null(CommandLine.Read([], new Hashtable { ["GACHE_REQUIREPASS"] = "" }, "1").Options);

    internal static Passwords? ReadFile(string text, out string? fault)
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, text);
            return Passwords.TryRead(path, out Passwords? passwords, out fault) ? passwords : null;
        }
        finally
        {
            File.Delete(path);
        }
    }
}
