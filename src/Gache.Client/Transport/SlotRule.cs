using System.Globalization;
using System.Net.Http.Headers;
using Gache.Store.Slots;

namespace Gache.Client.Transport;

/// <summary>Finds the slot of a name. The names of an application have other slots, and each response tells the rule for them.</summary>
/// <remarks>A wrong slot before the first response does no harm: it costs a redirect, and an answer that expires by itself.</remarks>
internal sealed class SlotRule
{
    private volatile int rule; // a seed, or the complement of the one slot

    /// <summary>Returns the slot of a name.</summary>
    public int SlotOf(GacheBytes name) => rule is var known && known < 0 ? ~known : Slot.Of(name.Span, known);

    /// <summary>Takes the rule of a response. Returns false if it has none, because the request was in no application.</summary>
    public bool TryLearn(HttpResponseHeaders headers)
    {
        if (!headers.NonValidated.TryGetValues("Gache-Slots", out HeaderStringValues values)) return false;
        string text = values.ToString();
        int start = text.IndexOf('=', StringComparison.Ordinal) + 1;
        if (!ushort.TryParse(text.AsSpan(start), NumberStyles.None, CultureInfo.InvariantCulture, out ushort number)) return true;
        if (text.StartsWith("seed=", StringComparison.Ordinal)) rule = number;
        else if (text.StartsWith("slot=", StringComparison.Ordinal) && number < Slot.Count) rule = ~number;
        return true;
    }
}
