using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Parsing;

/// <summary>A filter, and all vector clauses of a query. A KNN is the last one, and applies after the filter.</summary>
internal sealed record ParsedQuery(Condition Filter, List<VectorClause> Vectors, bool HasText)
{
    public VectorClause? Knn => Vectors is [.., { Neighbors: not null } last] ? last : null;
}

/// <summary>
/// Parses the operators and the text of a query by precedence climbing. A null condition had only stop words, and is left out.
/// An intersection has no symbol, so the first token of its right side decides how tightly it binds. That reproduces RediSearch:
/// "-a b" negates both words in dialect 1, and only the first in dialect 2.
/// </summary>
internal sealed class QueryParser
{
    private readonly Lexer lexer;
    private readonly QueryOptions options;
    private readonly ClauseParser clauses;
    private int depth;
    private bool hasText;

    private QueryParser(byte[] text, QueryOptions options)
    {
        this.options = options;
        lexer = new Lexer(text, options);
        clauses = new ClauseParser(lexer, options);
    }

    /// <summary>The strengths of operators, from the loosest. A digit names the only dialect that uses a member.</summary>
    private enum Power
    {
        None,
        Or2,
        Optional1,
        Quote1,
        Not1,
        Operand,
        Or1,
        Attributes,
        Pattern2,
    }

    public static ParsedQuery Parse(byte[] text, QueryOptions options) => new QueryParser(text, options).Query();

    private static Condition? Join(Condition? left, Condition? right, bool isUnion)
    {
        if (left is null || right is null) return left ?? right;
        if (isUnion && left is OrCondition { Weight: 1, Parts.Count: > 0 } union) union.Parts.Add(right);
        else if (!isUnion && left is AndCondition { Weight: 1 } intersection) intersection.Parts.Add(right);
        else return isUnion ? new OrCondition([left, right]) : new AndCondition([left, right]);
        return left;
    }

    private ParsedQuery Query()
    {
        Condition? filter = lexer.Current.Kind == TokenKind.End ? null : Expression(Power.None, options.Scope);
        if (lexer.Current.Kind == TokenKind.Arrow)
        {
            clauses.Knn();
            filter ??= Condition.Everything;
        }

        lexer.Expect(TokenKind.End);
        return new ParsedQuery(filter ?? Condition.Nothing, clauses.Vectors, hasText);
    }

    private Power NextPower() => (lexer.Current.Kind, lexer.Current.Symbol, options.IsDialect1) switch
    {
        (TokenKind.Arrow, _, _) => lexer.Following.Symbol == '{' ? Power.Attributes : Power.None,
        (_, '|', true) => Power.Or1,
        (_, '|', false) => Power.Or2,
        (_, '~', true) => Power.Optional1,
        (_, '"', true) => Power.Quote1,
        (_, '-', true) => Power.Not1,
        (_, '(' or '-' or '~' or '%', _) => Power.Operand,
        (TokenKind.End or TokenKind.Symbol or TokenKind.Comparison, _, _) => Power.None,
        (TokenKind.Number or TokenKind.Pattern or TokenKind.Parameter, _, false) => Power.Pattern2,
        _ => Power.Operand,
    };

    /// <summary>Reads an operand, and all that follows it with more than a given power.</summary>
    private Condition? Expression(Power above, Field[]? scope)
    {
        Limits.Check(++depth, Limits.QueryDepth, "levels in the query");
        Condition? left = Operand(scope, mayBeStar: above == Power.None && scope == options.Scope);
        for (Power power = NextPower(); power > above; power = NextPower())
        {
            if (ReferenceEquals(left, Condition.Everything)) throw lexer.SyntaxError();
            if (power == Power.Attributes)
            {
                left = clauses.Attributes(left);
                continue;
            }

            bool isUnion = lexer.Take('|');
            left = Join(left, Inner(isUnion ? power : Power.Operand, scope), isUnion);
        }

        depth--;
        return left;
    }

    /// <summary>Reads the operand of an operator. A star, even in parentheses, can only be the whole filter.</summary>
    private Condition? Inner(Power above, Field[]? scope)
    {
        Condition? inner = Expression(above, scope);
        return ReferenceEquals(inner, Condition.Everything) ? throw lexer.SyntaxError() : inner;
    }

