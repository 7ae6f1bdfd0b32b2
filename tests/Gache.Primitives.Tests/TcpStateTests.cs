using Xunit;

namespace Gache.Primitives.Tests;

/// <summary>The kernel's view of a connection.</summary>
public sealed class TcpStateTests
{
    [Fact]
    public void A_time_of_zero_counts_only_if_the_kernel_fills_its_fields()
    {
        // gVisor fills the state, the timeout of retransmissions, the round trip and the congestion window.
        byte[] info = new byte[224];
        (info[0], info[8], info[68], info[80]) = (1, 200, 63, 10);
        Assert.Null(TcpState.Read(info).SinceSent);
        Assert.False(TcpState.Read(info).IsClosing);

        info[16] = 255; // the size of a segment
        Assert.Equal(TimeSpan.Zero, TcpState.Read(info).SinceSent);
    }
}
