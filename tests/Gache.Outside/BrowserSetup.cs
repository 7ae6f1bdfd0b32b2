namespace Gache.Outside;

/// <summary>Says in which browser a test opens its pages, and how that browser reaches the nodes.</summary>
/// <param name="IsFirefox">True for Debian's Firefox, false for its Chromium.</param>
/// <param name="IsBehindHaproxy">True if each request goes through HAProxy.</param>
internal sealed record BrowserSetup(bool IsFirefox, bool IsBehindHaproxy)
{
    private static readonly AsyncLocal<BrowserSetup> OfTest = new();

    /// <summary>The setup that the running test has chosen, or else that of <c>GACHE_BROWSER</c> and <c>GACHE_BALANCER</c>.</summary>
    public static BrowserSetup Current
    {
        get => OfTest.Value ?? new(IsChosen("GACHE_BROWSER", "firefox"), IsChosen("GACHE_BALANCER", "haproxy"));
        set => OfTest.Value = value;
    }

    private static bool IsChosen(string variable, string only) => Environment.GetEnvironmentVariable(variable) switch
    {
        null or "" => false,
        var value when value == only => true,
        var value => throw new InvalidOperationException($"{variable} is '{value}'. Set it to '{only}', or leave it out"),
    };
}
