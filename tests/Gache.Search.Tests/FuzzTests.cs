using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Mutates commands and documents, with a fixed seed. Each must give one well-formed reply, and no exception.</summary>
public sealed partial class FuzzTests
{
    private const int Rounds = 10_000;

    private static readonly byte[][] Pieces = TestIndex.Args(
        "`` ` ` `\r\n` ( ) { } [ ] | - ~ * \" ' \\ @ : ; $ => , % w' ? 's ing İ 0 1 2 -1 inf nan 1e999 99999999999 the @t: @g:{ @n: $x "
        + "t g n p v @t @p @v AS SORTABLE UNF NOINDEX TAG GEO NUMERIC LIMIT SORTBY GROUPBY LOAD NOCONTENT ADDSCORES");

    private static readonly byte[][][] Commands = Array.ConvertAll(
        [
            "FT.SEARCH i `@t|c:(red -\"blue hat\" ~sho*)=>{$weight:2} | (@g:{new york|*ts})` WITHSCORES LIMIT 0 3",
            "FT.SEARCH i `@n:[(1 inf] | @p:[13 52 90 km] | ismissing(@n) | @n!=3 w'r*d' \"a b\"` SORTBY g WITHSORTKEYS DIALECT 2",
            "FT.SEARCH i `(@v:[VECTOR_RANGE 5 $x])=>[KNN 2 @v $x AS d]` RETURN 3 d n p PARAMS 2 x #1,2 DIALECT 2",
            "FT.AGGREGATE i * LOAD 1 @t GROUPBY 1 @g REDUCE SUM 1 @n AS x SORTBY 2 @x DESC LIMIT 0 2",
            "FT.AGGREGATE i * GROUPBY 0 REDUCE FIRST_VALUE 3 @t BY @n REDUCE QUANTILE 2 @n 1 REDUCE RANDOM_SAMPLE 2 @g 0 DIALECT 3",
            "FT.AGGREGATE i `red|sho*` ADDSCORES SCORER BM25STD.NORM APPLY matched_terms(2) AS w GROUPBY 1 @w REDUCE MAX 1 @__score",
            "FT.SEARCH i `%rad% | %%hot%% ~sho*` SCORER TFIDF HIGHLIGHT FIELDS 1 t TAGS < > SUMMARIZE FRAGS 2 LEN 3 SEPARATOR /",
            "FT.INFO i",
        ],
        (string line) => TestIndex.Args(line));

    private readonly Random random = new(1);

    [Fact]
    public void Any_query_gets_a_reply()
    {
        TestIndex index = QueryTests.Shop(shards: 2);
        int errors = 0;
        for (int i = 0; i < Rounds; i++)
        {
            if (index.Run(Mutate(Commands[i % Commands.Length]), isResp3: i % 2 == 0)[0] == '-') errors++;
        }

        Assert.InRange(errors, Rounds / 10, Rounds * 9 / 10);
    }

    [Fact]
    public void Any_expression_gets_a_reply()
    {
        string[] expressions =
        [
            "(@n + -2.5e1) * 3 ^ 2 % 7 >= 1 / @n || !exists(@s) && @t != NULL",
            "format('%s: %s %%', substr(upper(@t), -5, 1e9), to_str(split(@g, ',', \" \")))",
            "case(contains(@t, 'e'), split(@g), geodistance('1,2', 13.4, @n))",
            "parsetime(timefmt(@n * 1e7, '%c %-j %G %V'), '%a %b %e %T %Y') + month(@n) + parsetime('9 pm 69 5', '%I %p %y %s')",
        ];
        string[] operands = ["NULL", "''", "'%'", "'%-'", "'0 0'", "-inf", "1e300", "-2147483649", "(0/0)", "@t", "@v", "split(@g)"];
        TestIndex index = QueryTests.Shop(shards: 2);
        byte[][] command = TestIndex.Args("FT.AGGREGATE i red APPLY ? AS x GROUPBY 1 @x REDUCE TOLIST 1 @x FILTER ? SORTBY 1 @x");
        int errors = 0;
        for (int i = 0; i < Rounds / 4; i++)
        {
            // Other operands keep the syntax, and so reach the functions. Other bytes mostly end in the parser.
            string text = Operand().Replace(
                expressions[i % expressions.Length], found => random.Next(4) == 0 ? operands[random.Next(operands.Length)] : found.Value);
            command[4] = i % 3 == 0 ? Encoding.UTF8.GetBytes(text) : Mutate(Encoding.UTF8.GetBytes(text));
            command[^4] = i % 8 == 0 ? Mutate("@x > '1' || @x"u8.ToArray()) : [(byte)'1'];
            if (index.Run(command, isResp3: i % 2 == 0)[0] == '-') errors++;
        }

        Assert.InRange(errors, Rounds / 40, Rounds * 9 / 40);
    }

