using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Lifecycle;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Node.Saves;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication;
using Gache.Replication.Transport;
using Gache.Server.Hosting.Logging;
using Gache.Server.Http.Cluster;
using Gache.Server.Options;
using Gache.Server.Tls;
using Gache.Server.Ui;
using Gache.Store.Settings;

namespace Gache.Server.Hosting;

/// <summary>One run of the server, from options to exit code.</summary>
/// <param name="options">The operator's options.</param>
/// <param name="memory">The budgets of memory.</param>
/// <param name="errors">Receives the reason if the server does not start.</param>
/// <param name="log">Creates loggers.</param>
/// <param name="notices">Informs the service manager, if there is one.</param>
internal sealed partial class ServerProcess(
    ServerOptions options, MemoryPlan memory, TextWriter errors, ILoggerFactory log, ServiceNotices notices)
{
    /// <summary>The most time from the first signal to the end of the process.</summary>
    public static readonly TimeSpan StopDeadline = TimeSpan.FromSeconds(10);

    private const string OnlyForTools =
        $"the environment variable {Passwords.Variable} is only the login of gache's tools, and does not protect this node. "
        + "To require a password, set GACHE_REQUIREPASS";

    /// <summary>How long the API port stays open while leadership is transferred, so that there is a leader to send requests to.</summary>
    private static readonly TimeSpan HandOverDeadline = TimeSpan.FromSeconds(1);

    /// <summary>How long running requests may take to finish after that. A proposal that takes longer has no quorum.</summary>
    private static readonly TimeSpan RequestsDeadline = TimeSpan.FromSeconds(4);

    /// <summary>How long the node may then take to commit pending entries and to close the log.</summary>
    private static readonly TimeSpan NodeDeadline = TimeSpan.FromSeconds(3);

    /// <summary>How long the running calls of other nodes may take to finish.</summary>
    private static readonly TimeSpan ClusterDeadline = TimeSpan.FromSeconds(0.5);

    /// <summary>How long requests may take to finish if the node must end by itself.</summary>
    private static readonly TimeSpan EndDeadline = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ReadyPoll = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan SlowReadyPoll = TimeSpan.FromMilliseconds(100);

    private readonly ILogger events = log.CreateLogger<ServerProcess>();
    private readonly TaskCompletionSource<NodeEnd> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The version, without the commit.</summary>
    public static string Version { get; } =
        typeof(ServerProcess).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>Lets a test give the node another disk, or sizes that no option allows.</summary>
    public Func<ShardNodeOptions, ShardNodeOptions> Adjust { get; init; } = static node => node;

    private StandInParts? StandIn { get; init; }

    private Action? Shutdown { get; init; }

    /// <summary>Runs with the process's own signals, log and stderr.</summary>
    /// <param name="options">The operator's options.</param>
    /// <param name="standIn">With these parts SHUTDOWN makes this method return. The node still runs then, so end the process.</param>
    public static async Task<int> RunAsync(ServerOptions options, StandInParts? standIn = null)
    {
        var memory = MemoryPlan.OfProcess(options);
        MemoryBound.LimitHeap(memory.HeapBytes);
        using var signals = new Signals();
        if (options.StopsWithStdin) signals.StopWhenEnds(Console.OpenStandardInput());
        using var errors = new StringWriter();
        int exitCode;
        Stream lines = standIn?.LogFile ?? Console.OpenStandardError();
        using (var log = new ServerLog(options.LogLevel, options.LogFormat, lines, !Console.IsErrorRedirected, TimeProvider.System))
        using (var notices = new ServiceNotices(
            Environment.GetEnvironmentVariable(ServiceNotices.Variable), TimeProvider.System, log.Factory.CreateLogger<ServiceNotices>()))
        {
            var shutdown = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
            var process = new ServerProcess(options, memory, errors, log.Factory, notices)
            {
                StandIn = standIn,
                Shutdown = standIn is not null ? () => shutdown.TrySetResult(ServerExitCode.Stopped) : null,
            };
            exitCode = await Task.WhenAny(process.RunAsync(signals.Stop), shutdown.Task).Unwrap().ConfigureAwait(false);
            if (shutdown.Task.IsCompleted) LogShutdown(process.events);
        }

        await Console.Error.WriteAsync(errors.ToString()).ConfigureAwait(false); // after the log, so that the reason is the last line
        return exitCode;
    }

    /// <summary>Writes one line in the form of a node's log, also before that node runs. Without a file it goes to stderr.</summary>
    public static void Warn(ServerOptions options, Stream? logFile, string warning)
    {
        Stream lines = logFile ?? Console.OpenStandardError();
        using var log = new ServerLog(options.LogLevel, options.LogFormat, lines, !Console.IsErrorRedirected, TimeProvider.System);
        ILogger events = log.Factory.CreateLogger<ServerProcess>();
        LogWithoutEffect(events, warning);
    }

    /// <summary>Runs until <paramref name="stop"/> completes, or until the node must end by itself.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(Task<PosixSignal> stop)
    {
        foreach (string warning in options.Warnings) LogWithoutEffect(events, warning);
        Task<int> running = RunHostAsync(stop);
        await Task.WhenAny(running, ended.Task).ConfigureAwait(false);
        if (ended.Task.IsCompleted)
        {
            // People look for the reason at the end of a log. It comes earlier only if the end hangs.
            await ((Task)running).WaitAsync(5 * EndDeadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            NodeEnd end = await ended.Task.ConfigureAwait(false);
            LogEnded(events, end.Reason, end.Detail);
        }

        return await running.ConfigureAwait(false);
    }

    private async Task<int> RunHostAsync(Task<PosixSignal> stop)
    {
        OwnAddress? own = null;
        if (options.ShortLine is { } line)
        {
            if (await FindOwnAddressAsync(line, stop).ConfigureAwait(false) is not { } found) return ServerExitCode.Stopped;
            if (found.ExitCode is { } exitCode) return Refuse(exitCode, found.Text);
            own = found.Own!;
            IPAddress[] loopback = [.. new[] { IPAddress.Loopback, IPAddress.IPv6Loopback }.Where(MachineNetwork.Real.IsLocal)];
            if (line.Complete(own, out ServerOptions placed, loopback) is { } wrong) return Refuse(ServerExitCode.Usage, wrong);
            options = placed;
        }

        ApiSecurity? security = null;
        Passwords? passwords = options.Passwords;
        Task<string?> reading = Task.Run(() => SecurityFiles.ReadSecurity(options, TimeProvider.System, out security)
            ?? (options.PasswordFile is { } file ? SecurityFiles.ReadPasswords(file, security?.Keys is not null, out passwords) : null));
        bool mayWait = SecurityFiles.PipesOf(options).Length > 0;
        if (mayWait && await Task.WhenAny(reading, stop).ConfigureAwait(false) == stop) return ServerExitCode.Stopped;
        if (await reading.ConfigureAwait(false) is { } fault) return Refuse(ServerExitCode.Usage, fault);
        ClusterKeys? keys = security?.Keys;
        using var files = new SecurityFiles(options with { Passwords = passwords }, security, events, TimeProvider.System);
        files.Required?.YieldsToRules = StandIn is { PasswordYieldsToRules: true };
        Alarm[] ofMemory = memory.Warning is null ? [] : [new Alarm(AlarmCode.MemoryTooSmall, memory.Warning)];
        ApiSettings settings = SettingsOf(options, keys, () => [.. ofMemory, .. files.Alarms]) with
        {
            Memory = new ByteBudget(memory.RequestBytes),
            Shutdown = Shutdown,
            Saves = StandIn?.Saves,
            Renamed = StandIn?.Renamed,
            IsTemporary = options.IsTemporary,
            UnixSocket = options.UnixSocket,
            BufferBytes = memory.BufferBytes,
            ConnectionMemory = new ByteBudget(memory.ConnectionHeapBytes),
            LargeCommandMemory = (memory.Replica.MaxStoreBytes, memory.LargeCommandHeapBytes),
            RequiredPasswords = files.Required,
            ConfiguredUsers = StandIn?.Users,
            Live = new LiveSettings(options.Defaults, options.Taken)
            {
                StartedAt = TimeProvider.System.GetUtcNow(),
                ForgetsAtStart = StandIn is not null,
                EvictsOnlyAtSetLimit = StandIn is { EvictsOnlyAtSetLimit: true },
                HasLimitOption = options.MaxMemoryBytes is not null,
                StoreCapacityBytes = NodeStart.RoutesOnly(options) ? null : memory.FindStoreCapacity(),
            },
            MaxValueBytes = options.MaxValueBytes ?? memory.MaxValueBytes,
            HasDefaultMaxValue = options.MaxValueBytes is null,
        };
        if (options.Defaults.HasJson) // by loadmodule. It goes into the log, so that it stays with the documents
            settings.Live.Merge(ClusterSettings.None.With(SettingId.Json, 1, (ulong)settings.Live.StartedAt.ToUnixTimeMilliseconds()));

        if (!settings.HasLogins)
        {
            (bool hasUsers, string? closed) = FindSavedUsers(settings.IsJoinable);
            if (closed is not null) return Refuse(ServerExitCode.Usage, closed);
            if (PasswordNeed.IsIn(options.RaftDir)) return Refuse(ServerExitCode.Usage, PasswordNeed.Refusal);
            settings = settings with { HasSavedUsers = hasUsers };
        }

        if (options.HasToolPassword && !settings.HasLogins && options.Tls.ClientCertificates != ClientCertificates.Required)
        {
            // A test suite may start its own server in an environment that has the password of a real cluster.
            bool isForTests = options.IsTemporary && options.Listen.All(IPAddress.IsLoopback);
            if (!isForTests) return Refuse(ServerExitCode.Usage, $"{OnlyForTools}. To start an open node, unset {Passwords.Variable}");
            LogWithoutEffect(events, OnlyForTools);
        }

        bool hasLogins = settings.HasLogins || options.HasTls;
        (ServerOptions? usable, string? ofName) = OwnHostName.Apply(options, hasLogins, Dns.GetHostName(), SystemNames.LookUpExactly);
        if (usable is null) return Refuse(ServerExitCode.Usage, ofName!);
        if (ofName is not null) LogOwnAddress(events, ofName);
        options = usable;
        if (settings.IsJoinable) PreloadOptions(settings.Live);

        ApiHost host;
        try
        {
            LeastResources.Check();

            // Bind the port first: a second node that is started by mistake must not touch a folder.
            host = await ApiHost.StartAsync(
                settings, options.Listen, options.Port, log, mostConnections: Math.Min(memory.Connections, options.MaxClients),
                security: security, unixSocket: options.UnixSocket is { } path ? new(path, options.UnixSocketMode) : null)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (BindFailure.Is(failure))
        {
            return Refuse(ServerExitCode.AddressUnavailable, BindFailure.Words(failure, options));
        }

        await using (host.ConfigureAwait(false))
        {
            var calls = new CallPart(options, keys, settings.Memory, host.Loops, log);
            await using ConfiguredAsyncDisposable callsEnd = calls.ConfigureAwait(false);
            try
            {
                await calls.ListenAsync().ConfigureAwait(false);
            }
            catch (TransportListenException failure)
            {
                return Refuse(NodeStart.ExitCodeOf(failure)!.Value, failure.Message);
            }

            if (FolderLock.Take(options.RaftDir, out FolderLock? taken) is { } words) return Refuse(ServerExitCode.FolderNotUsable, words);
            if (FolderLock.WarningOf(options.RaftDir) is { } open) LogOpenFolder(events, open);
            if (own is not null) OwnAddressFile.Write(RealFileSystem.Instance, options.RaftDir, own);
            using (taken) return await RunNodeAsync(host, security, files, calls, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the end of the search; null if the process must stop before that.</summary>
    private async Task<OwnAddressSearch.Outcome?> FindOwnAddressAsync(ShortLine line, Task<PosixSignal> stop)
    {
        using var cancel = new CancellationTokenSource();
        OwnAddress? saved = OwnAddressFile.Read(RealFileSystem.Instance, options.RaftDir);
        var search = new OwnAddressSearch(line, MachineNetwork.Real, TimeProvider.System);
        Task<OwnAddressSearch.Outcome> searching = search.RunAsync(saved, Report, cancel.Token);
        if (await Task.WhenAny(searching, stop).ConfigureAwait(false) == searching) return await searching.ConfigureAwait(false);
        await cancel.CancelAsync().ConfigureAwait(false);
        return null;

        void Report(string reason)
        {
            LogOwnAddress(events, reason);
            notices.TellWaiting(reason);
        }
    }

    private void PreloadOptions(LiveSettings live)
    {
        try
        {
            OptionsFile.Preload(options.RaftDir, live);
        }
        catch (Exception failure) when (NodeStart.ExitCodeOf(failure) is not null)
        {
            // The start meets the same fault once it has the ports and the folder's lock, and reports it then.
        }
    }

    private (bool HasUsers, string? Fault) FindSavedUsers(bool isJoinable)
    {
        string marker = Path.Combine(options.RaftDir, ConfiguredUsers.MarkerName);
        if (StandIn is null && File.Exists(marker))
        {
            return (false, "this data directory was used by gache redis-server, so its users are defined in the Redis configuration. "
                + "To keep the users, add --requirepass, and then import the users with gache import --users. "
                + $"To start without users and without a password, remove {marker}");
        }

        // A DataFolder would create the folder, before the start has checked its ports and its place.
        if (!File.Exists(Path.Combine(options.RaftDir, SavedAccess.Name))) return (false, null);
        try
        {
            return AccessKeeper.CheckOpenStart(new DataFolder(RealFileSystem.Instance, options.RaftDir).Read(SavedAccess.Name), isJoinable);
        }
        catch (FileFailedException failure)
        {
            return (false, $"the users in the data directory cannot be read: {failure.Message}");
        }
    }

    private async Task<int> RunNodeAsync(ApiHost host, ApiSecurity? security, SecurityFiles files, CallPart calls, Task<PosixSignal> stop)
    {
        using HttpClient http = JoinClient.CreateHttpClient(security, host.Settings.RequiredPasswords);
        using var liveMemory = new LiveMemory(memory, host);
        notices.TellLoading();
        WiredNode? opened = null;
        try
        {
            var joins = new JoinClient(http, events);
            if (host.Settings.IsJoinable && await FindOldPeerAsync(joins, calls).ConfigureAwait(false) is { } tooOld)
                return Refuse(ServerExitCode.OldPeers, tooOld);
            files.Keep(new PasswordNeed(options.RaftDir, host.Settings.IsJoinable));
            opened = NodeStart.Open(options, memory, liveMemory.Indexes, joins, security?.Keys, calls, host, log, Adjust);
            opened.Start();
        }
        catch (Exception failure) when (NodeStart.ExitCodeOf(failure) is not null)
        {
            if (opened is not null) await opened.Shard.DisposeAsync().ConfigureAwait(false);
            opened?.Dispose();
            return Refuse(NodeStart.ExitCodeOf(failure)!.Value, failure.Message);
        }

        using WiredNode wired = opened;
        ShardNode node = wired.Shard;
        if (StandIn?.BeforeServing(node) is { } obstacle)
        {
            await node.DisposeAsync().ConfigureAwait(false);
            return Refuse(ServerExitCode.FolderNotUsable, obstacle);
        }

        using var idleMemory = new IdleMemory(TimeProvider.System);
        IReadOnlyCollection<string> addresses = host.Addresses;
        LogServing(events, addresses, options.AdvertisedApi, options.RaftDir, Version);
        if (options.Sentinel is { } sentinel) LogSentinel(events, sentinel.Name, sentinel.Port, sentinel.Advertised);
        wired.Serve(events);

        Task end = Task.WhenAny(stop, node.Ended);
        TimeSpan poll = StandIn is null ? SlowReadyPoll : ReadyPoll;
        while (!end.IsCompleted && !host.Dispatcher.JudgeReadiness().IsReady)
        {
            if (DependsOnOthers(node.Status)) notices.TellReady(host.ReadyLine);
            await end.WaitAsync(poll).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!end.IsCompleted)
        {
            string where = DescribeAddresses(addresses);
            string limit = ByteSize.Describe(node.Status.MaxMemoryBytes is > 0 and var bytes ? bytes : memory.Replica.MaxStoreBytes);
            LogReady(events, where, options.RaftDir, limit);
            StandIn?.OnReady();
            notices.TellReady(host.ReadyLine);
        }

        // This waits for readiness, because a start passes through all earlier settings in its log.
        var overridden = new OverriddenOptions(options);
        host.Parts.Live.Follow(values => Array.ForEach(overridden.FindNew(values), warning => LogWithoutEffect(events, warning)));
        await end.ConfigureAwait(false);
        return await (node.Ended.IsCompleted ? EndAsync(host, node) : StopAsync(host, calls, wired, stop.Result)).ConfigureAwait(false);
    }

    private Task<string?> FindOldPeerAsync(JoinClient joins, CallPart calls) =>
        new OldDataCheck(RealFileSystem.Instance, joins, calls.ProbeAsync).FindObstacleAsync(options.RaftDir, CancellationToken.None);

    /// <summary>Returns true if readiness may need other machines or an operator. A boot must not wait for them.</summary>
    private bool DependsOnOthers(ReplicaStatus status)
    {
        bool namesOthers = options.RaftJoin.Count > 0 || options.AddTo.Count > 0 || options.ClusterMembers.Count > 0;
        if (namesOthers || options.ClusterListen is not null || options.BootstrapsManually) return true;
        if (status.Members.Count > 1) return true;

        // The only member of a shard may be fenced, or wait for other shards after it has loaded its data.
        return options.RaftListen is not null && !status.Shard.IsNone && (!status.MayServe || status.HasCaughtUp);
    }

    /// <summary>Returns the addresses as a client types them. Those that the node listens on may be wildcards.</summary>
    private string DescribeAddresses(IEnumerable<string> listening)
    {
        if (options is { Port: 0, UnixSocket: { } socket }) return $"HTTP and Redis at the socket {socket}";
        bool hasTls = listening.Any(static address => address.StartsWith("https:", StringComparison.Ordinal));
        string rest = $"{(hasTls ? "s" : "")}://{options.AdvertisedApi}";
        return $"HTTP at http{rest}, Redis at redis{rest}, browser at http{rest}{UiPage.Path}";
    }

    private async Task<int> StopAsync(ApiHost host, CallPart calls, WiredNode wired, PosixSignal signal)
    {
        ShardNode node = wired.Shard;
        LogStopping(events, signal);
        notices.TellStopping($"{signal}: stopping");
        TimeSpan left = StopDeadline;
        string? unsaved = StandIn?.Saves is null ? null : "the shutdown took too long, so the Redis persistence files were not written";
        try
        {
            await RunInTimeAsync(async () =>
            {
                // Transfer leadership before waiting for requests: a slow client must not keep the shard without a reachable leader.
                host.AnnounceStop();
                long began = TimeProvider.System.GetTimestamp();
                await node.HandOverAsync(HandOverDeadline).ConfigureAwait(false);

                // Requests went on while the node waited for a successor. After a long wait they must leave time to close the log.
                bool hasWaited = TimeProvider.System.GetElapsedTime(began) > 2 * HandOverDeadline;
                await host.StopAsync(hasWaited ? RequestsDeadline / 4 : RequestsDeadline).ConfigureAwait(false);
            }).ConfigureAwait(false);

            // A save takes as long as the data needs. A second signal still ends the process.
            if (StandIn?.Saves is { } saves)
                unsaved = await saves.SaveAsync(new(SaveKind.AfterClients, saves.Points.Length > 0)).ConfigureAwait(false);

            await RunInTimeAsync(async () =>
            {
                wired.StopGossip();
                await calls.StopAsync(ClusterDeadline).ConfigureAwait(false);
                await node.StopAsync(NodeDeadline).ConfigureAwait(false);
                await node.DisposeAsync().ConfigureAwait(false);
            }).ConfigureAwait(false);
            LogStopped(events);
        }
        catch (TimeoutException)
        {
            LogCutOff(events); // this is as safe as kill -9, and no safer
        }

        return unsaved is null ? ServerExitCode.Stopped : Refuse(ServerExitCode.DiskFailed, unsaved);

        async Task RunInTimeAsync(Func<Task> part)
        {
            long began = TimeProvider.System.GetTimestamp();
            await Task.Run(part).WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero).ConfigureAwait(false);
            left -= TimeProvider.System.GetElapsedTime(began);
        }
    }

    private async Task<int> EndAsync(ApiHost host, ShardNode node)
    {
        NodeEnd end = await node.Ended.ConfigureAwait(false);
        ended.SetResult(end);
        notices.TellStopping($"must exit ({end.Reason}): {end.Detail}");
        try
        {
            await host.StopAsync(EndDeadline).ConfigureAwait(false);
            await Task.Run(async () => await node.DisposeAsync().ConfigureAwait(false)).WaitAsync(EndDeadline).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // A disk that hangs blocks its thread. The process ends without waiting for it.
        }

        return NodeStart.ExitCodeOf(end.Reason);
    }

    private int Refuse(int exitCode, string words)
    {
        errors.WriteLine($"gache: {words.ReplaceLineEndings(" ")}");
        return exitCode;
    }

    private static ApiSettings SettingsOf(ServerOptions options, ClusterKeys? keys, Func<IReadOnlyList<Alarm>> alarms) => new()
    {
        AdvertisedApi = options.AdvertisedApi.ToString(),
        AllowedHosts = options.AllowedHosts,
        AllowedOrigins = options.AllowedOrigins,
        Routing = options.AutoRouting,
        RedisMode = options.RedisMode,
        HasRedisProfile = options.HasRedisProfile,
        IsProtected = options.IsProtected,
        Defaults = options.Defaults,
        Sentinel = options.Sentinel,
        Zone = options.Zone,
        CloseClientsAfter = options.CloseClientsAfter,
        ClosesClientsByDefault = options.ClosesClientsByDefault,
        HasStaleReplicaReads = options.HasStaleReplicaReads,
        IsJoinable = options.RaftListen is not null || options.ClusterListen is not null,
        ForwardTimeout = options.RequestTimeout + TimeSpan.FromSeconds(1),
        LeaderTimeout = Router.LeaderTimeoutFor(options.RequestTimeout),
        RedisTimeout = options.RequestTimeout * 4 / 5,
        OtlpEndpoint = options.OtlpEndpoint,
        IsAccessLogged = options.IsAccessLogged,
        SlowRequest = options.SlowRequest,
        LoggedKeys = options.LoggedKeys,
        Access = keys is null ? null : new AccessOptions(() => keys.Current)
        {
            IsOpenAtFirst = options.AllowsInsecureCluster && !options.HasPassword && !PasswordNeed.IsIn(options.RaftDir),
        },
        CreateSpoolFile = node => new DataFolder(RealFileSystem.Instance, options.RaftDir).CreateBackupSpool(node),
        Alarms = alarms,
        Version = Version,
    };

    [LoggerMessage(EventId = 501, Level = LogLevel.Information, Message = "serving on {Addresses}, advertised as {Advertised}; data in {Folder}; gache {Version}")]
    private static partial void LogServing(ILogger log, IReadOnlyCollection<string> addresses, HostPort advertised, string folder, string version);

    [LoggerMessage(EventId = 500, Level = LogLevel.Information,
        Message = "ready: {Addresses} (data in {Folder}, up to {MaxMemory} of memory for keys)")]
    private static partial void LogReady(ILogger log, string addresses, string folder, string maxMemory);

    [LoggerMessage(EventId = 577, Level = LogLevel.Information, Message = "Sentinel for {Name} on port {Port}, advertised as {Advertised}")]
    private static partial void LogSentinel(ILogger log, string name, int port, HostPort advertised);

    [LoggerMessage(EventId = 511, Level = LogLevel.Warning, Message = "{Warning}")]
    private static partial void LogOpenFolder(ILogger log, string warning);

    [LoggerMessage(EventId = 502, Level = LogLevel.Information,
        Message = "{Signal}: stopping; to force an exit, send the signal again after at least one second")]
    private static partial void LogStopping(ILogger log, PosixSignal signal);

    [LoggerMessage(EventId = 531, Level = LogLevel.Warning, Message = "{Warning}")]
    private static partial void LogWithoutEffect(ILogger log, string warning);

    [LoggerMessage(EventId = 586, Level = LogLevel.Warning, Message = "{Warning}")]
    private static partial void LogOwnAddress(ILogger log, string warning);

    [LoggerMessage(EventId = 532, Level = LogLevel.Information, Message = "stopped by SHUTDOWN")]
    private static partial void LogShutdown(ILogger log);

    [LoggerMessage(EventId = 503, Level = LogLevel.Information, Message = "stopped")]
    private static partial void LogStopped(ILogger log);

    [LoggerMessage(EventId = 504, Level = LogLevel.Warning, Message = "stopping took too long, so this node exits at once; no acknowledged write is lost")]
    private static partial void LogCutOff(ILogger log);

    [LoggerMessage(EventId = 505, Level = LogLevel.Critical, Message = "this node must exit ({Reason}): {Detail}")]
    private static partial void LogEnded(ILogger log, NodeEndReason reason, string detail);
}
