using System.Text;
using System.Text.Json;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Compares an index that has seen many changes with a plain scan, and with three new shards (P18).</summary>
public sealed class ScanTests
{
    private const string Schema = "ON JSON SCHEMA $.Text AS t TEXT $.Tags[*] AS g TAG SORTABLE $.Numbers AS n NUMERIC $.Place AS p GEO "
        + "$.Vectors[*] AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";

    private const string Options = "PARAMS 2 x #0 DIALECT 2";

    private static readonly string[] Words = ["cat", "cats", "dog", "dogs", "red", "rest", "forest"];

    private readonly Random random = new(1);
    private readonly SortedDictionary<string, Item> items = new(StringComparer.Ordinal);
    private readonly TestIndex index = new(Schema);

    [Fact]
    public void Queries_find_what_a_scan_finds_while_the_index_grows_and_shrinks()
    {
        foreach (double deletions in (double[])[0.1, 0.5, 0.98, 0.2])
        {
            Change(keys: 700, deletions);
            for (int i = 0; i < 80; i++)
            {
                (string query, Func<Item, bool> matches) = AnyQuery(depth: 3);
                string[] keys = [.. items.Where(item => matches(item.Value)).Select(item => item.Key)];
                Assert.Equal((query, string.Join(' ', keys)), (query, index.Find(query, Options)));
                string[] nearest = [.. keys.Where(key => items[key].Vectors.Length > 0).OrderBy(key => items[key].Distance()).Take(7)];
                Assert.Equal(Page(nearest.Length, nearest), index.Run($"FT.SEARCH i `({query})=>[KNN 7 @v $x]` NOCONTENT {Options}"));
            }

            string[] sorted = [.. items.Keys.Where(key => items[key].Numbers.Length > 0).OrderBy(key => items[key].Numbers[0])];
            Assert.Equal(Page(items.Count, sorted[2..7]), index.Run("FT.SEARCH i * NOCONTENT SORTBY n LIMIT 2 5"));
            Array.Reverse(sorted);
            Assert.Equal(Page(items.Count, sorted[2..7]), index.Run("FT.SEARCH i * NOCONTENT SORTBY n DESC LIMIT 2 5"));
        }

        static string Page(int total, string[] keys) => $"[{string.Join(' ', keys.Prepend($"{total}"))}]";
    }

    [Fact]
    public void Replies_depend_neither_on_history_nor_on_shards()
    {
        Change(keys: 200, deletions: 0.3);
        var rebuilt = new TestIndex(Schema);
        var split = new TestIndex(Schema, shards: 3);
        foreach ((string key, Item item) in items)
        {
            rebuilt.Json(key, JsonSerializer.Serialize(item));
            split.Json(key, JsonSerializer.Serialize(item));
        }

        Assert.Equal(rebuilt.MeasureBytes(), index.MeasureBytes());
        AssertSame(split, "FT.TAGVALS i g");
        for (int i = 0; i < 60; i++)
        {
            string query = $"i `({AnyQuery(depth: 2).Text}){(i % 3 == 0 ? "=>[KNN 20 @v $x]" : "")}` {Options}";
            AssertSame(rebuilt, $"FT.SEARCH {query} WITHSCORES");
            AssertSame(split, $"FT.SEARCH {query} SORTBY {"tgn"[random.Next(3)]} {(i % 2 == 0 ? "ASC" : "DESC")} LIMIT 3 8");
            AssertSame(split, $"FT.AGGREGATE {query} LOAD 2 @__key @t LIMIT 1 9");
            AssertSame(split, $"FT.AGGREGATE {query} GROUPBY 1 @g REDUCE AVG 1 n REDUCE MAX 1 n REDUCE COUNT_DISTINCT 1 t");
            AssertSame(split, $"FT.AGGREGATE {query} SORTBY 1 @n MAX 15 GROUPBY 1 @g REDUCE COUNT 0 AS k SORTBY 2 @k DESC");
        }

        void AssertSame(TestIndex other, string command)
        {
            string reply = index.Run(command);
            Assert.Equal('[', reply[0]);
            Assert.Equal((command, reply), (command, other.Run(command)));
        }
    }

