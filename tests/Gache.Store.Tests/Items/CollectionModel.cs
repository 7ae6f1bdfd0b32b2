using System.Collections.Immutable;
using System.Text;
using Gache.Store.Effects;
using Gache.Store.Items;
using Xunit;

namespace Gache.Store.Tests.Items;

/// <summary>Does random operations on a keyspace and on a naive model of it, and compares all results.</summary>
/// <param name="dice">The randomness.</param>
/// <param name="longKeyBytes">The length of the items' keys if they are long. Long keys make high trees of few items.</param>
internal sealed class CollectionModel(Random dice, int longKeyBytes)
{
    public const ulong Today = 1_800_000_000_000;

    /// <summary>Keys of two slots. The head of the longest one does not fit into a block.</summary>
    public static readonly string[] Names = ["{a}1", "{a}2", "{a}3", "{a}".PadRight(StoreLimits.MaxKeyBytes, '4'), "{b}1", "{b}2"];

    private static readonly ImmutableSortedDictionary<string, byte[]> NoItems =
        ImmutableSortedDictionary.Create<string, byte[]>(StringComparer.Ordinal);

    /// <summary>The keys. Set an earlier value to take changes back.</summary>
    public ImmutableDictionary<string, Content> Keys { get; set; } = [];

    /// <summary>The store time. The date is so much later than <see cref="Today"/>.</summary>
    public ulong Time { get; set; } = 1;

    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    public string NextName() => Names[dice.Next(Names.Length)];

    /// <summary>Returns the content of a key; null if it is missing or has expired.</summary>
    public Content? Find(string name) => Keys.GetValueOrDefault(name) is { } found && !(found.Due <= Time) ? found : null;

    /// <summary>Does one operation.</summary>
    public void Change(Rehearsal keys)
    {
        string name = NextName();
        byte[] key = Bytes(name);
        Content? old = Find(name);
        switch (dice.Next(40))
        {
            case 0:
                Assert.Equal(old is not null, keys.Remove(key));
                Keys = Keys.Remove(name);
                break;
            case 1:
                keys.Put(key, "text"u8, NextExpiry(old, out ulong? due));
                Keys = Keys.SetItem(name, Content.Text with { Due = due });
                break;
            case 2 or 3:
                keys.SetExpiry(key, NextExpiry(old, out due));
                if (old is not null) Keys = Keys.SetItem(name, old with { Due = due });
                break;
            case 4 or 5 or 6:
                string target = NextName();
                bool removesSource = dice.Next(3) > 0;
                keys.Copy(key, Bytes(target), NextExpiry(Find(target), out due), removesSource);
                if (old is not null) Keys = (removesSource ? Keys.Remove(name) : Keys).SetItem(target, old with { Due = due });
                break;
            case 7:
                Collection created = keys.Create(key, ValueKind.Set, NextExpiry(old, out due))!;
                ChangeItems(name, created, new Content(ValueKind.Set, NoItems, due));
                break;
            case < 12:
                Compare(keys, name);
                break;
            default:
                ValueKind kind = old is { Kind: not ValueKind.String } && dice.Next(9) > 0 ? old.Kind : (ValueKind)dice.Next(1, 6);
                Collection? opened = keys.Open(key, kind);
                Assert.Equal(old is null || old.Kind == kind, opened is not null);
                if (opened is not null) ChangeItems(name, opened, old ?? new Content(kind, NoItems, null));
                break;
        }
    }

