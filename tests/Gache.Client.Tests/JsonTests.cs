using System.Text.Json;
using Xunit;

namespace Gache.Client.Tests;

/// <summary>Checks that a web application can return the client's results.</summary>
public sealed class JsonTests
{
    [Fact]
    public void An_entry_is_written_as_in_the_API_and_is_read_back()
    {
        var entry = new GacheEntry("Zürich", new byte[] { 0xFF }, 7);

        string json = JsonSerializer.Serialize(new GacheResult { Entry = entry }, JsonSerializerOptions.Web);

        Assert.Contains("""{"key":"Z\u00FCrich","value":{"base64":"/w=="},"revision":7""", json, StringComparison.Ordinal);
        GacheEntry read = JsonSerializer.Deserialize<GacheResult>(json, JsonSerializerOptions.Web)!.Entry!;
        Assert.Equal((entry.Key, entry.Value), (read.Key, read.Value));
        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<GacheBytes>("""{"base64":1}"""));
    }

    [Fact]
    public void A_result_with_a_failed_condition_is_written()
    {
        var result = new GacheResult { Error = new GacheException("precondition-failed", "it exists") };
        Assert.Contains("precondition-failed", JsonSerializer.Serialize(result), StringComparison.Ordinal);
    }
}