    [Fact]
    public void A_search_beside_writes_has_the_state_of_its_start()
    {
        Change(keys: 120, deletions: 0.2);
        string[] commands =
        [
            "FT.SEARCH i `?` LIMIT 2 5", "FT.SEARCH i `?` SORTBY n LIMIT 0 4", "FT.SEARCH i `?` SORTBY n DESC WITHSCORES",
            "FT.SEARCH i `?` SORTBY t LIMIT 0 0", "FT.SEARCH i `(?)=>[KNN 9 @v $x]` SORTBY g LIMIT 1 3", "FT.TAGVALS i g",
            "FT.AGGREGATE i `?` GROUPBY 1 @t REDUCE SUM 1 n REDUCE COUNT_DISTINCT 1 g", "FT.AGGREGATE i `?` LOAD * FILTER exists(@n)",
        ];
        for (int i = 0; i < 160; i++)
        {
            string command = commands[i % commands.Length].Replace("?", AnyQuery(depth: 2).Text, StringComparison.Ordinal);
            if (!command.Contains("TAGVALS", StringComparison.Ordinal)) command += $" {Options}";
            if (i % 5 == 0) index.Documents.Hidden.Add($"k{random.Next(120)}");
            else index.Documents.Hidden.Clear();

            // Writes while a pattern is expanded come before the state of the search. So a twin takes only those.
            var twin = new TestIndex(Schema) { SliceUnits = int.MaxValue };
            twin.Documents.Hidden.UnionWith(index.Documents.Hidden);
            KeyValuePair<string, object>[]? start = null;
            (index.SliceUnits, int writes) = (random.Next(1, 60), 0);
            index.BetweenSlices = search =>
            {
                if (search.IsReading || search.Next == SearchStep.Finish) start ??= [.. index.Documents.Keys];
                if (writes++ < 20) Change(keys: 120, deletions: 0.3, count: 3);
            };
            string reply = index.Run(command);
            foreach ((string key, object json) in start!) twin.Json(key, Encoding.UTF8.GetString((byte[])json));
            Assert.Equal('[', reply[0]);
            Assert.Equal((command, twin.Run(command)), (command, reply));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_order_of_writing_breaks_the_ties_of_sortby_alone(int shards)
    {
        var chat = new TestIndex("SCHEMA at NUMERIC", shards) { TiesByRevision = true };
        chat.Hash("c", "at 1").Hash("d", "at 1").Hash("a", "at 1").Hash("b", "at 0").Hash("d", "at 1 other 1");
        Assert.Equal("[4 b c a]", chat.Run("FT.SEARCH i * NOCONTENT SORTBY at LIMIT 0 3"));
        Assert.Equal("[4 d a]", chat.Run("FT.SEARCH i * NOCONTENT SORTBY at DESC LIMIT 0 2"));
        Assert.Equal("[4 [__key d at 1]]", chat.Run("FT.AGGREGATE i * LOAD 1 @__key SORTBY 2 @at DESC MAX 1"));
        Assert.Equal("[4 a b c d]", chat.Run("FT.SEARCH i * NOCONTENT"));
    }

    private void Change(int keys, double deletions, int? count = null)
    {
        for (int i = 0; i < (count ?? 3 * keys); i++)
        {
            string key = $"k{random.Next(keys)}";
            if (random.NextDouble() < deletions)
            {
                items.Remove(key);
                index.Delete(key);
                continue;
            }

            string text = string.Join(' ', Some(AnyWord));
            var item = new Item(text, Some(AnyTag), Some(AnyNumber), AnyPlace(), Some<int[]>(() => [AnyNumber()]));
            items[key] = i % 3 == 0 && items.TryGetValue(key, out Item? old) ? old with { Tags = item.Tags } : item;
            index.Json(key, JsonSerializer.Serialize(items[key]));
        }
    }

    private T[] Some<T>(Func<T> next) => [.. Enumerable.Range(0, random.Next(4)).Select(_ => next())];

    private string AnyWord() => Words[random.Next(Words.Length)];

    private string AnyTag() => $"category{random.Next(random.Next(2) == 0 ? 4 : 400)}";

    private int AnyNumber() => random.Next(-40, 40);

    private (int East, int North) AnyPlace() => (random.Next(-180, 181), random.Next(-85, 86));

    private (string Text, Func<Item, bool> Matches) AnyQuery(int depth)
    {
        if (depth == 0 || random.Next(4) == 0) return AnyClause();
        (string left, Func<Item, bool> inLeft) = AnyQuery(depth - 1);
        (string right, Func<Item, bool> inRight) = AnyQuery(depth - 1);
        return random.Next(3) switch
        {
            0 => ($"({left}) ({right})", item => inLeft(item) && inRight(item)),
            1 => ($"({left}) | ({right})", item => inLeft(item) || inRight(item)),
            _ => ($"-({left})", item => !inLeft(item)),
        };
    }

    private (string Text, Func<Item, bool> Matches) AnyClause()
    {
        (string word, string next, string tag, int low, int size) = (AnyWord(), AnyWord(), AnyTag(), AnyNumber(), random.Next(1, 30));
        (int east, int north) = AnyPlace();
        return random.Next(8) switch
        {
            0 => (word, item => item.Text.Split(' ').Any(own => own.TrimEnd('s') == word.TrimEnd('s'))),
            1 => ($"\"{word} {next}\"", item => $" {item.Text} ".Contains($" {word} {next} ", StringComparison.Ordinal)),
            2 => ($"*{word}", item => $"{item.Text} ".Contains($"{word} ", StringComparison.Ordinal)),
            3 => ($"@g:{{{tag}}}", item => item.Tags.Contains(tag)),
            4 => ($"@g:{{{tag}*}}", item => item.Tags.Any(own => own.StartsWith(tag, StringComparison.Ordinal))),
            5 => ($"@n:[({low} {low + size}]", item => item.Numbers.Any(number => number > low && number <= low + size)),
            6 => ($"@p:[{east} {north} {size * 300} km]", item => item.KilometersTo(east, north) <= size * 300),
            _ => ($"@v:[VECTOR_RANGE {size * size} $x]", item => item.Vectors.Length > 0 && item.Distance() <= size),
        };
    }

    private sealed record Item(string Text, string[] Tags, int[] Numbers, (int East, int North) At, int[][] Vectors)
    {
        public string Place => $"{At.East},{At.North}";

        public int Distance() => Vectors.Min(vector => Math.Abs(vector[0]));

        public double KilometersTo(int east, int north)
        {
            (double sin, double cos) = double.SinCosPi(north / 180.0);
            (double ownSin, double ownCos) = double.SinCosPi(At.North / 180.0);
            return 6372.797560856 * Math.Acos(Math.Min(1, (sin * ownSin) + (cos * ownCos * double.CosPi((east - At.East) / 180.0))));
        }
    }
}
