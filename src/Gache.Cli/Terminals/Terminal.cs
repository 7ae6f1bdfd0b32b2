using System.Text;
using System.Text.Json;
using Gache.Primitives;
using Gache.Primitives.Files;
using Microsoft.Win32.SafeHandles;

namespace Gache.Cli.Terminals;

/// <summary>The input and output of a command, and what is possible there.</summary>
/// <param name="Input">The text that a person types, or a pipe.</param>
/// <param name="Output">The output for answers and progress.</param>
/// <param name="Errors">The output for the reasons why a command did not do what was asked.</param>
/// <param name="IsScreen">True if <paramref name="Output"/> is a terminal, where a bar can be drawn.</param>
/// <param name="CanAsk">True if a person can answer a question.</param>
/// <param name="HasColour">True if colours are wanted: the output is a terminal, and <c>NO_COLOR</c> is not set.</param>
internal sealed record Terminal(TextReader Input, TextWriter Output, TextWriter Errors, bool IsScreen, bool CanAsk, bool HasColour)
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>The bytes of the input. A command reads either these or <see cref="Input"/>.</summary>
    public Stream InputBytes { get; init; } = Stream.Null;

    /// <summary>True if the input is a regular file, as after <c>&lt; FILE</c>.</summary>
    public bool IsInputFile { get; init; }

    /// <summary>The output for bytes that must stay as they are. It has no buffer, and throws when nobody reads it.</summary>
    public Stream OutputBytes { get; init; } = Stream.Null;

    /// <summary>Returns the next key that was pressed, or null if there is none. It waits neither for a key nor for Enter.</summary>
    public Func<char?> PollKey { get; init; } = static () => null;

    /// <summary>True if the user wants JSON: one object a line.</summary>
    public bool IsJson => Output is JsonLines;

    /// <summary>Returns the terminal of this process.</summary>
    public static Terminal OfProcess()
    {
        bool isScreen = !Console.IsOutputRedirected;
        Stream input = OpenInput();
        return new Terminal(
            new StreamReader(input, Utf8),
            new StreamWriter(Console.OpenStandardOutput(), Utf8) { AutoFlush = true },
            new StreamWriter(Console.OpenStandardError(), Utf8) { AutoFlush = true },
            isScreen,
            CanAsk: isScreen && !Console.IsInputRedirected,
            HasColour: isScreen && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"))
                && Environment.GetEnvironmentVariable("TERM") != "dumb")
        {
            InputBytes = input,
            IsInputFile = input.CanSeek && !UserFile.IsStdinSpecial(),
            OutputBytes = OpenOutput(),
            PollKey = static () => !Console.IsInputRedirected && Console.KeyAvailable ? Console.ReadKey(intercept: true).KeyChar : null,
        };
    }

    /// <summary>Returns the terminal for <c>--json</c>. Each line for people becomes an object with a <c>message</c>.</summary>
    public Terminal AsJson() => this with
    {
        Output = new JsonLines(Output),
        Errors = new JsonLines(Errors),
        IsScreen = false,
        CanAsk = false,
        HasColour = false,
    };

    /// <summary>Writes one line that is JSON already.</summary>
    public void WriteJson(string line) => (Output is JsonLines json ? json.Inner : Output).WriteLine(line);

    /// <summary>Writes one line with a JSON object that has the given fields.</summary>
    public void WriteJson(Action<Utf8JsonWriter> fields) => WriteJson(JsonLines.Format(fields));

    /// <summary>
    /// Returns the terminal for a command that writes these files. If one of them is stdout, the text for people goes to stderr.
    /// </summary>
    public Terminal Beside(params string?[] files) => files.Any(file => file is not null && UserFile.IsStdout(file))
        ? this with { Output = Errors }
        : this;

    /// <summary>Writes one line that says what was wrong or refused. Returns the exit code.</summary>
    public int Refuse(int exitCode, string words)
    {
        if (Errors is JsonLines lines)
        {
            lines.Inner.WriteLine(JsonLines.Format(json =>
            {
                json.WriteString("error", words);
                json.WriteNumber("exitCode", exitCode);
            }));
        }
        else
        {
            Errors.WriteLine($"gache: {Printable.Line(words)}");
        }

        return exitCode;
    }

    /// <summary>Opens stdout. The console class hides a broken pipe; a file stream does not move a shared file's position.</summary>
    private static Stream OpenOutput()
    {
        if (OperatingSystem.IsWindows()) return Console.OpenStandardOutput();
        var stream = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        return stream.CanSeek ? Console.OpenStandardOutput() : stream;
    }

    /// <summary>Opens stdin without the console class. That class turns the kernel's line editing off, and a killed process would leave the terminal that way.</summary>
    private static Stream OpenInput() => OperatingSystem.IsWindows()
        ? Console.OpenStandardInput()
        : new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0);
}
