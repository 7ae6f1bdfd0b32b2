using Xunit;

namespace Gache.Lua.Tests;

public sealed class TableTests
{
    [Fact]
    public void A_table_agrees_with_a_dictionary_while_keys_come_and_go()
    {
        var random = new Random(1);
        var table = new LuaTable();
        var model = new Dictionary<LuaValue, LuaValue>();
        for (int step = 0; step < 20_000; step++)
        {
            int number = random.Next(1 + (step / 100));
            LuaValue key = random.Next(4) switch { 0 => new LuaString($"k{number}"), 1 => number + 0.5, _ => number };
            table[key] = model[key] = random.Next(10) < step / 2000 % 3 * 4 ? LuaValue.Nil : step;
            Assert.True(table[table.Length + 1].IsNil && (table.Length == 0 || !table[table.Length].IsNil));
        }

        Assert.All(model, pair => Assert.Equal(pair.Value, table[pair.Key]));
        for (int position = 0; table.Next(ref position, out LuaValue key, out _);) Assert.True(model.Remove(key));
        Assert.All(model.Values, value => Assert.True(value.IsNil));
    }

    [Fact]
    public void Pairs_gives_the_items_in_order_and_then_the_fields_as_they_came() => Assert.Equal("123zam", TestRun.Show("""
        local t, s = {}, ''
        t[3] = 1 t.z = 1 t[2] = 1 t[1] = 1 t.a = 1 t.m = 1
        for k in pairs(t) do s, t[k] = s .. k, nil end
        return s
        """));

    [Fact]
    public void Zero_and_minus_zero_are_one_key() => Assert.Equal(1, new LuaTable { [0.0] = 1 }[-0.0].Number);

    [Fact]
    public void No_bits_of_a_number_make_it_another_type()
    {
        for (long bits = -16; bits < 0; bits++) Assert.Equal(LuaKind.Number, new LuaValue(BitConverter.Int64BitsToDouble(bits)).Kind);
    }

    /// <summary>The runtime's own hash of a number is the same for all of these keys, and has no seed.</summary>
    [Fact]
    public void Chosen_keys_do_not_flood_a_bucket()
    {
        Func<long, LuaValue>[] families =
        [
            i => BitConverter.Int64BitsToDouble((i << 32) | i),
            i => i << 32,
            i => new LuaString($"{new string('a', 100)}{i}{new string('a', 101)}"),
        ];

        Assert.All(families, key => Assert.InRange(
            Enumerable.Range(1, 4096).CountBy(i => key(i).GetHashCode() & 4095).Max(bucket => bucket.Value), 1, 20));
    }
}
