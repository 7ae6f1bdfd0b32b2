using System.Net;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Simulation.Clock;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Simulation.Access;

/// <summary>
/// Plays restarts with other options, restores, lost shards and new keys in a random order. None may open a node (P13).
/// </summary>
/// <remarks>
/// The keepers and the checks of logins are the real ones, in virtual time. The shard is a model of one key, because the machines of
/// a <see cref="World"/> never change their key or password. Half of all seeds play a lone node, which may also start without a password.
/// </remarks>
internal sealed class ChangeOverWorld
{
    private const int Steps = 80;

    private static readonly ClusterKey[] Keys = [ClusterKey.Create(), ClusterKey.Create()];
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(3);

    private readonly EventScheduler scheduler = new();
    private readonly SeededRandom random;
    private readonly Host[] hosts;
    private readonly List<byte[]> backups = [];
    private readonly List<string> story = [];
    private byte[]? stored;
    private ulong revision;
    private ClusterKey key = Keys[0];
    private bool isDown, wasSigned;

    /// <summary>Creates the world of a seed.</summary>
    public ChangeOverWorld(ulong seed)
    {
        random = new SeededRandom(seed);
        hosts = [.. Enumerable.Range(0, seed % 2 == 0 ? 1 : 3).Select(static _ => new Host())];
    }

    /// <summary>How often each rule was checked at a node.</summary>
    public Dictionary<string, int> Checked { get; } = [];

    private bool HasUsers => backups.Count > 0;

    /// <summary>Plays the seed. Call it on a thread without a synchronization context.</summary>
    /// <exception cref="InvariantBrokenException">A rule is broken.</exception>
    public void Run()
    {
        foreach (Host host in hosts) Start(host, hasPassword: hosts.Length > 1, hasKey: false);
        for (int step = 0; step < Steps; step++)
        {
            Act(random.Pick(hosts), step);
            TimeSpan wait = random.Chance(0.3) ? Settling : random.Between(TimeSpan.Zero, Settling / 4);
            for (TimeSpan end = scheduler.Now + wait; scheduler.Now < end; scheduler.RunUntil(scheduler.Now + LookEvery))
                foreach (Host host in hosts.Where(static one => one.Logins is not null)) Look(host);

            if (wait != Settling || isDown || !HasUsers || wasSigned) continue;
            foreach (Host host in hosts.Where(static one => one.Logins is not null))
                Check("unsigned users hold", host.Logins!.Keeper.Rules?.FindUser("app") is not null);
        }
    }

    private static AccessUser UserOf(string rules) => UserRules.Apply(UserRules.New, rules.Split(' '), now: default).User!;

    private void Act(Host host, int step)
    {
        int choice = random.Next(HasUsers ? 14 : 7);
        story.Add($"{scheduler.Now.TotalSeconds:0.0}: step {choice} at node {Array.IndexOf(hosts, host)}");
        switch (choice)
        {
            case 1: isDown = !isDown && random.Chance(0.5); break;
            case 0 or 2 or 3: _ = ChangeAsync(host, signs: false); break;
            case 4 or 5 or 6: Restart(host); break;
            case 7 or 8 when step > Steps / 3 && host.Logins?.Keeper is { HasKey: true, IsUnsigned: true }:
                wasSigned = true;
                _ = ChangeAsync(host, signs: true);
                break;
            case 9 when step > Steps / 2: (key, wasSigned) = (random.Pick(Keys), true); break; // as after a theft
            case 10 when hosts.Any(static one => one.Logins?.Keeper.Rules?.FindUser("app") is not null):
                Store(random.Chance(0.5) ? null : random.Pick(backups)); // the shard is lost, or recovered from an old member
                break;
            case 11 when random.Chance(0.4):
                Store(random.Pick(backups));
                foreach (Host one in hosts)
                {
                    one.Forget(AccessDocument.Closes(stored) ? stored : null); // as gache restore writes its folders
                    Restart(one);
                }

                break;
            case 12 when hosts.Length > 1 && stored is not null:
                host.Forget(copy: null);
                Start(host, hasPassword: true, hasKey: random.Chance(0.5));
                break;
            case 13 when wasSigned && stored is not null: // somebody writes through a port that is open during the change-over
                Store(AccessDocument.ReadUnsigned(backups[0])!.With("stranger", UserOf("on")).WithLeastNumber(1UL << 40).Write(key: null));
                break;
            default: break;
        }
    }

