using System.Diagnostics;
using Gache.Raft;
using Gache.Replication.Transport;
using Gache.Replication.Transport.Outbound;
using Gache.Replication.Transport.Wire;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Transport;

public sealed class PressureTests
{
    private static readonly TimeSpan Prompt = TimeSpan.FromMilliseconds(250);

    [Fact]
    public void Sending_to_a_stopped_peer_never_blocks_and_drops_messages_over_the_limit() => StallMeter.Round(Prompt, static () =>
    {
        using Peer a = new(1), b = new(2);
        using var release = new ManualResetEventSlim();
        b.Replica.OnArrival = _ => release.Wait(TestContext.Current.CancellationToken); // as if it were paused: it receives nothing more
        try
        {
            a.Transport.SetPeers([b.Address]);
            Peer.Until(() => a.Replica.Connects(b.Id) >= 1, "they are connected");
            CoreMessage append = a.Append(b.Id, 64, 4096);
            for (int i = 0; i < 2000 && a.Transport.Counters.MessagesDropped < 100; i++)
            {
                long begin = Stopwatch.GetTimestamp();
                a.Transport.Send(append);
                TimeLimitException.ThrowIfLonger(Stopwatch.GetElapsedTime(begin), Prompt);
            }

            Assert.True(a.Transport.Counters.MessagesDropped >= 100, "the queue is bounded");
        }
        finally
        {
            release.Set();
        }
    });

    [Fact]
    public void Heartbeats_arrive_while_the_receiver_of_entries_waits_for_the_disk() => Peer.WithPair(static (a, b) =>
    {
        var disk = new TaskCompletionSource();
        int syncs = 0;
        b.Replica.OnLoneArrival = () =>
        {
            Interlocked.Increment(ref syncs);
            disk.Task.Wait(TestContext.Current.CancellationToken);
        };
        try
        {
            // The first append may share a packet with a late greeting.
            Peer.Until(() =>
            {
                a.Transport.Send(a.Append(b.Id, entryCount: 1, payloadLength: 100));
                return Volatile.Read(ref syncs) == 1;
            }, "an append comes alone");
            a.Transport.Send(a.Heartbeat(b.Id, round: 7));
            Peer.Until(() => b.Replica.Arrived.Any(static one => one.Message is CoreMessage { Message.Round: 7 }), "the heartbeat arrives");
        }
        finally
        {
            disk.SetResult();
        }
    });

    [Fact]
    public void A_full_window_and_the_message_that_exceeds_it_fit_into_the_bulk_queue()
    {
        using Peer a = new(1);
        var raft = new RaftOptions();
        CoreMessage largest = a.Append(a.Id, raft.MaxEntriesPerMessage, (int)(raft.MaxBytesPerMessage / raft.MaxEntriesPerMessage));
        long messages = (raft.MaxInflightBytes / raft.MaxBytesPerMessage) + 1;
        Assert.InRange(messages * PeerFrame.SizeOf(largest), raft.MaxInflightBytes, SendBounds.Bulk.Bytes);
    }

    [Fact]
    public void Large_values_on_bulk_do_not_delay_a_heartbeat_on_control() => Peer.WithPair((a, b) =>
    {
        // The receiver handles no other large message until the heartbeat has arrived.
        int heartbeats = 0;
        using var isBusy = new ManualResetEventSlim();
        using var release = new ManualResetEventSlim();
        b.Replica.OnArrival = message =>
        {
            if (message is CoreMessage { Message.Entries.Length: > 0 })
            {
                isBusy.Set();
                release.Wait(TestContext.Current.CancellationToken);
                return;
            }

            Interlocked.Increment(ref heartbeats);
        };
        for (int i = 0; i < 16; i++) a.Transport.Send(a.Append(b.Id, 4, 1024 * 1024));
        isBusy.Wait(TestContext.Current.CancellationToken);

        a.Transport.Send(a.Heartbeat(b.Id));
        Peer.Until(() => Volatile.Read(ref heartbeats) == 1, "the heartbeat arrives");
        release.Set();
    }, keepsMessages: false);

    [Fact]
    public void Messages_of_one_connection_arrive_in_order_whichever_way_they_are_sent() => Peer.WithPair((a, b) =>
    {
        // Small messages are sent directly and large ones by the thread, so both ways alternate.
        for (ulong i = 0; i < 300; i++)
        {
            Peer.Until(() => (long)i - b.Replica.ArrivedCount < 30, "the peer keeps up");
            a.Transport.Send(a.Append(b.Id, 1, i % 3 == 0 ? 100_000 : 100, previousIndex: i));
        }

        Peer.Until(() => b.Replica.ArrivedCount == 300, "all have arrived");
        Assert.Equal(Enumerable.Range(0, 300), b.Replica.Arrived.Select(m => (int)((CoreMessage)m.Message).Message.LogIndex));
    });

    [Fact]
    public void Frame_of_nearly_16_MiB_gets_through() => Peer.WithPair((a, b) =>
    {
        CoreMessage large = a.Append(b.Id, 2, 8 * 1024 * 1024 - 200);
        Assert.InRange(PeerFrame.SizeOf(large), PeerFrame.MaxLength - 1000, PeerFrame.MaxLength);
        a.Transport.Send(large);
        Peer.Until(() => b.Replica.ArrivedCount == 1, "it arrives");
        SameMessage.Check(large, b.Replica.Arrived.First().Message);
    });
}
