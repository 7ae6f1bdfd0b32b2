namespace Gache.Replication.Transport;

/// <summary>A node's values of the options that must be equal at all members. Anybody who reaches its raft port may read them.</summary>
/// <param name="Text">One option a line, as <c>name=value</c>. It is empty for a node of an earlier version.</param>
public sealed record SharedOptions(string Text)
{
    private const int MaxValueLength = 128; // a preamble has 2,048 bytes

    /// <summary>No options.</summary>
    public static SharedOptions None { get; } = new("");

    /// <summary>Returns these options. Other versions compare the values as text, so their spelling must not change.</summary>
    public static SharedOptions Of(params IEnumerable<(string Name, string Value)> options) =>
        new(string.Join('\n', options.Select(option => $"{option.Name}={string.Concat(option.Value.Take(MaxValueLength))}")));

    /// <summary>Describes each option that has another value at a peer. An option that only one side knows does not differ.</summary>
    public IEnumerable<string> DifferencesFrom(SharedOptions peer) =>
        from here in Pairs()
        join there in peer.Pairs() on here[0] equals there[0]
        where here[1] != there[1]
        select $"{here[0]} is {there[1]} there and {here[1]} here";

    private IEnumerable<string[]> Pairs() =>
        Text.Split('\n').Where(line => line.Contains('=') && !line.Any(char.IsControl)).Select(line => line.Split('=', 2));
}