    private Condition? Operand(Field[]? scope, bool mayBeStar)
    {
        bool isDialect1 = options.IsDialect1;
        if (mayBeStar && lexer.Take('*')) return Condition.Everything;
        if (lexer.Take('-')) return Inner(isDialect1 ? Power.Not1 : Power.Operand, scope) is { } part ? new NotCondition(part) : null;
        if (lexer.Take('~'))
        {
            return Inner(isDialect1 ? Power.Optional1 : Power.Operand, scope) is { } part ? new OptionalCondition(part) : null;
        }

        if (lexer.Take('('))
        {
            Condition? inner = Expression(Power.None, scope);
            lexer.Expect(')');
            return inner;
        }

        if (lexer.Current.Kind == TokenKind.Field) return OnField(scope);
        if (!isDialect1 && lexer.Sees("ismissing") && lexer.Following.Symbol == '(') return clauses.Missing();
        hasText = true;
        return lexer.Current.Symbol == '%' ? Fuzzy(scope) : Words(scope);
    }

    /// <summary>Reads "%word%". Each pair of percent signs allows one edit.</summary>
    private WordCondition Fuzzy(Field[]? scope)
    {
        int edits = 0;
        while (lexer.Take('%'))
        {
            if (++edits > Limits.FuzzyEdits) throw lexer.SyntaxError($": a fuzzy match allows at most {Limits.FuzzyEdits} edits");
        }

        byte[] word = Characters.ToLower(lexer.Current.Kind == TokenKind.StopWord ? lexer.TextOf(lexer.Next()) : lexer.Term());
        Limits.Check(word.Length, Limits.FuzzyBytes, "bytes in a fuzzy word");
        for (int i = 0; i < edits; i++) lexer.Expect('%');
        return new WordCondition(scope, new TermPattern(PatternKind.Fuzzy, word) { Edits = edits });
    }

    private Condition? OnField(Field[]? scope)
    {
        if (!options.IsDialect1 && scope != options.Scope) throw lexer.SyntaxError();
        List<byte[]> names = [lexer.TextOf(lexer.Next())];
        if (lexer.Current.Kind == TokenKind.Comparison) return clauses.Comparison(names[0]);
        while (lexer.Take('|')) names.Add(lexer.Term());
        lexer.Expect(':');
        if (names.Count == 1 && lexer.Take('{')) return clauses.Tags(names[0]);
        if (names.Count == 1 && lexer.Take('[')) return clauses.Range(names[0]);
        return Inner(options.IsDialect1 ? Power.Operand : Power.Attributes, options.Narrow(scope, names));
    }

    private Condition? Words(Field[]? scope)
    {
        Token first = lexer.Current;
        if (first.Kind == TokenKind.Pattern) return new WordCondition(scope, lexer.Pattern(keepsCase: false));
        if (first.Kind == TokenKind.Quoted)
        {
            List<byte[]> words = [];
            foreach (ReadOnlySpan<byte> word in new Tokenizer(Characters.ToLower(lexer.Next().Text.Span))) words.Add(word.ToArray());
            return Phrase(scope, words);
        }

        if (options.IsDialect1 && lexer.Take('"'))
        {
            Condition phrase = Phrase(scope, clauses.TermList());
            lexer.Expect('"');
            return phrase;
        }

        if (first.Kind is TokenKind.Word or TokenKind.StopWord && options.IsStopWord(first))
        {
            lexer.Next();
            return null;
        }

        Condition? run = Word(scope);
        if (!options.IsDialect1 || !lexer.Current.IsTerm) return run;

        // In dialect 1, a run of plain words is one operand. Only its first two may be numbers.
        do
        {
            run = Join(run, Word(scope), isUnion: false);
        }
        while (lexer.Current.Kind == TokenKind.Word);
        return run;
    }

    private WordCondition Word(Field[]? scope)
    {
        bool isEmptyLiteral = lexer.Current is { IsTerm: true, Text.IsEmpty: true };
        byte[] word = Characters.ToLower(lexer.Term());
        if (isEmptyLiteral && scope is [_, ..] && !scope.Any(field => field.Has(FieldFlags.IndexEmpty))) throw ClauseParser.NoEmpty();
        return new WordCondition(scope, new TermPattern(options.IsVerbatim ? PatternKind.Exact : PatternKind.Stemmed, word));
    }

    private static Condition Phrase(Field[]? scope, List<byte[]> words) =>
        words.Count == 0 ? Condition.Nothing : new PhraseCondition(scope, words);
}
