using System.Globalization;
using System.Collections.Concurrent;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Gache.Transfer.Model;

namespace Gache.Transfer.Resp;

/// <summary>Says whether one address of a server has all keys.</summary>
internal enum ServerMode
{
    Unknown,
    Single,
    Cluster,
}

/// <summary>
/// Runs pipelines on gache, a single Redis or a Redis Cluster. Repeats commands until they are answered, also at another node.
/// One thread at a time may use it. Another thread may dispose it, which ends that use with an exception.
/// </summary>
internal sealed class RespSession : IDisposable
{
    /// <summary>The transfer stops if no command is answered for this long.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private readonly RespEndpoint endpoint;
    private readonly TimeProvider clock;
    private readonly ConcurrentDictionary<HostPort, RespLink> links = [];
    private readonly Dictionary<RespCommand, HostPort> asked = []; // commands that a moving slot has sent to another node
    private HostPort[]? owners; // by slot; only for a Redis Cluster
    private int current; // the address that is used without a cluster
    private int sentAhead; // the commands that Send has written, and whose replies are unread
    private string lastFault = "";
    private volatile bool isDisposed;

    private RespSession(RespEndpoint endpoint, TimeProvider clock) => (this.endpoint, this.clock) = (endpoint, clock);

    /// <summary>The server's name in messages.</summary>
    public string Name => endpoint.Name;

    /// <summary>True if the server is gache. Its cursors stay valid at every node.</summary>
    public bool IsGache { get; private set; }

    /// <summary>The lowest feature level of a gache's shards; 0 if the server does not tell it.</summary>
    public uint FeatureLevel { get; private set; }

    /// <summary>True if the server is gache, and has applications that the login does not reach.</summary>
    public bool HidesApplications { get; private set; }

    /// <summary>The names of those applications if the login is an administrator's; else empty. Null for a node of 0.8.0.</summary>
    public string[]? ReachedApplications { get; private set; }

    /// <summary>The name of the application of gache in which the session is; null for none.</summary>
    public string? Application { get; private set; }

    /// <summary>The owner of the session's keys. A node of 0.8.0 does not tell it, and then it is that of the ordinary users.</summary>
    public Scope Scope { get; private set; } = Scope.Ordinary;

    /// <summary>The slots in which gache may store the session's keys.</summary>
    public SlotSet Slots => Scope.Slot is { } only ? SlotSet.Of(only, only) : SlotSet.All;

    /// <summary>The mode that the server has named.</summary>
    public ServerMode Mode { get; private set; }

    /// <summary>The number of slots for which a cluster has named no primary.</summary>
    public int UnownedSlots { get; private set; } = Slot.Count;

    /// <summary>Counts lost connections and changes of the cluster. A cursor of Redis may be void after each.</summary>
    public int Disruptions { get; private set; }

    /// <summary>Counts the times that slots were seen to move, or to get another primary.</summary>
    public int SlotChanges { get; private set; }

    /// <summary>Connects to the first address that answers.</summary>
    /// <exception cref="TransferException">None does, the login is refused, or the node is too old.</exception>
    public static RespSession Open(RespEndpoint endpoint, TimeProvider clock)
    {
        var session = new RespSession(endpoint, clock);
        try
        {
            for (; session.current < endpoint.Addresses.Count; session.current++)
                if (session.TryGreet(endpoint.Addresses[session.current])) return session;

            string message = $"{endpoint.Name} does not answer: {session.lastFault}. {endpoint.ConnectAdvice}";
            throw new TransferException(message, ToolExitCode.Unreachable);
        }
        catch
        {
            session.Dispose();
            throw;
        }
    }

    /// <summary>Returns another session with this server. It connects at its first command.</summary>
    public RespSession Duplicate() => new(endpoint, clock)
    {
        IsGache = IsGache, FeatureLevel = FeatureLevel, Application = Application, Scope = Scope, Mode = Mode,
        owners = owners, current = current,
    };

