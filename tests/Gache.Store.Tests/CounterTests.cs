using System.Globalization;
using System.Numerics;
using System.Text;
using CsCheck;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;

namespace Gache.Store.Tests;

public sealed class CounterTests
{
    // Numbers near zero, near the limits, and anywhere.
    private static readonly Gen<long> Numbers = Gen.OneOf(
        Gen.Long[-3, 3], Gen.Long[long.MinValue, long.MinValue + 3], Gen.Long[long.MaxValue - 3, long.MaxValue], Gen.Long);

    [Fact]
    public void Numbers_of_each_length_are_written_as_the_class_library_writes_them()
    {
        var random = new Random(1);
        long[] numbers = [long.MinValue, long.MaxValue, 100_000_000, .. Enumerable.Range(0, 10_000).Select(static n => n * 10_001L)];
        IEnumerable<long> others = Enumerable.Range(0, 10_000).Select(i => random.NextInt64(long.MinValue, long.MaxValue) >> i);
        foreach (long number in numbers.Concat(others))
            Assert.Equal($"{number}", System.Text.Encoding.ASCII.GetString(DecimalText.Format(number, new byte[DecimalText.MaxBytes])));
    }

    [Fact]
    public void Numbers_have_the_usual_decimal_form() => Numbers.Sample(number =>
    {
        Span<byte> buffer = stackalloc byte[DecimalText.MaxBytes];
        ReadOnlySpan<byte> text = DecimalText.Format(number, buffer);
        Assert.Equal(number.ToString(CultureInfo.InvariantCulture), Encoding.ASCII.GetString(text));
        Assert.True(DecimalText.TryParse(text, out long read));
        Assert.Equal(number, read);
    });

    [Fact]
    public void An_addition_matches_arithmetic_with_unlimited_integers_within_its_bounds() =>
        Gen.Select(Numbers.Nullable(0.2), Numbers, Numbers, Numbers).Sample((present, delta, one, two) =>
        {
            using var store = new KeyValueStore();
            if (present is { } number) store.Set("c"u8, Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));
            var terms = new CounterTerms(delta, Math.Min(one, two), Math.Max(one, two));
            ulong before = store.Revision;

            ApplyResult result = store.Write(CommandKind.Add, "c"u8, [], new WriteOptions { Counter = terms });

            BigInteger sum = (BigInteger)(present ?? 0) + delta;
            bool isWithin = sum >= terms.Min && sum <= terms.Max;
            Assert.Equal(isWithin
                ? new ApplyResult(ApplyStatus.Done, before + 1, present is not null, (long)sum)
                : new ApplyResult(ApplyStatus.OutOfRange, before, present is not null), result);
            string? expected = isWithin ? sum.ToString(CultureInfo.InvariantCulture) : present?.ToString(CultureInfo.InvariantCulture);
            Assert.Equal(expected, store.Get("c"u8) is { } value ? Encoding.ASCII.GetString(value) : null);
        }, iter: Repeats.Of(Thorough.IsOn ? 1_500 : 400));

    [Fact]
    public void A_value_that_is_not_a_number_cannot_be_added_to()
    {
        using var store = new KeyValueStore();
        store.Set("c"u8, "1e3"u8);
        UInt128 before = store.Checksum;
        Assert.Equal(
            new ApplyResult(ApplyStatus.NotANumber, 1, true), store.Write(CommandKind.Add, "c"u8, [], new WriteOptions { Counter = new CounterTerms(1) }));
        Assert.Equal(before, store.Checksum);
    }
}