    private void Look(Host host)
    {
        (Authenticator logins, AccessKeeper keeper) = (host.Logins!, host.Logins!.Keeper);
        if (!HasUsers) return;
        Check("nobody without a login", !keeper.IsDormant && logins.Anyone?.For(Rights.Read, "app"u8) is null);
        Check("no further keys", keeper.Rules?.FindUser("app")?.For(Rights.Read, "other"u8) is null);
        if (keeper is { HasPassword: true, Rules: null })
        {
            Task<LoginResult> login = logins.CheckAsync(null, "secret", null).AsTask();
            Check("the password needs no users", login is { IsCompletedSuccessfully: true, Result.Grant: not null });
        }

        if (host.HasSavedSigned)
            Check("unsigned never replaces signed", !keeper.IsUnsigned && AccessDocument.SignersOf(host.Read()) is [_]);
    }

    private void Check(string rule, bool holds)
    {
        Checked[rule] = Checked.GetValueOrDefault(rule) + 1;
        if (!holds) throw new InvariantBrokenException($"{rule}, after\n{string.Join('\n', story.TakeLast(30))}");
    }

    private async Task ChangeAsync(Host host, bool signs)
    {
        if (host.Logins?.Keeper is not { } keeper) return;
        (_, Declined? why) = await keeper.ChangeAsync(
            document => (document.With("app", UserOf("on >p ~app* +get")).With(Passwords.DefaultUser, UserOf("off")), null), signs: signs)
            .ConfigureAwait(false);
        if (why is null && stored is not null) backups.Add(stored);
    }

    /// <summary>Each of several nodes guards only its own port. So one may lack the password only if it has saved the users.</summary>
    private void Restart(Host host)
    {
        bool needsPassword = hosts.Length > 1 && host.Read() is null;
        Start(host, hasPassword: needsPassword || random.Chance(0.5), hasKey: HasUsers && random.Chance(0.6));
    }

    private void Start(Host host, bool hasPassword, bool hasKey)
    {
        host.Process?.Kill();
        SimulatedProcess process = host.Process = new SimulatedProcess(scheduler, "node", nonce: 1);
        var time = new ProcessTime(scheduler, new MachineClock(scheduler), process);
        (bool hasLogins, string? fault) = hasKey || hasPassword ? (true, null) : AccessKeeper.CheckOpenStart(host.Read(), hosts.Length > 1);
        story.Add($"  starts with password {hasPassword}, key {hasKey}: {fault}");
        host.Logins = null;
        if (fault is not null) return;
        var keeper = new AccessKeeper(hasKey ? new(() => key) { IsOpenAtFirst = !hasPassword } : null, time, NullLogger.Instance)
        {
            HasPassword = hasPassword,
            IsJoinable = hosts.Length > 1,
            IsDormant = !hasLogins,
        };
        RequiredPasswords? required = hasPassword && Passwords.TryParse("secret", out Passwords? passwords, out _) ? new(passwords) : null;
        host.Logins = new Authenticator(keeper, required, time);
        keeper.Start(Ask, host);

        Task<ForwardedAnswer?> Ask(ForwardedRequest request, CancellationToken late)
        {
            var answer = new TaskCompletionSource<ForwardedAnswer?>();
            process.After(random.Between(TimeSpan.FromMilliseconds(1), LookEvery), () => answer.SetResult(isDown ? null : Answer(request)));
            return answer.Task;
        }
    }

    private ForwardedAnswer Answer(ForwardedRequest request)
    {
        bool matches = AccessKey.NumberIn(request, "If-Match") == (stored is null ? 0 : revision);
        HttpStatusCode status = request.Method == "PUT" ? (matches ? HttpStatusCode.Created : HttpStatusCode.PreconditionFailed)
            : stored is null ? HttpStatusCode.NotFound
            : AccessKey.NumberIn(request, "If-None-Match") == revision ? HttpStatusCode.NotModified
            : HttpStatusCode.OK;
        if (status == HttpStatusCode.Created) Store(request.Body.ToArray());
        return new((int)status, [new(ForwardedAnswer.RevisionHeader, $"{revision}")], stored);
    }

    private void Store(byte[]? document) => (stored, revision) = (document, revision + 1);

    /// <summary>A machine with its saved copy. It has no logins while its start is refused.</summary>
    private sealed class Host : ISavedAccess
    {
        private byte[]? saved;

        public SimulatedProcess? Process { get; set; }

        public Authenticator? Logins { get; set; }

        public bool HasSavedSigned { get; private set; }

        public byte[]? Read() => saved;

        public bool TryWrite(byte[] document)
        {
            (saved, HasSavedSigned) = (document, HasSavedSigned || AccessDocument.SignersOf(document) is [_]);
            return true;
        }

        public void Forget(byte[]? copy)
        {
            (saved, HasSavedSigned) = (null, false);
            if (copy is not null) TryWrite(copy);
        }
    }
}
