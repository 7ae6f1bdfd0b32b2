using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Replication.Transport.Wire;
using Gache.Simulation.Clock;

namespace Gache.Simulation.Network;

/// <summary>
/// The control and bulk connection between two processes, as one object. Each end learns separately that it has ended, and messages on
/// their way may still arrive.
/// </summary>
internal sealed class SimulatedConnection
{
    private readonly SimulatedNetwork network;
    private readonly End dialler;
    private readonly End accepter;
    private readonly Action linesChanged;
    private SimulatedEvent? breakdown;

    public SimulatedConnection(
        SimulatedNetwork network, SimulatedTransport dialler, NodeId diallerId, SimulatedTransport accepter, NodeId accepterId)
    {
        this.network = network;
        this.dialler = new End(dialler, diallerId);
        this.accepter = new End(accepter, accepterId);
        linesChanged = NoticeCut;
        network.Lines.Changed += linesChanged;
        NoticeCut();
    }

    public bool IsOpen { get; private set; } = true;

    public SimulatedTransport Dialler => dialler.Transport;

    public NodeId PeerOf(SimulatedTransport own) => own == dialler.Transport ? accepter.Id : dialler.Id;

    /// <summary>Sends a message from one end to the other.</summary>
    public void Send(SimulatedTransport from, PeerMessage message)
    {
        End sender = from == dialler.Transport ? dialler : accepter;
        End receiver = from == dialler.Transport ? accepter : dialler;
        NetworkConditions conditions = network.Conditions;
        network.SentCount++;
        if (conditions.Loss > 0 && network.Random.Chance(conditions.Loss)) return;
        Carry(sender, receiver, message);
        if (conditions.Duplication > 0 && network.Random.Chance(conditions.Duplication)) Carry(sender, receiver, message);
    }

    /// <summary>Ends the connection. Each process that is still alive notices that after some time.</summary>
    public void Close()
    {
        if (!IsOpen) return;
        IsOpen = false;
        network.Lines.Changed -= linesChanged;
        if (breakdown is not null) EventScheduler.Cancel(breakdown);
        TellEnded(dialler, accepter);
        TellEnded(accepter, dialler);
    }

    private void Carry(End sender, End receiver, PeerMessage message)
    {
        TimeSpan latency = network.Conditions.DrawLatency(network.Random);
        long at = network.Scheduler.NowTicks + latency.Ticks;
        Link? from = network.Links.GetValueOrDefault(sender.Transport.Address);
        Link? to = network.Links.GetValueOrDefault(receiver.Transport.Address);
        if ((from ?? to) is { } link)
        {
            int bytes = PeerFrame.SizeOf(message);
            if (bytes > from?.MostSentBytes || bytes > to?.MostReceivedBytes) return;
            at += link.Delay.Ticks;
            if (message.IsBulk && link.BytesPerSecond > 0)
            {
                long now = network.Scheduler.NowTicks;
                sender.BusyUntil = Math.Max(sender.BusyUntil, now) + (bytes * TimeSpan.TicksPerSecond / link.BytesPerSecond);
                at += sender.BusyUntil - now;
            }
        }

        if (network.Conditions.KeepsOrder || (from ?? to) is not null)
        {
            ref long last = ref message.IsBulk ? ref sender.LastBulkArrival : ref sender.LastControlArrival;
            last = at = Math.Max(at, last);
        }

        network.Scheduler.At(at, new Delivery(this, sender, receiver, message));
    }

    private void TellEnded(End end, End other)
    {
        // The kernel of a reachable machine reports at once that a process is gone. Over a cut line, each end has to find out by itself.
        TimeSpan notice = network.Conditions.DrawLatency(network.Random);
        if (!network.Lines.IsOpen(other.Transport.Address, end.Transport.Address))
            notice += network.Random.Between(TimeSpan.Zero, network.Conditions.MostUnnoticedCut);
        end.Transport.Process.After(notice, () => end.Transport.ConnectionEnded(this, other.Id));
    }

    private void NoticeCut()
    {
        bool isWhole = network.Lines.IsOpen(dialler.Transport.Address, accepter.Transport.Address)
            && network.Lines.IsOpen(accepter.Transport.Address, dialler.Transport.Address);
        if (isWhole && breakdown is not null)
        {
            EventScheduler.Cancel(breakdown); // healed in time, so the connection continues
            breakdown = null;
        }
        else if (!isWhole && breakdown is null)
        {
            breakdown = network.Scheduler.After(network.Random.Between(TimeSpan.Zero, network.Conditions.MostUnnoticedCut), Close);
        }
    }

    private sealed class End(SimulatedTransport transport, NodeId id)
    {
        public long LastControlArrival;
        public long LastBulkArrival;
        public long BusyUntil; // when the bulk connection has sent all that waits for its bandwidth

        public SimulatedTransport Transport => transport;

        public NodeId Id => id;
    }

    /// <summary>A message on its way.</summary>
    private sealed class Delivery(
        SimulatedConnection connection, End sender, End receiver, PeerMessage message) : NodeEvent(receiver.Transport.Process)
    {
        private bool isLeftover;

        protected override void HappenInProcess()
        {
            SimulatedNetwork network = connection.network;
            if (!isLeftover && !network.Lines.IsOpen(sender.Transport.Address, receiver.Transport.Address)) return;
            if (!connection.IsOpen && !isLeftover)
            {
                if (!network.Random.Chance(network.Conditions.Leftover)) return;
                isLeftover = true; // read from the socket's buffer, or from the other connection, some time after the end
                network.Scheduler.After(network.Random.Between(TimeSpan.Zero, network.Conditions.MostDelay), this);
                return;
            }

            receiver.Transport.Arrived(message, sender.Id, sender.Transport.Process.Order);
        }
    }
}
