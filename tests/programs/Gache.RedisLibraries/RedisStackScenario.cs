using System.Runtime.InteropServices;
using NRedisStack;
using NRedisStack.RedisStackCommands;
using NRedisStack.Search;
using NRedisStack.Search.Aggregation;
using NRedisStack.Search.Literals.Enums;
using StackExchange.Redis;

namespace Gache.RedisLibraries;

/// <summary>A shop edits and finds its products with NRedisStack.</summary>
internal static class RedisStackScenario
{
    private const string Index = "products";

    public static void Play(IDatabase database, SearchSteps steps)
    {
        JsonCommands json = database.JSON();
        SearchCommands search = database.FT();
        Dictionary<string, object> vector = new() { ["TYPE"] = "FLOAT32", ["DIM"] = 2, ["DISTANCE_METRIC"] = "L2" };
        Schema schema = new Schema()
            .AddTextField(new FieldName("$.name", "name"))
            .AddTagField(new FieldName("$.kind", "kind"))
            .AddNumericField(new FieldName("$.price", "price"), sortable: true)
            .AddVectorField(new FieldName("$.taste", "taste"), Schema.VectorField.VectorAlgo.HNSW, vector);

        json.Set("p:a", "$", """{"name":"green teas","kind":"drink","price":4,"taste":[0,1]}""");
        search.Create(Index, new FTCreateParams().On(IndexDataType.JSON).Prefix("p:"), schema);
        json.Set("p:b", "$", """{"name":"a pot for tea","kind":"tool","price":30,"taste":[3,0]}""");
        json.Set("p:c", "$", """{"name":"black coffee","kind":"drink","price":6,"taste":[2,0]}""");

        steps.Expect("the index is listed", "True", () => Array.Exists(search._List(), name => name.ToString() == Index));
        steps.Expect("it counts earlier and later documents", "3", () => search.Info(Index).NumDocs);
        steps.Expect("a path is read", "black coffee", () => json.Get<string>("p:c", "$.name"));
        steps.Expect("several documents are read", "[4] [30]", () => json.MGet(["p:a", "p:b"], "$.price").Select(one => $"{one}"));
        steps.Expect("a stem is found", "p:b p:a", () => Find(new Query("tea").SetSortBy("price", ascending: false)));
        steps.Expect("a page is found", "p:c", () => Find(new Query("*").SetSortBy("price").Limit(1, 1)));
        steps.Expect("a number is raised", "9", () => json.NumIncrby("p:a", "$.price", 5)[0]);
        steps.Expect("the edit reaches the index", "p:a", () => Find(new Query("@kind:{drink} @price:[(6 +inf]")));

        byte[] taste = MemoryMarshal.AsBytes<float>([3, 0]).ToArray();
        Query nearest = new Query("@kind:{drink}=>[KNN 2 @taste $v AS far]").AddParam("v", taste).SetSortBy("far").ReturnFields("far");
        steps.Expect("the nearest come first", "p:c=1 p:a=10", () =>
            search.Search(Index, nearest.Dialect(2)).Documents.Select(one => $"{one.Id}={one["far"]}"));

        AggregationRequest sums = new AggregationRequest("*").GroupBy("@kind", Reducers.Sum("@price").As("sum")).SortBy("@sum");
        steps.Expect("groups are summed", "drink=15 tool=30", () =>
            Enumerable.Range(0, 2).Select(search.Aggregate(Index, sums).GetRow).Select(row => $"{row["kind"]}={row["sum"]}"));

        search.AliasAdd("shop", Index);
        json.Merge("p:c", "$", (RedisValue)"""{"kind":null}""");
        steps.Expect("an alias finds what is left", "1", () => search.Search("shop", new Query("@kind:{drink}")).TotalResults);
        search.DropIndex(Index, dd: true);
        steps.Expect("the index is dropped with its documents", "0", () => database.KeyExists(["p:a", "p:b", "p:c"]));

        IEnumerable<string> Find(Query query) => search.Search(Index, query).Documents.Select(static one => one.Id);
    }
}