    /// <summary>Returns the number that a command's database has in the server.</summary>
    public int NumberOf(int database) => endpoint.Database ?? database;

    /// <summary>Returns a command's database as a store of gache knows it. One that gache lacks counts as the first.</summary>
    /// <remarks>The prefix of that database counts for the slot and for the size of each key.</remarks>
    public int StoredDatabaseOf(int database) => Scope.DatabaseOf(NumberOf(database) is >= 0 and < Databases.Count and var own ? own : 0);

    /// <summary>Returns one slot of each shard of a Redis Cluster. Other servers count as one shard.</summary>
    public int[] FindShards()
    {
        if (owners is null) return [0];
        RefreshOwners();
        return [.. Enumerable.Range(0, Slot.Count).DistinctBy(slot => owners[slot])];
    }

    /// <summary>Returns true if one shard serves both slots.</summary>
    public bool HaveOneOwner(int slot, int other) => owners is null || owners[slot] == owners[other];

    /// <summary>Returns the address of the node that serves a slot.</summary>
    public HostPort AddressOf(int slot) => owners?[slot] ?? endpoint.Addresses[current];

    /// <summary>Runs one command, and returns its reply.</summary>
    /// <exception cref="TransferException">The server stays away, or refuses all further work.</exception>
    public RespValue Run(RespCommand command)
    {
        Run([command]);
        return command.Reply;
    }

    /// <summary>Sends the first commands that need no round trip before them. The next call must run the same list.</summary>
    public void Send(IReadOnlyList<RespCommand> commands)
    {
        HostPort address = endpoint.Addresses[current];
        if (owners is not null || !links.TryGetValue(address, out RespLink? link)) return;
        try
        {
            SendOfDatabase(link, commands, ref sentAhead);
        }
        catch (IOException failure)
        {
            Drop(address, failure);
            while (sentAhead > 0) commands[--sentAhead].HadUnknownOutcome = true;
        }
    }

