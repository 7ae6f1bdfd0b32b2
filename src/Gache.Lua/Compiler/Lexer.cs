using System.Buffers;
using System.Text;

namespace Gache.Lua.Compiler;

/// <summary>Reads the source token by token, and words syntax errors.</summary>
internal sealed class Lexer(byte[] source, string chunkName, ConstantPool constants)
{
    private const int MaxQuotedBytes = 4096;

    private static readonly string[] Spellings =
    [
        "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat",
        "return", "then", "true", "until", "while", "..", "...", "==", ">=", "<=", "~=", "<number>", "<name>", "<string>", "<eof>",
    ];

    private readonly ArrayBufferWriter<byte> text = new();
    private int position;
    private int start;

    public TokenKind Token { get; private set; }

    /// <summary>Gets the operand of the constant, if the token is a name, a string or a number.</summary>
    public int Constant { get; private set; }

    public int Line { get; private set; } = 1;

    /// <summary>Gets the line of the token before this one.</summary>
    public int PreviousLine { get; private set; } = 1;

    private int Current => position < source.Length ? source[position] : -1;

    public static string Spell(TokenKind token) =>
        token >= TokenKind.And ? Spellings[token - TokenKind.And] : token is < (TokenKind)32 or (TokenKind)127 ? $"char({(int)token})"
        : ((char)token).ToString();

    public void Advance()
    {
        PreviousLine = Line;
        Token = Read();
    }

    public bool Accept(TokenKind token)
    {
        if (Token != token) return false;
        Advance();
        return true;
    }

    public void Expect(TokenKind token)
    {
        if (!Accept(token)) throw Error($"'{Spell(token)}' expected");
    }

    public void ExpectClosing(TokenKind token, TokenKind opening, int line)
    {
        if (Token != token && line != Line) throw Error($"'{Spell(token)}' expected (to close '{Spell(opening)}' at line {line})");
        Expect(token);
    }

    public int ExpectName()
    {
        int name = Constant;
        Expect(TokenKind.Name);
        return name;
    }

    public bool IsFollowedBy(TokenKind token)
    {
        (int, int, int, int) before = (position, start, Line, Constant);
        bool isFollowed = Read() == token;
        (position, start, Line, Constant) = before;
        return isFollowed;
    }

    public LuaErrorException Error(string message) =>
        Token is TokenKind.Name or TokenKind.Text or TokenKind.Number ? ErrorInToken(message) : ErrorNear(message, Spell(Token));

    public LuaErrorException PlainError(string message) =>
        new(new LuaString([.. Encoding.UTF8.GetBytes($"{chunkName}:{Line}: "), .. Encoding.Latin1.GetBytes(message)])) { Line = Line };

    private static bool IsDigit(int c) => c is >= '0' and <= '9';

    private static bool IsWordPart(int c) => c is (>= 'a' and <= 'z') or (>= 'A' and <= 'Z') or '_' || IsDigit(c);

    private LuaErrorException ErrorNear(string message, string near) => PlainError($"{message} near '{near}'");

    private LuaErrorException ErrorInToken(string message) =>
        ErrorNear(message, Encoding.Latin1.GetString(source, start, Math.Min(position - start, MaxQuotedBytes)));

    private bool Skip(char c)
    {
        if (Current != c) return false;
        position++;
        return true;
    }

    private bool SkipNewline()
    {
        if (Skip('\n')) Skip('\r');
        else if (Skip('\r')) Skip('\n');
        else return false;
        Line++;
        return true;
    }