    [Fact]
    public void Any_accepted_definition_can_be_stored_and_searched()
    {
        TestIndex shop = QueryTests.Shop();
        byte[][] create = TestIndex.Args("FT.CREATE i STOPWORDS 1 x " + QueryTests.Schema);
        int accepted = 0;
        for (int i = 0; i < Rounds / 2; i++)
        {
            if (Catalog.Empty.Change(Mutate(create)).Catalog is not { } catalog) continue;
            accepted++;
            var index = new SearchIndex(Catalog.Decode(catalog.Encode()).Indexes[0]);
            index.Update("a"u8, shop.Documents);
            foreach (IndexQuery query in Commands.Select(args => IndexQuery.Parse(args, catalog, out _)).OfType<IndexQuery>())
            {
                var reply = new TextReply(isResp3: i % 2 == 0);
                query.WriteReply([shop.Search(query, index)], reply);
                Assert.NotEqual('-', reply.Finish()[0]);
            }
        }

        Assert.InRange(accepted, Rounds / 200, Rounds / 4);
    }

    [Fact]
    public void Any_hash_leaves_nothing_behind()
    {
        var index = new TestIndex(QueryTests.Schema);
        long emptyBytes = index.MeasureBytes();
        byte[][] fields = TestIndex.Args(@"t `\'yes flying Über e\-mails` g `a, b` s ; n 1.5 p 13,52 v #1,2");
        for (int i = 0; i < Rounds; i++)
        {
            index.Hash($"k{i % 20}", [.. fields.Select((text, at) => at % 2 == 1 && random.Next(3) == 0 ? Mutate(Mutate(text)) : text)]);
        }

        Assert.InRange(index.Shards[0].DocumentCount, 1, 19);
        for (int i = 0; i < 20; i++) index.Delete($"k{i}");
        Assert.Equal(emptyBytes, index.MeasureBytes());
    }

    [GeneratedRegex(@"'[^']*'|@\w|\b[\d.e]+\b")]
    private static partial Regex Operand();

    private byte[][] Mutate(byte[][] command)
    {
        List<byte[]> args = [.. command];
        do
        {
            int at = random.Next(2) == 0 ? 2 : random.Next(2, args.Count + 1);
            int kind = at == args.Count ? 0 : random.Next(8);
            if (kind is 1 or 2) args.RemoveAt(at);
            if (kind is 0 or 1) args.Insert(at, Pieces[random.Next(Pieces.Length)]);
            if (kind > 2) args[at] = Mutate(args[at]);
        }
        while (random.Next(3) == 0);
        return [.. args];
    }

    private byte[] Mutate(byte[] text)
    {
        int start = random.Next(text.Length + 1);
        int end = Math.Min(text.Length, start + random.Next(random.Next(8) == 0 ? 100 : 3));
        byte[] piece = random.Next(8) == 0 ? [(byte)random.Next(256)] : Pieces[random.Next(Pieces.Length)];
        return [.. text[..start], .. piece, .. text[end..]];
    }
}