    /// <summary>Runs commands, and sets their replies.</summary>
    /// <exception cref="TransferException">The server stays away, or refuses all further work.</exception>
    public void Run(IReadOnlyList<RespCommand> commands)
    {
        long lastProgress = clock.GetTimestamp();
        for (int fruitless = 0; commands.Count > 0;)
        {
            List<RespCommand> open = [];
            if (owners is null) Exchange(endpoint.Addresses[current], commands, open);
            else foreach (IGrouping<HostPort, RespCommand> ofNode in commands.GroupBy(NodeOf)) Exchange(ofNode.Key, [.. ofNode], open);
            if (open.Count == 0) break;
            if (open.Count < commands.Count) (lastProgress, fruitless) = (clock.GetTimestamp(), 0);
            if (clock.GetElapsedTime(lastProgress) > RetryTimeout)
            {
                string message = $"{Name} has not answered for {RetryTimeout.TotalSeconds:0} s: {lastFault}. Run the command again later";
                throw new TransferException(message, ToolExitCode.Unreachable);
            }

            if (fruitless++ > 0) Task.Delay(RetryPause, clock).Wait();
            if (owners is not null) RefreshOwners();
            else if (fruitless > 1 || links.IsEmpty) UseNextAddress();
            commands = open;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        isDisposed = true;
        CloseLinks();
    }

    private void CloseLinks()
    {
        foreach (RespLink link in links.Values) link.Dispose();
        links.Clear();
    }

    /// <summary>Returns what to do about a fatal error. A quota and a full node give the same error.</summary>
    private string AdviceOn(HostPort address, string error)
    {
        if (Application is not { } name || RespErrors.CodeOf(error) != "OOM") return "Fix the cause";
        string limit = "";
        try
        {
            using RespLink link = endpoint.Open(address); // the session's own link has unread replies
            if (link.Ask("CONFIG", "GET", "maxmemory")["maxmemory"].ParseNumber() is > 0 and var bytes)
                limit = $" It may use {ByteSize.Format(bytes)} in each shard.";
        }
        catch (IOException)
        {
            // The advice also holds without the figure.
        }

        return $"{name} has reached its memory quota, or the node is full.{limit} Raise the quota with gache app set {name} --memory SIZE";
    }

    private bool TryGreet(HostPort address)
    {
        try
        {
            RespLink link = LinkTo(address);
            string about = link.Ask("INFO", "server").Text;
            string? version = FieldOf("gache_version:");
            if (OldestRelease.Compare(version) < 0) throw new TransferException(OldestRelease.Refuse(Name));
            IsGache = version is not null;
            FeatureLevel = uint.TryParse(FieldOf("gache_feature_level:"), CultureInfo.InvariantCulture, out uint level) ? level : 0;
            HidesApplications = about.Contains("gache_applications:", StringComparison.Ordinal);
            ReachedApplications = FieldOf("gache_application_names:")?.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            Application = FieldOf("gache_application:") ?? endpoint.Application;
            if (int.TryParse(FieldOf("gache_application_id:"), CultureInfo.InvariantCulture, out int id)) Scope = Scope.Of(id);

            // A user may lack the right to INFO, but not that to HELLO.
            if (!about.Contains("_mode:", StringComparison.Ordinal)) about = $"_mode:{link.Ask("HELLO", 2)["mode"].Text}";
            if (about.Contains("_mode:sentinel", StringComparison.Ordinal))
                throw new TransferException($"{Name} is a Sentinel: give the address of the primary or of a replica", ToolExitCode.Usage);
            Mode = about.Contains("_mode:standalone", StringComparison.Ordinal) ? ServerMode.Single
                : about.Contains("_mode:cluster", StringComparison.Ordinal) ? ServerMode.Cluster
                : ServerMode.Unknown;
            if (Mode == ServerMode.Single) return true;
            RespValue slots = link.Ask("CLUSTER", "SLOTS");
            if (slots.Error is { } error && Mode == ServerMode.Cluster)
                throw new TransferException($"{Name} does not list the nodes of its cluster: {error}. Allow the user to run CLUSTER SLOTS");
            if (slots.Items.Length > 0) (owners, Mode) = (OwnersOf(slots, address), ServerMode.Cluster);
            else if (slots.Error?.Contains("cluster support disabled", StringComparison.Ordinal) is true) Mode = ServerMode.Single;
            return true;

            string? FieldOf(string name) => RespEndpoint.FieldOf(about, name);
        }
        catch (IOException failure)
        {
            Drop(address, failure);
            return false;
        }
    }

    private RespLink LinkTo(HostPort address)
    {
        ObjectDisposedException.ThrowIf(isDisposed, this);
        if (links.TryGetValue(address, out RespLink? link)) return link;
        link = links[address] = endpoint.Open(address);
        link.Ask("CLIENT", "STANDALONE"); // gache then serves all shards here; other servers refuse it
        return link;
    }

    private HostPort NodeOf(RespCommand command) =>
        asked.TryGetValue(command, out HostPort node) ? node : owners![command.Key is { } key ? Slot.Of(key) : command.Slot];

    /// <summary>Sends commands to one node. Adds those to <paramref name="open"/> that must be sent again.</summary>
    private void Exchange(HostPort address, IReadOnlyList<RespCommand> commands, List<RespCommand> open)
    {
        (int answered, int sent, sentAhead) = (0, sentAhead, 0);
        try
        {
            RespLink link = LinkTo(address);
            while (answered < commands.Count)
            {
                // SELECT is not pipelined: the commands behind a refused one would run in the wrong database.
                int database = NumberOf(commands[answered].Database);
                if (link.Database != database && link.Ask("SELECT", database) is { Error: { } error } refusal)
                {
                    Settle(address, commands[answered++], RespErrors.IsTransient(error) ? refusal : NoDatabase(database, error), open);
                    sent = answered;
                    continue;
                }

                link.Database = database;
                SendOfDatabase(link, commands, ref sent);
                for (; answered < sent; answered++)
                {
                    if (asked.Remove(commands[answered])) link.Read();
                    Settle(address, commands[answered], link.Read(), open);
                }
            }
        }
        catch (IOException failure)
        {
            Drop(address, failure);
            for (int i = answered; i < commands.Count; i++)
            {
                commands[i].HadUnknownOutcome |= i < sent;
                asked.Remove(commands[i]);
                open.Add(commands[i]);
            }
        }

        static RespValue NoDatabase(int database, string error) => new($"{RespErrors.NoDatabase} {database} cannot be selected: {error}");
    }

    private void SendOfDatabase(RespLink link, IReadOnlyList<RespCommand> commands, ref int sent)
    {
        while (sent < commands.Count && NumberOf(commands[sent].Database) == link.Database)
        {
            if (asked.ContainsKey(commands[sent])) link.Write("ASKING");
            link.Write(commands[sent++].Arguments);
        }

        link.Flush();
    }

    private void Settle(HostPort address, RespCommand command, RespValue reply, List<RespCommand> open)
    {
        command.Reply = reply;
        if (reply.Error is not { } error) return;
        if (RespErrors.IsFatal(error))
            throw new TransferException($"{Name} refuses: {error.TrimEnd('.')}. {AdviceOn(address, error)}, then run the command again");
        if (owners is not null && error.Split(' ') is ["MOVED" or "ASK", _, var node])
        {
            if (error[0] == 'A' && !command.FollowsAsk) return;
            SlotChanges++;
            if (error[0] == 'A' && HostPort.TryParse(node[0] == ':' ? address.Host + node : node, out HostPort next)) asked[command] = next;
        }
        else if (!RespErrors.IsTransient(error))
        {
            return;
        }

        command.HadUnknownOutcome |= RespErrors.IsUnknownOutcome(error);
        lastFault = error;
        open.Add(command);
    }

    private void Drop(HostPort address, IOException failure)
    {
        if (links.TryRemove(address, out RespLink? link)) link.Dispose();
        lastFault = (owners is null ? "" : $"{address}: ") + failure.Message.TrimEnd('.');
        Disruptions++;
    }

    private void UseNextAddress()
    {
        if (endpoint.Addresses.Count == 1) return;
        CloseLinks();
        current = (current + 1) % endpoint.Addresses.Count;
    }

    private void RefreshOwners()
    {
        foreach (HostPort address in links.Keys.Concat(owners!).Concat(endpoint.Addresses).Distinct().ToArray())
        {
            try
            {
                if (LinkTo(address).Ask("CLUSTER", "SLOTS") is not { Items.Length: > 0 } slots) continue;
                HostPort[] found = OwnersOf(slots, address);
                if (found.AsSpan().SequenceEqual(owners)) return;
                (owners, SlotChanges, Disruptions) = (found, SlotChanges + 1, Disruptions + 1);
                return;
            }
            catch (IOException failure)
            {
                Drop(address, failure);
            }
        }
    }

    /// <summary>Reads the reply to <c>CLUSTER SLOTS</c>. A node without a host is on the host of the node that answered.</summary>
    private HostPort[] OwnersOf(RespValue slots, HostPort answering)
    {
        var found = new HostPort[Slot.Count];
        foreach (RespValue range in slots.Items)
        {
            if (range.Items is not [{ Number: >= 0 and { } first }, { Number: < Slot.Count and { } last }, var primary, ..]
                || primary.Items is not [var host, var port, ..])
            {
                throw new IOException("the server's reply to CLUSTER SLOTS is not valid");
            }

            var owner = new HostPort(host.Text is "" or "?" ? answering.Host : host.Text, (ushort)(port.Number ?? 0));
            for (long slot = first; slot <= last; slot++) found[slot] = owner;
        }

        UnownedSlots = found.AsSpan().Count(default(HostPort));
        HostPort any = Array.Find(found, static owner => owner != default);
        found.AsSpan().Replace(default, any == default ? answering : any);
        return found;
    }
}
