using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Parsing;

/// <summary>
/// Parses the parts of a query that do not nest: tags, ranges, vectors and attributes.
/// As in RediSearch 2.10, a field that is unknown or has another type matches nothing.
/// </summary>
internal sealed class ClauseParser(Lexer lexer, QueryOptions options)
{
    public List<VectorClause> Vectors { get; } = [];

    public static RefusedException NoEmpty() => new("Use `INDEXEMPTY` in field creation in order to index and query for empty strings");

    /// <summary>Reads "a | b*}".</summary>
    public Condition Tags(byte[] name)
    {
        Field? field = options.Index.FieldNamed(name);
        bool keepsCase = field?.Has(FieldFlags.CaseSensitive) == true;
        List<TermPattern> patterns = [];
        bool hasEmptyLiteral = false; // an empty parameter is a user's input, which only matches nothing
        do
        {
            (bool isPattern, bool isParameter) = (lexer.Current.Kind == TokenKind.Pattern, lexer.Current.IsParameter);
            patterns.Add(isPattern ? lexer.Pattern(keepsCase) : new TermPattern(PatternKind.Exact, Tag(keepsCase)));
            hasEmptyLiteral |= !isParameter && patterns[^1] is (PatternKind.Exact, []);

            // In dialect 1, the closing brace is optional and does not end the list: "@a:{x} | y" has two tags.
            while (options.IsDialect1 && lexer.Current.Symbol == '}') lexer.Next();
        }
        while (lexer.Take('|'));
        if (!options.IsDialect1) lexer.Expect('}');
        if (field?.Type != FieldType.Tag) return Condition.Nothing;
        return hasEmptyLiteral && !field.Has(FieldFlags.IndexEmpty) ? throw NoEmpty() : new TagCondition(field, patterns);
    }

    /// <summary>Reads words in a row, in lower case. RediSearch drops stop words only from the third on.</summary>
    public List<byte[]> TermList()
    {
        List<byte[]> words = [];
        do
        {
            bool isWord = lexer.Current.Kind is TokenKind.Word or TokenKind.StopWord;
            if (words.Count >= 2 && isWord && options.IsStopWord(lexer.Current)) lexer.Next();
            else words.Add(Characters.ToLower(lexer.Term()));
        }
        while (lexer.Current.IsTerm || lexer.Current.Kind == TokenKind.StopWord);
        return words;
    }

    /// <summary>Reads "min max]", "longitude latitude radius unit]" or "VECTOR_RANGE radius $vector]".</summary>
    public Condition Range(byte[] name)
    {
        if (lexer.Sees("WITHIN") || lexer.Sees("CONTAINS") || lexer.Sees("INTERSECTS") || lexer.Sees("DISJOINT"))
        {
            throw RefusedException.Unsupported("GEOSHAPE queries");
        }

        Condition range = lexer.Sees("VECTOR_RANGE") ? VectorRange(name) : NumbersOrCircle(options.Index.FieldNamed(name));
        lexer.Expect(']');
        return range;
    }

    /// <summary>Reads an operator such as "!=", and a number.</summary>
    public Condition Comparison(byte[] name)
    {
        Field? field = options.Index.FieldNamed(name);
        ReadOnlySpan<byte> symbol = lexer.Next().Text.Span;
        var bound = new Bound(ReadNumber(), IsExclusive: symbol.Length == 1);
        return (char)symbol[0] switch
        {
            '<' => NumberCondition.Of(field, new Bound(double.NegativeInfinity), bound),
            '>' => NumberCondition.Of(field, bound, new Bound(double.PositiveInfinity)),
            '=' => NumberCondition.Of(field, bound, bound),
            _ => new NotCondition(NumberCondition.Of(field, bound, bound)),
        };
    }

    /// <summary>Reads "ismissing(@field)".</summary>
    public MissingCondition Missing()
    {
        lexer.Next();
        lexer.Expect('(');
        byte[] name = lexer.TextOf(lexer.Expect(TokenKind.Field));
        lexer.Expect(')');
        if (options.Index.FieldNamed(name) is { } field && field.Has(FieldFlags.IndexMissing)) return new MissingCondition(field);
        throw new RefusedException($"'ismissing' requires field to be defined with 'INDEXMISSING', field: '{RefusedException.Show(name)}'");
    }

    /// <summary>Reads "=>[KNN k @field $vector ...]" and its attributes.</summary>
    public void Knn()
    {
        if (options.IsDialect1) throw lexer.SyntaxError(": KNN needs DIALECT 2");
        lexer.Next();
        lexer.Expect('[');
        if (!lexer.Sees("KNN")) throw lexer.SyntaxError();
        lexer.Next();
        if (!Numbers.TryParseCount(lexer.Term(), out long count)) throw lexer.SyntaxError(": KNN needs a count");
        Limits.Check(count, Limits.Rows, "neighbors");
        VectorClause clause = Vector(lexer.TextOf(lexer.Expect(TokenKind.Field)), double.PositiveInfinity, (int)count);
        while (!lexer.Take(']')) SetVectorOption(clause, ArgumentReader.KeywordOf(lexer.Expect(TokenKind.Word).Text.Span), lexer.Term());
        if (lexer.Current.Kind == TokenKind.Arrow) Attributes(new VectorCondition(clause));
        clause.DistanceName ??= [.. "__"u8, .. clause.Field.Name, .. "_score"u8];
    }

