using Redis.OM;
using Redis.OM.Modeling;
using Redis.OM.Searching;
using StackExchange.Redis;

namespace Gache.RedisLibraries;

/// <summary>Redis OM keeps customers as documents and parcels as hashes, and finds them with LINQ. It updates with scripts.</summary>
internal static class RedisOmScenario
{
    public static void Play(IConnectionMultiplexer connection, SearchSteps steps)
    {
        var provider = new RedisConnectionProvider(connection);
        steps.Expect("a missing index is not dropped", "False", () => provider.Connection.DropIndex(typeof(Customer)));
        steps.Expect("the index is created", "True", () => provider.Connection.CreateIndex(typeof(Customer)));
        steps.Expect("it is created only once", "False", () => provider.Connection.CreateIndex(typeof(Customer)));

        IRedisCollection<Customer> customers = provider.RedisCollection<Customer>();
        customers.Insert(new Customer { Id = "a", Mail = "a@example.org", Age = 41, Note = "ring twice", Labels = ["new", "club"] });
        customers.Insert(new Customer { Id = "b", Mail = "b@example.org", Age = 29, Note = "no ringing", Home = new GeoLoc(10, 50) });
        customers.Insert(new Customer { Id = "c", Mail = "c@example.org", Age = 35, Labels = ["club"] });

        steps.Expect("a tag is found", "b", () => IdsOf(customers.Where(one => one.Mail == "b@example.org")));
        steps.Expect("a range and a negation", "a", () => IdsOf(customers.Where(one => one.Age > 29 && one.Mail != "c@example.org")));
        steps.Expect("a word is found, without its other forms", "a", () => IdsOf(customers.Where(one => one.Note == "ring")));
        steps.Expect("an array is searched", "c a", () => IdsOf(customers.Where(one => one.Labels.Contains("club"))));
        steps.Expect("a place is found", "b", () => IdsOf(customers.GeoFilter(one => one.Home, 10, 50.01, 5, GeoLocDistanceUnit.Miles)));
        steps.Expect("ages are summed", "105", () => provider.AggregationSet<Customer>().Sum(one => one.RecordShell!.Age));

        Customer first = customers.FindById("a")!;
        (first.Age, first.Labels) = (20, ["club", "gold"]);
        customers.Update(first);
        customers.Delete(customers.FindById("c")!);
        steps.Expect("an update is stored", "club gold", () => provider.RedisCollection<Customer>().FindById("a")!.Labels);
        steps.Expect("it and a removal reach the index", "a b", () => IdsOf(customers));
        steps.Expect("the index is described", "2", () => provider.Connection.GetIndexInfo(typeof(Customer))!.NumDocs);

        provider.Connection.CreateIndex(typeof(Parcel));
        IRedisCollection<Parcel> parcels = provider.RedisCollection<Parcel>();
        for (int grams = 1; grams <= 5; grams++) parcels.Insert(new Parcel { Id = $"{grams}", Grams = grams });
        steps.Expect("hashes are counted", "3", () => parcels.Count(one => one.Grams >= 3));
    }

    private static List<string> IdsOf(IRedisCollection<Customer> found) =>
        found.OrderBy(one => one.Age).ToList().ConvertAll(static one => one.Id);

    [Document(StorageType = StorageType.Json, Prefixes = ["customer"])]
    private sealed class Customer
    {
        [RedisIdField]
        public string Id { get; set; } = "";

        [Indexed]
        public string? Mail { get; set; }

        [Indexed(Sortable = true)]
        public int Age { get; set; }

        [Searchable]
        public string? Note { get; set; }

        [Indexed]
        public List<string> Labels { get; set; } = [];

        [Indexed]
        public GeoLoc? Home { get; set; }
    }

    [Document(Prefixes = ["parcel"])]
    private sealed class Parcel
    {
        [RedisIdField]
        public string Id { get; set; } = "";

        [Indexed]
        public int Grams { get; set; }
    }
}
