using System.IO.Pipelines;
using System.Net.Sockets;
using Gache.Cluster.Calls.Wire;
using Xunit;

namespace Gache.Cluster.Tests.Calls;

/// <summary>A caller's machine disappears. Kestrel then fails the connection's input with a bare <see cref="SocketException"/>.</summary>
public sealed class PulledPlugTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_connection_ends_without_an_exception(bool isWelcomed)
    {
        await using var port = new Port(1);
        (Pipe input, Pipe output) = (new(), new());
        CancellationToken cancel = TestContext.Current.CancellationToken;
        Task serving = port.Server.ServeAsync(new Pipes(input.Reader, output.Writer), "127.0.0.1:1", static () => { }, cancel);
        if (isWelcomed)
        {
            await input.Writer.WriteAsync(new CallPreamble(Calling.Me, default).Encode(), cancel);
            await output.Reader.ReadAsync(cancel);
        }

        await input.Writer.CompleteAsync(new SocketException((int)SocketError.TimedOut));

        Assert.Null(await Record.ExceptionAsync(() => serving));
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
