using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Gache.Compare.Subjects;
using Microsoft.Win32.SafeHandles;

namespace Gache.Compare.Network.Hosts;

/// <summary>A network namespace whose only link is a TUN device.</summary>
/// <remarks>The namespace has no name. Linux removes it with its last process and handle, so no failure leaves it behind.</remarks>
internal sealed class NetworkHost : IDisposable
{
    /// <summary>The largest packet, as on Ethernet.</summary>
    public const int MaxPacketBytes = 1_500;

    private const string TunPath = "/dev/net/tun";
    private const string ThreadNamespace = "/proc/thread-self/ns/net";

    private static readonly SafeFileHandle Machine = File.OpenHandle(ThreadNamespace);

    private readonly SafeFileHandle space;
    private readonly SafeFileHandle device;

    /// <summary>Creates the host with this number, from 0. The last byte of its address is one higher.</summary>
    public NetworkHost(int number)
    {
        Address = $"10.0.0.{number + 1}";
        SafeFileHandle machine = Machine; // opened before this thread leaves
        Libc.Check(Libc.Unshare(Libc.NewNetwork), "create a network namespace");
        try
        {
            space = File.OpenHandle(ThreadNamespace);
            device = OpenDevice();
        }
        finally
        {
            Libc.Check(Libc.SetNamespace(machine, Libc.NewNetwork), "leave a network namespace");
        }

        Configure($"""
            link set lo up
            address add {Address}/24 dev wire
            link set wire mtu {MaxPacketBytes} txqueuelen 10000 up
            """);
    }

    public string Address { get; }

    /// <summary>The file descriptor of the other end of the host's link. It never blocks.</summary>
    public int Device => (int)device.DangerousGetHandle();

    /// <summary>The argument with which <c>nsenter</c> runs a program on this host.</summary>
    public string EnterArgument => $"--net=/proc/{Environment.ProcessId}/fd/{space.DangerousGetHandle()}";

    /// <summary>Throws if hosts cannot be created on this machine.</summary>
    public static void CheckMachine()
    {
        if (!Environment.IsPrivilegedProcess) throw new CompareException("this mode needs root to create namespaces. Run it with sudo");
        if (!File.Exists(TunPath)) throw new CompareException($"this mode needs {TunPath}, which is missing. Run modprobe tun");
        if (Workbench.Find("ip") is null || Workbench.Find("nsenter") is null)
            throw new CompareException("this mode needs ip and nsenter. To install them: apt-get install iproute2 util-linux");
    }

    /// <summary>Creates a socket on this host. Any thread may use it afterwards.</summary>
    public Socket CreateSocket(SocketType type)
    {
        Libc.Check(Libc.SetNamespace(space, Libc.NewNetwork), "enter a network namespace");
        try
        {
            return new Socket(AddressFamily.InterNetwork, type, ProtocolType.Unspecified);
        }
        finally
        {
            Libc.Check(Libc.SetNamespace(Machine, Libc.NewNetwork), "leave a network namespace");
        }
    }

    /// <summary>Opens a TCP connection from this host.</summary>
    public async Task<Socket> ConnectAsync(string address, int port, CancellationToken stop)
    {
        Socket socket = CreateSocket(SocketType.Stream);
        try
        {
            socket.NoDelay = true;
            await socket.ConnectAsync(IPAddress.Parse(address), port, stop).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Creates a handler whose connections start on this host.</summary>
    public SocketsHttpHandler CreateHttpHandler() => new()
    {
        UseProxy = false,
        EnableMultipleHttp2Connections = true,
        ConnectCallback = async (to, stop) =>
            new NetworkStream(await ConnectAsync(to.DnsEndPoint.Host, to.DnsEndPoint.Port, stop).ConfigureAwait(false), ownsSocket: true),
    };

    public void Dispose()
    {
        device.Dispose();
        space.Dispose();
    }

    private static SafeFileHandle OpenDevice()
    {
        const nuint SetInterface = 0x400454ca; // TUNSETIFF
        const nuint SetNonBlocking = 0x5421; // FIONBIO
        const short BareIpPackets = 0x1001; // IFF_TUN | IFF_NO_PI

        SafeFileHandle file = File.OpenHandle(TunPath, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        Span<byte> request = stackalloc byte[40]; // struct ifreq: a name of 16 bytes, then the flags
        "wire"u8.CopyTo(request);
        BitConverter.TryWriteBytes(request[16..], BareIpPackets);
        Libc.Check(Libc.Control(file, SetInterface, request), "create a TUN device");
        Libc.Check(Libc.Control(file, SetNonBlocking, BitConverter.GetBytes(1)), "set up a TUN device");
        return file;
    }

    private void Configure(string commands)
    {
        var start = new ProcessStartInfo("nsenter", [EnterArgument, "ip", "-batch", "-"])
        {
            RedirectStandardInput = true,
            RedirectStandardError = true,
        };
        using Process ip = Process.Start(start)!;
        ip.StandardInput.WriteLine(commands);
        ip.StandardInput.Close();
        ip.WaitForExit();
        if (ip.ExitCode != 0) throw new CompareException($"cannot set up the host {Address}: {ip.StandardError.ReadToEnd().Trim()}");
    }
}
