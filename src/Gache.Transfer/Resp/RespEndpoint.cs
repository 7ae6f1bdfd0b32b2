using System.Net.Sockets;
using System.Security.Authentication;
using Gache.Commands;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Transfer.Model;

namespace Gache.Transfer.Resp;

/// <summary>Says where a server is, and how to log in there.</summary>
/// <param name="Name">The server's name in messages. It holds no secret.</param>
/// <param name="Addresses">The addresses that are tried in turn.</param>
internal sealed record RespEndpoint(string Name, IReadOnlyList<HostPort> Addresses)
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A node that is silent for this long counts as lost. gache itself answers within its <c>--request-timeout</c>.</summary>
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The arguments of <c>AUTH</c>; none if the command is not needed.</summary>
    public IReadOnlyList<byte[]> Credentials { get; init; } = [];

    /// <summary>The application of gache as which an administrator goes on after the login; null for none.</summary>
    public string? Application { get; init; }

    /// <summary>The database that stands for the one of each command (<c>--to-db</c>); null if each command has its own.</summary>
    public int? Database { get; init; }

    /// <summary>Speaks TLS on a connection to a host; null for clear text.</summary>
    public Func<Stream, string, CancellationToken, Task<Stream>>? Secure { get; init; }

    /// <summary>The path of a Unix socket that stands for all addresses; null for TCP.</summary>
    public string? UnixSocket { get; init; }

    /// <summary>Tells the user how to log in.</summary>
    public string LoginAdvice { get; init; } = "";

    /// <summary>Tells the user what to check if the server does not answer.</summary>
    public string ConnectAdvice { get; init; } = "";

    /// <summary>Returns the endpoint of a gache cluster.</summary>
    public static RespEndpoint OfGache(IReadOnlyList<string> addresses, Login? login)
    {
        HostPort[] parsed = [.. addresses.Select(static text => HostPort.TryParse(text, out HostPort address) ? address : default)];
        byte[]? user = login?.Authorization is { } header ? Convert.FromBase64String(header.Split(' ')[1]) : null;
        int colon = user is null ? 0 : Array.IndexOf(user, (byte)':');
        return new RespEndpoint($"gache at {string.Join(',', addresses)}", parsed)
        {
            Credentials = user is null ? [] : [user[..colon], user[(colon + 1)..]],
            Secure = login is null ? null : login.SecureAsync,
            LoginAdvice = $"Pass your login with --as, or set the password in {Passwords.Variable}",
            ConnectAdvice = "Start a node, or give the address of a running node with --at",
        };
    }

    /// <summary>Connects to one node, and logs in.</summary>
    /// <exception cref="IOException">The node does not answer.</exception>
    /// <exception cref="TransferException">The node refuses the login.</exception>
    public RespLink Open(HostPort address)
    {
        var link = new RespLink(ConnectAsync(address).GetAwaiter().GetResult());
        try
        {
            RespValue reply = Credentials.Count == 0 ? link.Ask("PING") : link.Ask(["AUTH", .. Credentials]);
            if (reply.Error is not { } error) return Application is null ? link : Borrow(link, Application);
            if (RespErrors.IsTransient(error)) throw new IOException(error);
            bool mayNotPing = Credentials.Count == 0 && error.Contains("'ping'", StringComparison.Ordinal);
            if (mayNotPing && Application is null) return link;

            // A server without AUTH repeats the arguments in its error.
            if (RespErrors.KindOf(error) == ErrorKind.UnknownCommand && Credentials.Count > 0)
                error = "the server does not support the command AUTH";
            throw new TransferException($"{Name} refuses the login: {error.TrimEnd('.')}. {LoginAdvice}");
        }
        catch
        {
            link.Dispose();
            throw;
        }
    }

    /// <summary>Returns the value of a line of <c>INFO</c>, given its name with the colon; null if there is no such line.</summary>
    public static string? FieldOf(string info, string name) => info.Split(name) is [_, var rest, ..] ? rest.Split('\r', '\n')[0] : null;

    /// <summary>A login of the application itself is there already.</summary>
    private RespLink Borrow(RespLink link, string application)
    {
        string? own = FieldOf(link.Ask("INFO", "server").Text, "gache_application:");
        if (own == application) return link;
        string? error = own is null ? link.Ask("CLIENT", "APPLICATION", application).Error : $"this login belongs to the application {own}";
        if (error is null) return link;
        if (RespErrors.IsTransient(error)) throw new IOException(error);
        throw new TransferException($"{Name} refuses to act as the application {application}: {error}");
    }

    private async Task<Stream> ConnectAsync(HostPort address)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        Socket? socket = null;
        try
        {
            socket = UnixSocket is null
                ? await AddressRace.ConnectAsync(address.Host, address.Port, timeout.Token).ConfigureAwait(false)
                : new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            if (UnixSocket is not null) socket.Connect(new UnixDomainSocketEndPoint(UnixSocket));
            socket.SendTimeout = socket.ReceiveTimeout = (int)ReplyTimeout.TotalMilliseconds;
            var stream = new NetworkStream(socket, ownsSocket: true);
            return Secure is null ? stream : await Secure(stream, address.Host, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is SocketException or IOException or OperationCanceledException or AuthenticationException)
        {
            socket?.Dispose();
            throw new IOException(failure is OperationCanceledException ? "the connection timed out" : failure.Message, failure);
        }
    }
}

/// <summary>Sorts the errors of Redis and gache by what a client should do.</summary>
internal static class RespErrors
{
    /// <summary>The code that a session gives to a command whose database cannot be selected.</summary>
    public const string NoDatabase = "NODATABASE";

    /// <summary>Returns true if the command may succeed when it is sent again.</summary>
    public static bool IsTransient(string error) => IsUnknownOutcome(error)
        || CodeOf(error) is "TRYAGAIN" or "CLUSTERDOWN" or "LOADING" or "NOTAPPLIED" or "MASTERDOWN" or "BUSY";

    /// <summary>Returns true if the command may have taken effect.</summary>
    public static bool IsUnknownOutcome(string error) => KindOf(error) == ErrorKind.OutcomeUnknown;

    /// <summary>Returns the kind of an error of gache, if the tools act on it or its code tells it; null for no error.</summary>
    /// <remarks>The Redis protocol has only the text, so these beginnings are frozen.</remarks>
    public static ErrorKind? KindOf(string? error)
    {
        return error is null ? null
            : Begins("ERR unknown command") ? ErrorKind.UnknownCommand
            : Begins("ERR outcome unknown") || Begins("UNKNOWN ") ? ErrorKind.OutcomeUnknown
            : Begins("ERR the shard's leader failed while it ran this command") ? ErrorKind.EndedLeader
            : Begins("ERR no import is unfinished") ? ErrorKind.ImportEnded
            : Begins("ERR another command has taken the import over") ? ErrorKind.ImportTakenOver
            : RespError.FromString(error).Kind;

        bool Begins(string words) => error.StartsWith(words, StringComparison.Ordinal);
    }

    /// <summary>Returns true if the next keys would fail in the same way.</summary>
    public static bool IsFatal(string error) => CodeOf(error) is "OOM" or "MISCONF" or "NOAUTH" or "WRONGPASS" or "READONLY";

    /// <summary>Returns the first word of an error.</summary>
    public static string CodeOf(string error) => error.Split(' ', 2)[0];
}
