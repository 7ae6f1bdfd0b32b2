using System.Text;
using Gache.Search.Text;

namespace Gache.Search.Parsing;

internal enum TokenKind
{
    End,
    Symbol,
    Arrow,
    Comparison,
    Word,
    StopWord,
    Number,
    Quoted,
    Parameter,
    Pattern,
    Field,
}

/// <summary>A token, whose text still has its backslashes but no quotes, stars, "@" or "$".</summary>
internal readonly record struct Token(TokenKind Kind, int Offset, ReadOnlyMemory<byte> Text)
{
    public PatternKind Pattern { get; init; }

    /// <summary>Gets whether the text names a parameter, also in a pattern.</summary>
    public bool IsParameter { get; init; }

    public char Symbol => Kind == TokenKind.Symbol ? (char)Text.Span[0] : '\0';

    public bool IsTerm => Kind is TokenKind.Word or TokenKind.Number or TokenKind.Quoted or TokenKind.Parameter;
}

/// <summary>Splits a query into tokens, with one token of lookahead. The longest match wins, and other punctuation is a blank.</summary>
internal sealed class Lexer
{
    private readonly byte[] text;
    private readonly QueryOptions options;
    private int at;
    private int count;
    private Token previous;

    public Lexer(byte[] text, QueryOptions options)
    {
        Limits.Check(text.Length, Limits.QueryBytes, "bytes in the query");
        this.text = text;
        this.options = options;
        Next();
        Next();
    }

    public Token Current { get; private set; }

    public Token Following { get; private set; }

    /// <summary>Returns the current token, and moves on.</summary>
    public Token Next()
    {
        (previous, Current) = (Current, Following);
        Following = Scan();
        if (Following.Kind != TokenKind.End) Limits.Check(++count, Limits.QueryTokens, "tokens in the query");
        return previous;
    }

    public bool Take(char symbol)
    {
        if (Current.Symbol != symbol) return false;
        Next();
        return true;
    }

    public bool Sees(string keyword) => Current.Kind == TokenKind.Word && Ascii.EqualsIgnoreCase(Current.Text.Span, keyword);

    public void Expect(char symbol)
    {
        if (!Take(symbol)) throw SyntaxError();
    }

    public Token Expect(TokenKind kind) => Current.Kind == kind ? Next() : throw SyntaxError();

    /// <summary>Reads a word, a number, a quoted text or the value of a parameter.</summary>
    public byte[] Term() => Current.IsTerm ? TextOf(Next()) : throw SyntaxError();

    public byte[] TextOf(Token token) =>
        Characters.Unescape(token.IsParameter ? options.Parameter(token.Text.Span) : token.Text.Span);

    /// <summary>Reads an affix or a wildcard. A wildcard keeps its backslashes.</summary>
    public TermPattern Pattern(bool keepsCase)
    {
        Token token = Next();
        byte[] pattern = token.IsParameter ? options.Parameter(token.Text.Span) : token.Text.ToArray();
        if (token.Pattern != PatternKind.Wildcard) pattern = Characters.Unescape(pattern);
        return new TermPattern(token.Pattern, keepsCase ? pattern : Characters.ToLower(pattern));
    }

    public RefusedException SyntaxError(string hint = "")
    {
        int offset = Current.Kind == TokenKind.End ? previous.Offset : Current.Offset;
        Token near = Current.Kind is TokenKind.End or TokenKind.Symbol ? previous : Current;
        return new RefusedException($"Syntax error at offset {offset} near {RefusedException.Show(near.Text.Span)}{hint}");
    }

    private int At(int position) => position < text.Length ? text[position] : -1;

    private Token Scan()
    {
        for (; at < text.Length; at++)
        {
            if (ScanText() is { } token) return token;
            byte c = text[at];
            if (c == '@' && WordEnd(at + 1) is int end && end > at + 1) return Cut(TokenKind.Field, at + 1, end, end);
            if (c == '=' && At(at + 1) == '>') return Cut(TokenKind.Arrow, at, at + 2, at + 2);
            if ("\"|(){}:;-~*%[]"u8.Contains(c)) return Cut(TokenKind.Symbol, at, at + 1, at + 1);
            if (options.IsDialect1 || Current.Kind != TokenKind.Field) continue;
            if ("<>=!"u8.Contains(c) && At(at + 1) == '=') return Cut(TokenKind.Comparison, at, at + 2, at + 2);
            if ("<>"u8.Contains(c)) return Cut(TokenKind.Comparison, at, at + 1, at + 1);
        }

        return new Token(TokenKind.End, at, default);
    }

