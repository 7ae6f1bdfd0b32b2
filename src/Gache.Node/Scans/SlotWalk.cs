using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Scans;

/// <summary>The slots that can have keys with a given prefix.</summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot.</param>
internal readonly record struct SlotSpan(int First, int Last)
{
    /// <summary>
    /// Returns a single slot if the prefix has a whole <c>{tag}</c>, which all its keys share. Otherwise returns all slots.
    /// </summary>
    public static SlotSpan Of(ReadOnlySpan<byte> prefix) =>
        Slot.OfPrefix(prefix) is { } one ? new SlotSpan(one, one) : new SlotSpan(0, Slot.Count - 1);

    /// <summary>Returns where to start for a client that asks to continue at <paramref name="from"/>.</summary>
    public ScanPosition Begin(ScanPosition? from) => from is { } at && at.Slot >= First ? at : new ScanPosition(First, default);
}

/// <summary>Why a walk over slots stopped.</summary>
/// <param name="Refusal">The leader's refusal; null if no leader could be asked.</param>
/// <param name="Nowhere">Why no leader could be asked.</param>
internal sealed record WalkStop(Refusal? Refusal, Declined? Nowhere)
{
    /// <summary>The reason as a problem.</summary>
    public Declined Declined => Nowhere ?? Declined.Of(Refusal!);

    /// <summary>True if the walk may continue in a moment, when the slots' owner or its leader is found.</summary>
    public bool MayPass { get; init; }
}

/// <summary>
/// Walks over slots in order, and asks the owner of each. If a slot has no owner or leader for a moment, it waits. Stops if the right ends.
/// </summary>
internal sealed class SlotWalk(Permit permit, Router places, IShard own, bool followsLeader)
{
    private readonly Patience patience = new(places.Time);

    /// <summary>Asks the owner of a position's slot, until the question is carried out or surely cannot be.</summary>
    /// <typeparam name="T">The type of the answer.</typeparam>
    /// <param name="position">The position.</param>
    /// <param name="ask">Asks one leader. Returns its answer or its refusal.</param>
    /// <param name="gone">Cancelled when the client has gone. Then it asks no further leader, because the client may have gone on.</param>
    public async Task<(T? Answer, WalkStop? Stop)> AskAsync<T>(
        ScanPosition position, Func<SlotLeader, Task<(T? Answer, Refusal? Refusal)>> ask, CancellationToken gone)
        where T : class
    {
        patience.Renew();
        while (true)
        {
            SlotLeader place = places.Find(own, position.Slot);
            Refusal? refusal = null;
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return (null, new WalkStop(null, Refused.OfEnded(permit)));
            if (place.Nowhere is null)
            {
                (T? answer, refusal) = await ask(place).ConfigureAwait(false);
                if (refusal is null) return (answer, null);
                bool mayGoElsewhere = (followsLeader || place.Peer is not null) && StepEnd.Refused(refusal).MayGoElsewhere;
                if (!mayGoElsewhere) return (null, new WalkStop(refusal, null));
            }
            else if (place.Nowhere.Problem == ProblemTable.SlotsUnassigned)
            {
                return (null, new WalkStop(null, place.Nowhere));
            }

            if (!await places.WaitAsync(patience).ConfigureAwait(false) || gone.IsCancellationRequested)
                return (null, new WalkStop(refusal, place.Nowhere));
        }
    }
}