    /// <summary>Compares a key's head, and random ranges and ranks of its items.</summary>
    public void Compare(Keyspace keys, string name)
    {
        Content? expected = Find(name);
        StoredKey found = keys.Find(Bytes(name));
        Assert.Equal((expected is not null, expected?.Due - Time), (found.Exists, found.ExpiresIn));
        Assert.Equal(expected?.Kind ?? ValueKind.String, found.Head?.Kind ?? ValueKind.String);
        if (expected is null or { Kind: ValueKind.String }) return;

        Collection items = keys.Open(Bytes(name), expected.Kind)!;
        KeyValuePair<string, byte[]>[] all = [.. expected.Items];
        Assert.Equal((all.Length, all.Length, expected.State), (items.Items, items.Count, Encoding.Latin1.GetString(items.State)));
        int first = dice.Next(all.Length), most = dice.Next(20) == 0 ? all.Length : dice.Next(12);
        int rank = first;
        foreach (Item item in items.Read(first, most)) AssertSame(item, rank++);
        Assert.Equal(Math.Min(all.Length, first + most), rank);
        rank = first;
        foreach (Item item in items.ReadBackwards(first, most)) AssertSame(item, rank--);
        Assert.Equal(Math.Max(-1, first - most), rank);
        AssertSame(items.At(first), first);

        string probe = dice.Next(2) == 0 ? all[first].Key : NextItemKey();
        Assert.Equal(all.Count(one => string.CompareOrdinal(one.Key, probe) < 0), items.RankOf(Bytes(probe)));
        Assert.Equal(expected.Items.TryGetValue(probe, out byte[]? value), items.TryGet(Bytes(probe), out ReadOnlySpan<byte> stored));
        Assert.True(stored.SequenceEqual(value));

        void AssertSame(Item item, int at) =>
            Assert.True(item.Rank == at && item.Key.SequenceEqual(Bytes(all[at].Key)) && item.Value.SequenceEqual(all[at].Value));
    }

    private void ChangeItems(string name, Collection items, Content content)
    {
        ImmutableSortedDictionary<string, byte[]>.Builder model = content.Items.ToBuilder();
        for (int changes = dice.Next(8) == 0 ? 60 : dice.Next(5); changes > 0; changes--)
        {
            int choice = dice.Next(60), rank = dice.Next(Math.Max(1, model.Count));
            string key = choice % 3 == 0 && model.Count > 0 ? model.Keys.ElementAt(rank) : NextItemKey();
            if (choice == 0 || (choice < 6 && changes < 5))
            {
                int first = choice < 2 ? 0 : rank, number = choice == 1 ? model.Count : dice.Next(model.Count - first + 1);
                items.RemoveRange(first, number);
                model.RemoveRange([.. model.Keys.Skip(first).Take(number)]);
            }
            else if (choice < 18) Assert.Equal(model.Remove(key), items.Remove(Bytes(key)));
            else if (choice < 22 && model.Count > 0)
            {
                Assert.Equal(!model.ContainsKey(key), items.Put(Bytes(key), items.At(rank).Value)); // bytes that lie in the store
                model[key] = model.Values.ElementAt(rank);
            }
            else
            {
                byte[] value = StoreDriver.Value(dice.Next(30) == 0 ? dice.Next(900, 5_000) : dice.Next(40), dice.Next());
                Assert.Equal(!model.ContainsKey(key), items.Put(Bytes(key), value));
                model[key] = value;
            }
        }

        items.Count = model.Count;
        string state = dice.Next(4) == 0 ? new string('s', dice.Next(CollectionHead.MaxStateBytes + 1)) : content.State;
        items.State = Bytes(state);
        Keys = model.Count == 0 ? Keys.Remove(name) : Keys.SetItem(name, content with { Items = model.ToImmutable(), State = state });
    }

    private string NextItemKey() => dice.Next(50) == 0 ? "" : $"{dice.Next(1_000)}".PadLeft(dice.Next(4) == 0 ? 0 : longKeyBytes, '\xFF');

    private Expiry NextExpiry(Content? old, out ulong? due)
    {
        var kind = (ExpiryKind)dice.Next(4);
        ulong ttl = (ulong)dice.Next(1, 100);
        due = kind == ExpiryKind.Never ? null : kind == ExpiryKind.Keep ? old?.Due : Time + ttl;
        return new Expiry(kind, kind == ExpiryKind.AtDate ? Today + Time + ttl : ttl);
    }

    /// <summary>The content of a key. A string has no items.</summary>
    internal sealed record Content(ValueKind Kind, ImmutableSortedDictionary<string, byte[]> Items, ulong? Due, string State = "")
    {
        public static readonly Content Text = new(ValueKind.String, NoItems, null);
    }
}