    private Token Cut(TokenKind kind, int start, int end, int next)
    {
        var token = new Token(kind, at, text.AsMemory(start..end)) { IsParameter = kind == TokenKind.Parameter };
        at = next;
        return token;
    }

    /// <summary>Scans a term together with the stars around it.</summary>
    private Token? ScanText()
    {
        if (text[at] == 'w' && At(at + 1) == '\'' && ClosingQuote(at + 1) is > 0 and int quote)
        {
            bool isParameter = text[at + 2] == '$';
            Token wildcard = Cut(TokenKind.Pattern, at + (isParameter ? 3 : 2), quote, quote + 1);
            return wildcard with { Pattern = PatternKind.Wildcard, IsParameter = isParameter };
        }

        bool hasStarBefore = text[at] == '*';
        if (ScanTerm(hasStarBefore ? at + 1 : at) is not { } token) return null;
        if (At(at) == '*')
        {
            at++;
            return token with { Kind = TokenKind.Pattern, Pattern = hasStarBefore ? PatternKind.Infix : PatternKind.Prefix };
        }

        if (hasStarBefore) return token with { Kind = TokenKind.Pattern, Pattern = PatternKind.Suffix };
        bool isStopWord = options.IsDialect1 && token.Kind == TokenKind.Word && options.IsStopWord(token);
        return isStopWord ? token with { Kind = TokenKind.StopWord } : token;
    }

    private Token? ScanTerm(int start)
    {
        if (At(start) is '"' or '\'')
        {
            int quote = ClosingQuote(start);
            return quote < 0 ? null : Cut(quote == start + 1 ? TokenKind.Word : TokenKind.Quoted, start + 1, quote, quote + 1);
        }

        if (At(start) == '$' && WordEnd(start + 1) is int end && end > start + 1) return Cut(TokenKind.Parameter, start + 1, end, end);
        int wordEnd = WordEnd(start);
        int numberEnd = NumberEnd(start);
        if (wordEnd > numberEnd) return Cut(TokenKind.Word, start, wordEnd, wordEnd);
        return numberEnd > start ? Cut(TokenKind.Number, start, numberEnd, numberEnd) : null;
    }

    /// <summary>Returns -1 in dialect 1, where a double quote is a token and a single quote is a blank.</summary>
    private int ClosingQuote(int start)
    {
        for (int end = start + 1; end < text.Length && !options.IsDialect1; end++)
        {
            if (text[end] == text[start]) return end;
            if (text[end] == '\\') end++;
        }

        return -1;
    }

    private int WordEnd(int end)
    {
        while (end < text.Length)
        {
            if (Characters.IsWordPart(text[end])) end++;
            else if (Characters.StartsWithEscape(text.AsSpan(end))) end += 2;
            else break;
        }

        return end;
    }

    private int NumberEnd(int start)
    {
        int digits = At(start) == '-' || (At(start) == '+' && !options.IsDialect1) ? start + 1 : start;
        if (digits + 3 <= text.Length && Ascii.EqualsIgnoreCase(text.AsSpan(digits, 3), "inf"u8))
        {
            // RediSearch reads "-info" as the number "-inf" and the word "o". Nobody means that.
            return WordEnd(digits) == digits + 3 ? digits + 3 : start;
        }

        int end = DigitsEnd(digits, otherwise: start);
        if (end == start) return start;
        if (At(end) == '.') end = DigitsEnd(end + 1, otherwise: end);
        return At(end) is 'e' or 'E' ? DigitsEnd(At(end + 1) is '-' or '+' ? end + 2 : end + 1, otherwise: end) : end;
    }

    private int DigitsEnd(int start, int otherwise)
    {
        int end = start;
        while (At(end) is >= '0' and <= '9') end++;
        return end > start ? end : otherwise;
    }
}