    private TokenKind Read()
    {
        while (true)
        {
            if (SkipNewline()) continue;
            start = position;
            int c = Current;
            if (c < 0) return TokenKind.EndOfSource;
            if (IsWordPart(c)) return IsDigit(c) ? ReadNumber() : ReadWord();
            position++;
            switch (c)
            {
                case ' ' or '\t' or '\v' or '\f': continue;
                case '-' when Skip('-'):
                    SkipComment();
                    continue;
                case '[' when Current is '[' or '=':
                    int level = SkipLevel();
                    if (!Skip('[')) throw ErrorInToken("invalid long string delimiter");
                    ReadLongText(level, "string");
                    Constant = constants.Add(text.WrittenSpan);
                    return TokenKind.Text;
                case '"' or '\'': return ReadQuotedText((char)c);
                case '=' when Skip('='): return TokenKind.Equal;
                case '<' when Skip('='): return TokenKind.LessOrEqual;
                case '>' when Skip('='): return TokenKind.GreaterOrEqual;
                case '~' when Skip('='): return TokenKind.NotEqual;
                case '.' when Skip('.'): return Skip('.') ? TokenKind.Dots : TokenKind.Concat;
                case '.' when IsDigit(Current): return ReadNumber();
                default: return (TokenKind)c;
            }
        }
    }

    private TokenKind ReadWord()
    {
        while (IsWordPart(Current)) position++;
        ReadOnlySpan<byte> word = source.AsSpan(start..position);
        for (TokenKind keyword = TokenKind.And; keyword <= TokenKind.While; keyword++)
        {
            string spelling = Spellings[keyword - TokenKind.And];
            if (spelling[0] == word[0] && Ascii.Equals(word, spelling)) return keyword;
        }

        Constant = constants.Add(word);
        return TokenKind.Name;
    }

    private TokenKind ReadNumber()
    {
        while (IsDigit(Current) || Current == '.') position++;
        if ((Skip('e') || Skip('E')) && !Skip('-')) Skip('+');
        while (IsWordPart(Current)) position++;
        if (!LuaNumber.TryParse(source.AsSpan(start..position), out double number)) throw ErrorInToken("malformed number");
        Constant = constants.Add(number);
        return TokenKind.Number;
    }

    private void SkipComment()
    {
        if (Skip('[') && SkipLevel() is int level && Skip('[')) ReadLongText(level, "comment");
        else
        {
            while (Current is not (-1 or '\n' or '\r')) position++;
        }
    }

    private int SkipLevel()
    {
        int level = 0;
        while (Skip('=')) level++;
        return level;
    }

    private void ReadLongText(int level, string what)
    {
        text.ResetWrittenCount();
        SkipNewline();
        while (true)
        {
            int from = position;
            if (Current < 0) throw ErrorNear($"unfinished long {what}", "<eof>");
            if (SkipNewline())
            {
                text.Write("\n"u8);
                continue;
            }

            byte c = source[position++];
            if (c == ']' && SkipLevel() == level && Skip(']')) return;
            if (c == '[' && level == 0 && Current == '[') throw ErrorNear("nesting of [[...]] is deprecated", "[");
            text.Write(source.AsSpan(from..position));
        }
    }

    private TokenKind ReadQuotedText(char quote)
    {
        text.ResetWrittenCount();
        while (!Skip(quote))
        {
            if (Current < 0) throw ErrorNear("unfinished string", "<eof>");
            if (Current is '\n' or '\r') throw ErrorInToken("unfinished string");
            if (!Skip('\\')) text.Write(source.AsSpan(position++, 1));
            else if (Current >= 0) text.Write([ReadEscape()]);
        }

        Constant = constants.Add(text.WrittenSpan);
        return TokenKind.Text;
    }

    private byte ReadEscape()
    {
        if (SkipNewline()) return (byte)'\n';
        if (!IsDigit(Current))
        {
            byte c = source[position++];
            return "abfnrtv"u8.IndexOf(c) is >= 0 and int index ? "\a\b\f\n\r\t\v"u8[index] : c;
        }

        int code = 0, backslash = position - 1;
        for (int digits = 0; digits < 3 && IsDigit(Current); digits++) code = (code * 10) + source[position++] - '0';
        if (code <= byte.MaxValue) return (byte)code;
        position = backslash;
        throw ErrorInToken("escape sequence too large");
    }
}