    /// <summary>Reads "=>{$name: value; ...}", and returns the condition with these attributes.</summary>
    public Condition? Attributes(Condition? condition)
    {
        lexer.Next();
        lexer.Expect('{');
        while (!lexer.Take('}'))
        {
            if (lexer.Take(';')) continue;
            string name = ArgumentReader.KeywordOf(lexer.Expect(TokenKind.Parameter).Text.Span);
            lexer.Expect(':');
            byte[] value = lexer.Term();
            switch (name, ArgumentReader.KeywordOf(value))
            {
                case ("WEIGHT", _) when Numbers.TryParse(value, out double weight) && weight is >= 0 and <= float.MaxValue:
                    if (condition is not null) condition = condition with { Weight = weight };
                    break;
                case ("PHONETIC" or "INORDER", "FALSE") or ("SLOP", "-1"):
                    break;
                case ("PHONETIC", _):
                    throw RefusedException.Unsupported("phonetic matches ($phonetic)");
                case ("SLOP" or "INORDER", _):
                    throw RefusedException.Unsupported($"{name}: put a phrase in quotes");
                default:
                    if (condition is not VectorCondition vector) throw new RefusedException($"Invalid attribute {name}");
                    SetVectorOption(vector.Clause, name, value);
                    break;
            }
        }

        return condition;
    }

    private static void SetVectorOption(VectorClause clause, string name, byte[] value)
    {
        switch (name)
        {
            case "AS" or "YIELD_DISTANCE_AS":
                if (clause.DistanceName is not null) throw new RefusedException("Distance field was specified twice for vector query");
                clause.DistanceName = value;
                break;

            // These trade accuracy for time. An exact result meets any value of them.
            case "EF_RUNTIME" or "EPSILON" or "BATCH_SIZE" when Numbers.TryParse(value, out double number) && number > 0:
            case "HYBRID_POLICY" when ArgumentReader.KeywordOf(value) is "BATCHES" or "ADHOC_BF":
                break;
            default:
                throw new RefusedException($"Error parsing vector similarity parameters: Invalid option {name}");
        }
    }

    private byte[] Tag(bool keepsCase)
    {
        if (lexer.Current.IsTerm && lexer.Following.IsTerm) return [.. TermList().SelectMany(word => word.Prepend((byte)' ')).Skip(1)];
        byte[] tag = lexer.Current.Kind == TokenKind.StopWord ? lexer.TextOf(lexer.Next()) : lexer.Term();
        return keepsCase ? tag : Characters.ToLower(tag);
    }

    private Condition NumbersOrCircle(Field? field)
    {
        Bound first = ReadBound();
        if (lexer.Current.Symbol == ']' && !options.IsDialect1 && !first.IsExclusive) return NumberCondition.Of(field, first, first);
        Bound second = ReadBound();
        if (lexer.Current.Symbol == ']') return NumberCondition.Of(field, first, second);
        if (first.IsExclusive || second.IsExclusive) throw lexer.SyntaxError();
        return CircleCondition.Of(field, first.Value, second.Value, ReadNumber(), lexer.Term());
    }

    private VectorCondition VectorRange(byte[] name)
    {
        lexer.Next();
        double radius = ReadNumber();
        if (radius < 0) throw new RefusedException("Error parsing vector similarity query: negative radius given in a range query");
        return new VectorCondition(Vector(name, radius, neighbors: null));
    }

    private VectorClause Vector(byte[] name, double radius, int? neighbors)
    {
        byte[] blob = options.Parameter(lexer.Expect(TokenKind.Parameter).Text.Span);
        if (options.Index.FieldNamed(name) is not { Space: { } space } field)
        {
            throw new RefusedException($"Expected a VECTOR field near {RefusedException.Show(name)}");
        }

        if (blob.Length != space.BlobBytes)
        {
            throw new RefusedException("Error parsing vector similarity query: "
                + $"query vector blob size ({blob.Length}) does not match index's expected size ({space.BlobBytes}).");
        }

        byte[] vector = new byte[space.StoredBytes];
        space.FromBlob(blob, vector);

        // A distance that is a float must match a radius with the same digits.
        if (space.Element != ElementType.Float64) radius = (float)radius;
        Vectors.Add(new VectorClause(Vectors.Count, field, vector) { Radius = radius, Neighbors = neighbors });
        Limits.Check(Vectors.Count, Limits.VectorClauses, "vectors in the query");
        return Vectors[^1];
    }

    private double ReadNumber() => ReadBound() is { IsExclusive: false } bound ? bound.Value : throw lexer.SyntaxError();

    private Bound ReadBound()
    {
        bool isExclusive = lexer.Take('(');
        int sign = 1;
        while (lexer.Take('-')) sign = -sign;
        if (lexer.Current.Kind is not (TokenKind.Number or TokenKind.Parameter)) throw lexer.SyntaxError();
        var bound = Bound.Parse(lexer.Term());
        return new Bound(sign * bound.Value, isExclusive || bound.IsExclusive);
    }
}
