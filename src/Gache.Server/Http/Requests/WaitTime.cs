using System.Globalization;

namespace Gache.Server.Http.Requests;

/// <summary>How long a request may still wait for its condition. If nodes forward the request, they wait together no longer than the client asked.</summary>
/// <remarks>
/// The answer follows the wait: the condition is checked once more, which takes a round trip to the other members. So a wait ends a little before the requested
/// time. A proxy or a client that gives up at exactly that time then still gets the answer.
/// </remarks>
internal sealed class WaitTime
{
    private const int MarginPart = 20; // a twentieth. The replica counts ticks, and a busy machine loses some, so longer waits end later
    private static readonly TimeSpan MostMargin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1); // up to this time a wait has no margin: no proxy gives up so soon
    private static readonly TimeSpan Least = TimeSpan.FromMilliseconds(1);

    private readonly long began = Environment.TickCount64;

    private WaitTime(TimeSpan asked, TimeSpan whole) => (Asked, Whole) = (asked, whole);

    /// <summary>The time within which the client expects the answer.</summary>
    public TimeSpan Asked { get; }

    /// <summary>How long the request may wait on this node from its arrival. It is a little less than <see cref="Asked"/>.</summary>
    public TimeSpan Whole { get; }

    /// <summary>The time that is left to wait. It is at least one millisecond, in which the condition is checked once more.</summary>
    public TimeSpan Left
    {
        get
        {
            TimeSpan left = Whole - TimeSpan.FromMilliseconds(Environment.TickCount64 - began);
            return left > Least ? left : Least;
        }
    }

    /// <summary>Starts the wait of a request that has just arrived.</summary>
    /// <param name="context">The request.</param>
    /// <param name="asked">The time that the client asked for.</param>
    /// <param name="isForwarded">True if another node forwarded the request. That node says how much time is left, and has already subtracted the margin.</param>
    public static WaitTime Begin(HttpContext context, TimeSpan asked, bool isForwarded)
    {
        TimeSpan whole = asked - MarginOf(asked);
        if (isForwarded
            && long.TryParse(context.Request.Headers[Headers.WaitLeft], NumberStyles.None, CultureInfo.InvariantCulture, out long left)
            && left < whole.TotalMilliseconds)
        {
            asked = whole = TimeSpan.FromMilliseconds(left);
        }

        var wait = new WaitTime(asked, whole);
        context.Features.Set(wait);
        HalfClose.EndsRequest(context); // a client that has gone must not get a lock
        return wait;
    }

    private static TimeSpan MarginOf(TimeSpan asked)
    {
        if (asked <= Short) return TimeSpan.Zero;
        TimeSpan part = asked / MarginPart;
        return part < MostMargin ? part : MostMargin;
    }
}
