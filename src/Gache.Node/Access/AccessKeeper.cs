using System.Globalization;
using System.Net;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Access;

/// <summary>
/// Keeps this node's copy of the rights. The copy is at most a second old while the shard that keeps the rights can be reached (P13).
/// </summary>
/// <remarks>
/// It asks the shard again and again, each time with a read that waits for a change. If nobody answers, the node uses its copy, however old
/// it is: if one shard is down, clients must still be able to use the others. Only one loop replaces the copy, so an older copy never
/// replaces a newer one.
/// </remarks>
internal sealed partial class AccessKeeper : IAsyncDisposable
{
    /// <summary>How long one read waits for a change. A dead connection is noticed soon after that.</summary>
    internal static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(400);

    /// <summary>How long to wait between two reads if the first did not wait: because there is no document, or nobody answers.</summary>
    internal static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    /// <summary>After this time without an answer of the shard, operators get a warning.</summary>
    internal static readonly TimeSpan Old = TimeSpan.FromMinutes(1);

    /// <summary>The target of the requests on the key with the rights. Clients cannot name it.</summary>
    public const string Target = "/key/" + RawKey;

    /// <summary>The key with the rights, as nodes write it in a path.</summary>
    public const string RawKey = "%00gache/access";

    private const string NotSignedYet =
        "the list of users was created without the cluster key, so it has no signature. "
        + "When all nodes have the cluster key, review the list and sign it with gache access sign";

    private const string NotSavedYet =
        "the change is in effect, but it could not be saved in the data directory yet. "
        + "After a restart, this node might use the previous users";

    private const string NeedsKey =
        "the users are signed with the cluster key, but this node does not have that key: start the node with --cluster-key";

    private static readonly TimeSpan LongestStep = TimeSpan.FromSeconds(1); // more than one read, or the pause after it
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(800); // the timeout of one read, with its wait
    private static readonly TimeSpan PatienceOfChange = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan LongestInLine = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PatienceAtStart = TimeSpan.FromSeconds(2); // after this time the node uses its saved copy

    private static readonly Declined Unanswered = new(
        ProblemTable.Timeout,
        "the shard that stores the permissions did not answer in time. Run gache access list to see whether the change was applied");

    private static readonly Declined TooLarge = new(
        ProblemTable.ValueTooLarge, $"the total size of all users and their permissions can be at most {AccessDocument.MaxBytes} bytes");

    private static readonly Declined WaitedTooLong =
        new(ProblemTable.Overloaded, "the change waited too long behind other changes of the permissions; nothing was changed");

    private readonly List<PendingChange> line = []; // StoreLineAsync runs while it is not empty, and only that method shortens it
    private readonly AccessOptions? options;
    private readonly TimeProvider time;
    private readonly ILogger log;
    private readonly Lock waking = new();
    private readonly Grant beforeUsers = Grant.OpenUntilEnded();
    private readonly CancellationTokenSource stop = new();
    private readonly TaskCompletionSource firstRules = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Func<ForwardedRequest, CancellationToken, Task<ForwardedAnswer?>> ask = static (_, _) =>
        Task.FromResult<ForwardedAnswer?>(null);
    private ISavedAccess? saved;
    private Task running = Task.CompletedTask;
    private volatile ClusterKey? key; // the key that checked the copy; only this one may sign what is made from the copy
    private volatile AccessDocument? document; // null while there is no document that counts at this node
    private volatile Trust trust;
    private volatile bool isDormant;
    private volatile Written? written; // a change of this node that is stored, while its caller waits for it to be in force
    private bool isClosed; // true once this node has seen users that it must not take for none
    private byte[] stored = [];
    private volatile byte[]? unsaved; // the loop tries to save it again
    private long foreignSince; // when the stored document was first seen to have the signature of another key; 0 if it has not
    private volatile string? foreignWarning;
    private volatile bool mustSignAgain;
    private long steppedAt; // when the latest read began or ended
    private long steppedOn; // the same on the clock that also runs while the machine is suspended
    private volatile bool stoodStill; // true until a read begins and ends without another pause of this process
    private long confirmedAt;
    private volatile AccessRules? rules;
    private ulong revision;

    /// <summary>Creates the keeper. It has no copy before <see cref="Start"/>.</summary>
    /// <param name="options">The options of a node with the cluster's key; else null.</param>
    /// <param name="time">The clock.</param>
    /// <param name="log">The log.</param>
    public AccessKeeper(AccessOptions? options, TimeProvider time, ILogger log)
    {
        (this.options, this.time, this.log) = (options, time, log);
        key = options?.Key();
        confirmedAt = time.GetTimestamp();
        Step();
    }

    /// <summary>Is raised when another copy is in force, before the caller of a change gets its answer.</summary>
    public event Action? Changed;

    /// <summary>The last kind of document that this node has saved. It never goes back, so unsigned never replaces signed.</summary>
    private enum Trust
    {
        Nothing,
        Unsigned,
        Signed,
    }

    /// <summary>True if the node has the cluster's key.</summary>
    public bool HasKey => options is not null;

    /// <summary>True if the node has <c>--requirepass</c>, and no rule has taken its place.</summary>
    public bool HasPassword { get; set; }

    /// <summary>True if other nodes can join this one.</summary>
    public bool IsJoinable { get; init; }

    /// <summary>Returns true while some shard lacks <see cref="Store.Commands.FeatureGates.ApplicationLogins"/>.</summary>
    public Func<bool> IsBelowLevel11 { get; init; } = static () => false;

    /// <summary>Orders the changes of different nodes; null if they only repeat after a conflict.</summary>
    public ChangeTurns? Turns { get; init; }

    /// <summary>True while the node has no key, no password and no users. It then asks no shard, and everybody may do everything.</summary>
    public bool IsDormant { get => isDormant; init => isDormant = value; }

    /// <summary>The rights of clients while the node is dormant. They end when the user <c>default</c> is restricted.</summary>
    public Grant DormantGrant => IsJoinable ? Grant.Open : beforeUsers; // only a lone node can wake

    /// <summary>True if a client without a login is the user <c>default</c> while that has <c>nopass</c>, as in Redis.</summary>
    public bool HasOpenDefault => !HasKey && !HasPassword;

    /// <summary>True if the users in force were made without the cluster's key.</summary>
    public bool IsUnsigned => trust == Trust.Unsigned;

    /// <summary>The rights; null while this node has no copy.</summary>
    public AccessRules? Rules => rules;

    /// <summary>Completes when this node has its first copy.</summary>
    public Task FirstRules => firstRules.Task;

    /// <summary>The revision of the document, the same at all nodes that have the same copy; 0 if there is none.</summary>
    public ulong Revision => Volatile.Read(ref revision);

    /// <summary>How long ago the copy was confirmed.</summary>
    public TimeSpan Age => time.GetElapsedTime(Volatile.Read(ref confirmedAt));

    /// <summary>
    /// True if this process was paused, so that it may have missed a change. Call <see cref="CatchUpAsync"/> before you trust the copy.
    /// </summary>
    public bool IsBehind =>
        (HasKey || document is not null) && (stoodStill || IsLate) && rules is not null && !Planted.Is(PlantedFault.RightsFromBeforePause);

    private bool IsLate => time.GetElapsedTime(Volatile.Read(ref steppedAt)) > LongestStep
        || time.GetUtcNow().UtcTicks - Volatile.Read(ref steppedOn) > LongestStep.Ticks;

    /// <summary>
    /// The reason why this node should get no traffic: it does not know the rights yet, so it refuses all clients without the cluster's
    /// key. Null when it knows them. A node with only a password waits briefly, because it may never have had users.
    /// </summary>
    public string? WhyNotReady => rules is null && (HasKey || !HasPassword || Age < PatienceAtStart)
        ? "waiting to load the cluster's users, if it has any. "
            + "This is normal until this node has joined the cluster and can reach its leaders"
        : null;

    /// <summary>A warning for operators; null if all is well.</summary>
    public Alarm? Alarm
    {
        get
        {
            string? warning = foreignWarning ?? (HasKey && IsUnsigned ? NotSignedYet : null);
            if (rules is null || Age < Old || (!HasKey && document is null))
                return warning is null ? null : new Alarm(AlarmCode.RightsForeign, warning);

            return new Alarm(AlarmCode.RightsOutdated, string.Create(
                CultureInfo.InvariantCulture,
                $"the shard that stores the permissions has not answered for {(long)Age.TotalSeconds} s: this node uses its cached copy"));
        }
    }

    /// <summary>Anybody can store an unsigned document through an open node. So it counts only where there was no such node.</summary>
    private bool TakesUnsigned => trust == Trust.Unsigned || (trust == Trust.Nothing && HasPassword);

    private bool IsOpenWithoutUsers => options is { IsOpenAtFirst: true } && !isClosed;

    /// <summary>Decides how a node without a password or a key starts, before it listens. Only its saved copy tells of users.</summary>
    /// <param name="saved">The saved copy; null if there is none.</param>
    /// <param name="isJoinable">True if other nodes can join this one.</param>
    /// <returns>Whether the node has users, or else is dormant; and why it must not start, or null.</returns>
    public static (bool HasUsers, string? Fault) CheckOpenStart(byte[]? saved, bool isJoinable)
    {
        if (saved is null) return (false, null);
        if (AccessDocument.ReadUnsigned(saved) is { } users)
        {
            const string NeedsPassword = "this data directory contains users, and a cluster with users needs a password: add --requirepass";
            if (users.Applications.Count > 0)
                return (false, "this data directory contains applications, which need a password: add --requirepass");

            return isJoinable ? (false, AccessDocument.Closes(saved) ? NeedsPassword : null) : (users.Users.Count > 0, null);
        }

        if (AccessDocument.SignersOf(saved).Count > 0) return (false, AccessDocument.Closes(saved) ? NeedsKey : null);
        return (false,
            $"the file '{SavedAccess.Name}' in the data directory is damaged: remove the file, and start the node once with --requirepass");
    }

    private static AccessDocument OpenAtFirst { get; } =
        AccessDocument.Empty.With(AccessDocument.Anyone, new AccessUser { Read = [[]], Write = [[]], Roles = Rights.Admin });

    /// <summary>Begins to keep a copy.</summary>
    /// <param name="asking">Takes a request to the leader of the key. Returns null if there is no answer.</param>
    /// <param name="copy">The copy that is saved at this node; null for none.</param>
    public void Start(Func<ForwardedRequest, CancellationToken, Task<ForwardedAnswer?>> asking, ISavedAccess? copy)
    {
        (ask, saved) = (asking, copy);
        Volatile.Write(ref confirmedAt, time.GetTimestamp()); // nobody was asked while the node read its data, however long that took
        if (copy?.Read() is { } bytes)
        {
            isClosed = AccessDocument.Closes(bytes);
            trust = AccessDocument.ReadUnsigned(bytes) is null ? Trust.Signed : Trust.Unsigned;
        }

        if (!isDormant) running = RunAsync();
    }

    /// <summary>Changes the document. Returns when the change is in force at this node, or a second after it was stored.</summary>
    /// <remarks>Concurrent changes wait in line. See DESIGN.md, "Concurrent changes".</remarks>
    /// <param name="change">Makes the next document from the present one, or returns why this is not possible. It may be called several
    /// times.</param>
    /// <param name="caller">The login that asks for the change; null if no change can take its right away.</param>
    /// <param name="signs">True to sign users that were made without the key. Other changes leave them unsigned.</param>
    /// <returns>The revision of the change, or why it was not stored.</returns>
    public async Task<(ulong Revision, Declined? Why)> ChangeAsync(
        Func<AccessDocument, (AccessDocument? Next, Declined? Why)> change, Grant? caller = null, bool signs = false)
    {
        if (HasOpenDefault && IsJoinable)
        {
            return (0, new Declined(
                ProblemTable.PathUnknown,
                "a cluster of several nodes supports users only if every node is started with --requirepass or --cluster-key"));
        }

        var pending = new PendingChange(change, signs, caller?.Name, time.GetTimestamp());
        bool isFirst;
        lock (line)
        {
            isFirst = line.Count == 0;
            line.Add(pending);
        }

        if (isFirst) _ = StoreLineAsync();
        return await pending.Outcome.Task.ConfigureAwait(false);
    }

    /// <summary>
    /// Returns true if this node will soon have a newer copy: after a pause of this process, or if another node has one and the shard
    /// answers.
    /// </summary>
    /// <param name="document">The number of the other node's document.</param>
    public bool IsCatchingUpTo(ulong document) =>
        IsBehind || (IsOlderThan(document) && Age < 2 * LongestStep && (HasKey || TakesUnsigned));

    /// <summary>Waits until the shard was asked once more. If nobody answers, this node uses the copy that it has.</summary>
    /// <param name="document">The number of a document that another node has. This node then waits for it, too.</param>
    public async Task CatchUpAsync(ulong document = 0)
    {
        using var end = new CancellationTokenSource(2 * LongestStep, time);
        while (IsCatchingUpTo(document) && !end.IsCancellationRequested)
            await Task.Delay(Tick, time, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Finds the rights of a user whose request another node has checked and forwarded.</summary>
    /// <returns>The rights; null if they have ended since then. If this node's copy is older, the other node's decision counts.</returns>
    public Grant? Find(ForwardedLogin login) => rules is not { } known || IsOlderThan(login.Document) ? Grant.Open : known.Find(login);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (stop.IsCancellationRequested) return;
        await stop.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stop.Dispose();
    }

    private async Task StoreLineAsync()
    {
        for (bool isEmpty = false; !isEmpty;)
        {
            try
            {
                await StoreBatchAsync().ConfigureAwait(false);
            }
#pragma warning disable CA1031 // The callers get the fault. Without this loop all later changes would wait for ever.
            catch (Exception fault)
#pragma warning restore CA1031
            {
                foreach (PendingChange change in Waiting()) change.Outcome.SetException(fault);
            }

            foreach (PendingChange late in Waiting().Where(change => time.GetElapsedTime(change.ArrivedAt) > LongestInLine))
                late.Outcome.SetResult((0, WaitedTooLong));

            lock (line)
            {
                line.RemoveAll(static change => change.Outcome.Task.IsCompleted);
                isEmpty = line.Count == 0;
            }
        }
    }

    private PendingChange[] Waiting()
    {
        lock (line) return [.. line.Where(static change => !change.Outcome.Task.IsCompleted)];
    }

    /// <summary>Stores the first waiting changes with one write. If another node has changed the document meanwhile, they stay.</summary>
    private async Task StoreBatchAsync()
    {
        using var end = new CancellationTokenSource(PatienceOfChange, time);
        PendingChange[] early = Waiting(); // later ones have not waited for the shard as long as they may
        Action? endTurn = Turns is null ? null : await Turns.TakeAsync().ConfigureAwait(false);
        (ChangeBatch Batch, Written Document)? put;
        try
        {
            put = await TryPutBatchAsync(early, end.Token).ConfigureAwait(false);
        }
        finally
        {
            endTurn?.Invoke();
        }

        if (put is not var (batch, own)) return;
        written = own;
        await AwaitAsync(own.Revision).ConfigureAwait(false);
        written = null;

        // The saved copy of such a node may still have the open user 'default'.
        if (HasOpenDefault && unsaved is not null) batch.Refuse(new Declined(ProblemTable.Timeout, NotSavedYet));
        else batch.Confirm(own.Revision);
    }

    /// <summary>Reads the document, makes the waiting changes, and writes it. Returns null if nothing is known to be stored.</summary>
    /// <param name="early">The changes that fail if the document cannot be read.</param>
    /// <param name="late">Cancelled when the time is over.</param>
    private async Task<(ChangeBatch, Written)?> TryPutBatchAsync(PendingChange[] early, CancellationToken late)
    {
        while (key != options?.Key() && !late.IsCancellationRequested) // a new key may end the caller's login
            await Task.Delay(Tick, time, CancellationToken.None).ConfigureAwait(false);
        ClusterKey? signer = key;
        (Found? found, Declined? unread) = await ReadAsync(signer, late).ConfigureAwait(false);
        if (found is not var (present, known, isUnsigned))
        {
            foreach (PendingChange change in early) change.Outcome.SetResult((0, unread));
            return null;
        }

        if (isDormant && !HasDefault(present)) present = present.With(Passwords.DefaultUser, UserRules.OpenDefault);

        // A caller may have lost the right to its change: by the change just before, or during a pause of this process (P13).
        if (!isDormant) await AwaitAsync(known).ConfigureAwait(false);
        if (IsBehind) await CatchUpAsync().ConfigureAwait(false);
        if (MakeBatch(present, signer, isUnsigned) is not var (batch, bytes)) return null;
        if (!TryWake(present))
        {
            batch.Refuse(new Declined(ProblemTable.DiskFull, "the users cannot be saved in the data directory"));
            return null;
        }

        ForwardedAnswer? answer = await PutAsync(bytes, known, late).ConfigureAwait(false);
        if (answer is { Status: < (int)HttpStatusCode.MultipleChoices }) return (batch, new Written(bytes, RevisionOf(answer)));
        if (answer?.Status != (int)HttpStatusCode.PreconditionFailed)
            batch.Refuse(answer is null ? Unanswered : Declined.Read(answer.Status, answer.Body));

        return null;
    }

    /// <summary>Returns the first waiting changes that fit into the document, and its bytes; null if there is nothing to write.</summary>
    private (ChangeBatch, byte[])? MakeBatch(AccessDocument present, ClusterKey? signer, bool isUnsigned)
    {
        for (int most = int.MaxValue; ;)
        {
            var batch = new ChangeBatch(present, Waiting().Take(most), keepsDefault: HasOpenDefault, IsBelowLevel11());
            if (batch.Count == 0) return null;

            // A recovered shard may lack changes that another node still has. That node's copy must not replace these changes.
            AccessDocument next = batch.Document.WithLeastNumber((ulong)time.GetUtcNow().ToUnixTimeSeconds());
            byte[] bytes = next.Write(isUnsigned && !batch.Signs ? null : signer);
            if (bytes.Length <= AccessDocument.MaxBytes) return (batch, bytes);
            if (batch.Count == 1) batch.Refuse(TooLarge);
            most = batch.Count / 2;
        }
    }

    /// <summary>Ends the dormant state before the first user is stored. The saved copy tells the next start not to be open.</summary>
    private bool TryWake(AccessDocument first)
    {
        lock (waking)
        {
            if (!isDormant) return true;
            if (saved?.TryWrite(first.Write(key: null)) is false) return false;
            trust = Trust.Unsigned;
            Step();
            Use(first);
            isDormant = false;
            running = RunAsync();
            return true;
        }
    }

    private async Task RunAsync()
    {
        while (!stop.IsCancellationRequested)
        {
            bool mayAskAgain = false;
            stoodStill |= IsLate;
            Step();
            try
            {
                if (unsaved is { } bytes) Save(bytes);
                mayAskAgain = await LookAsync().ConfigureAwait(false);
            }
#pragma warning disable CA1031 // After any fault: without this loop the node would never learn that a token was revoked.
            catch (Exception fault)
#pragma warning restore CA1031
            {
                if (!stop.IsCancellationRequested) LogFault(log, fault);
            }

            rules?.EndTokens(time.GetUtcNow());
            stoodStill = IsLate; // then the answer may be from before the pause
            Step();
            if (!mayAskAgain && !stoodStill)
                await Task.Delay(Pause, time, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Asks once. Returns true if the read waited for a change, so that the next read may follow at once.</summary>
    private async Task<bool> LookAsync()
    {
        if (key != options?.Key() || mustSignAgain)
        {
            if (options is not null) TakeKey(options.Key());
            mustSignAgain = false;
            Know(0); // a new key may have signed another document
        }

        long began = time.GetTimestamp();
        using var patience = new CancellationTokenSource(Patience, time);
        using var late = CancellationTokenSource.CreateLinkedTokenSource(stop.Token, patience.Token);
        string wait = ((int)Wait.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        ForwardedAnswer? answer = await ask(
            revision == 0
                ? new ForwardedRequest(1, "GET", Target, [], default)
                : new ForwardedRequest(
                    1, "GET", $"{Target}?wait={wait}ms",
                    [new("If-None-Match", TagOf(revision)), new(ForwardedRequest.WaitLeftHeader, wait)], default),
            late.Token).ConfigureAwait(false);
        switch (answer?.Status)
        {
            case (int)HttpStatusCode.OK:
                Take(answer.Body.ToArray(), RevisionOf(answer));
                Volatile.Write(ref confirmedAt, began);
                return true;
            case (int)HttpStatusCode.NotModified:
                Volatile.Write(ref confirmedAt, began);
                return time.GetElapsedTime(began) > Wait / 2; // it did wait
            case (int)HttpStatusCode.NotFound:
                Volatile.Write(ref confirmedAt, began);
                await MissAsync().ConfigureAwait(false);
                return false;
            default:
                // The shard may fail just after it has stored a change. This node must not confirm that change and go on without it.
                if (written is { } own && own.Revision > revision) Take(own.Bytes, own.Revision);
                if (rules is null && Age > PatienceAtStart) TakeSaved();
                // This node has no saved copy, so there were no users when it last ran.
                if (rules is null && Age > PatienceAtStart && IsOpenWithoutUsers) Use(null);
                return false;
        }
    }

    /// <summary>
    /// Changes to another key. If it has no pair in common with the last one, that one may be stolen, and so all logins end (DESIGN.md).
    /// </summary>
    private void TakeKey(ClusterKey next)
    {
        if (document is not null && !next.Digits.Intersect(key!.Digits).Any())
        {
            trust = Trust.Signed; // an unsigned document must not bring the logins back
            Use(document.WithoutLogins());
            LogLoginsEnded(log);
        }

        key = next; // last, because a change signs the copy with it from now on
    }

    private void Take(byte[] bytes, ulong at)
    {
        bool isOwn = bytes.AsSpan().SequenceEqual(stored);
        if (Accept(bytes, key, out bool isUnsigned, out bool isSignedByAll) is { } read)
        {
            (foreignSince, foreignWarning) = (0, null);
            if (IsNewer(document, read, isUnsigned)) _ = StoreAsync(document!, at); // a shard was lost, and a node stored an older copy
            else
            {
                trust = isUnsigned ? Trust.Unsigned : Trust.Signed;
                Use(read);
                stored = bytes;
                if (!isOwn) Save(bytes);
                if (!isSignedByAll && !isUnsigned) _ = StoreAsync(read, at);
            }

            Know(at);
            return;
        }

        IReadOnlyList<string> signers = AccessDocument.SignersOf(bytes);
        isClosed |= AccessDocument.Closes(bytes);
        if (signers.Count > 0 && (IsUnsigned || (!HasKey && trust == Trust.Nothing)))
        {
            // This node cannot follow the changes any more. Its unsigned users must neither go on, nor come back after a restart.
            trust = Trust.Signed;
            Use(null);
            Save(bytes);
        }

        if (rules is null) TakeSaved();
        if (document is not null && (isUnsigned || Accept(stored, key, out _, out _) is null))
        {
            _ = StoreAsync(document, at); // the copy was valid before the key has changed, or a restore has brought unsigned users back
        }
        else
        {
            if (foreignSince == 0) foreignSince = time.GetTimestamp();
            foreignWarning = !HasKey ? (isClosed ? NeedsKey : null)
                : isUnsigned ? "this node ignores the stored list of users, because the list was not signed with the cluster key. "
                    + "Review the list and sign it with gache access sign"
                : WarningOfForeign(signers);
            if (document is null) Use(null); // a document with a wrong signature gives no rights
        }

        Know(at);
    }

    /// <summary>Returns a stored document if it counts at this node; else null.</summary>
    private AccessDocument? Accept(ReadOnlyMemory<byte> bytes, ClusterKey? signer, out bool isUnsigned, out bool isSignedByAll)
    {
        isUnsigned = isSignedByAll = false;
        if (signer is not null && AccessDocument.Read(bytes, signer, out isSignedByAll) is { } signed) return signed;
        AccessDocument? unsigned = AccessDocument.ReadUnsigned(bytes);
        isUnsigned = unsigned is not null;
        return TakesUnsigned ? unsigned : null;
    }

    /// <summary>Returns true if this node's copy wins over a stored document. An unsigned copy never wins over a signed one.</summary>
    private bool IsNewer(AccessDocument? copy, AccessDocument read, bool isReadUnsigned) =>
        copy?.Number > read.Number && (isReadUnsigned || !IsUnsigned);

    /// <summary>
    /// Handles the answer that there is no document. If there was one, its slot was lost with its shard, and this node stores its copy
    /// again.
    /// </summary>
    private async Task MissAsync()
    {
        Know(0);
        foreignWarning = null;
        if (document is null) TakeSaved();
        if (document is null) Use(null);
        else await StoreAsync(document, 0).ConfigureAwait(false);
    }

    private void Save(byte[] bytes) => unsaved = saved?.TryWrite(bytes) is false ? bytes : null;

    private void TakeSaved()
    {
        if (saved?.Read() is not { } bytes || Accept(bytes, key, out _, out _) is not { } read) return;
        stored = bytes;
        Use(read);
        LogSaved(log);
    }

    private void Use(AccessDocument? next)
    {
        isClosed |= next is not null;
        AccessDocument used = next ?? (IsOpenWithoutUsers ? OpenAtFirst : AccessDocument.Empty);
        if (used == rules?.Document) return;
        document = next;
        rules = AccessRules.After(rules, used, time.GetUtcNow(), this);
        if (rules.FindWithoutPassword(Passwords.DefaultUser)?.For(Rights.Admin) is null) beforeUsers.End();
        firstRules.TrySetResult();
        Changed?.Invoke();
    }

    /// <summary>
    /// Stores a document that this node knows to be valid, signed with all pairs of the key. If that fails, the next read tries again.
    /// </summary>
    private async Task StoreAsync(AccessDocument valid, ulong over)
    {
        ForwardedAnswer? answer = await PutAsync(valid.Write(IsUnsigned ? null : key), over, stop.Token).ConfigureAwait(false);
        if (answer is not { Status: < (int)HttpStatusCode.MultipleChoices }) mustSignAgain = true;
    }

    private async Task<(Found? Found, Declined? Why)> ReadAsync(ClusterKey? signer, CancellationToken cancel)
    {
        ForwardedAnswer? answer = await ask(new ForwardedRequest(1, "GET", Target, [], default), cancel).ConfigureAwait(false);
        if (answer is null)
            return (null, new Declined(ProblemTable.NoLeader, "the shard that stores the permissions does not "
                + "answer; nothing was changed"));
        bool isMissing = answer.Status == (int)HttpStatusCode.NotFound;
        if (!isMissing && answer.Status != (int)HttpStatusCode.OK) return (null, Declined.Read(answer.Status, answer.Body));
        (ReadOnlyMemory<byte> bytes, ulong at) = isMissing ? default : (answer.Body, RevisionOf(answer));
        (AccessDocument? read, AccessDocument? copy) = (Accept(bytes, signer, out bool isUnsigned, out _), document);
        bool isForeign = read is null && AccessDocument.SignersOf(bytes).Count > 0;
        if (!HasKey && (isForeign || trust == Trust.Signed)) return (null, new Declined(ProblemTable.PathUnknown, NeedsKey));

        // A recovered shard may have older rights.
        if (read is not null && !IsNewer(copy, read, isUnsigned)) return (new(read, at, isUnsigned), null);
        if (copy is not null && !(isForeign && IsUnsigned)) return (new(copy, at, IsUnsigned), null);
        AccessDocument first = AccessDocument.BeginAfter(bytes, time.GetUtcNow());
        return isMissing || !HasKey || (foreignSince != 0 && time.GetElapsedTime(foreignSince) >= Old)
            ? (new(first, at, IsUnsigned: !HasKey), null)
            : (null, new Declined(
                ProblemTable.AccessUnknown,
                "the stored permissions were signed with another key. A node with a copy of the permissions renews "
                + "the signature when it gets the new cluster key. If this error lasts for over a minute, grant the permissions again"));
    }

    private Task<ForwardedAnswer?> PutAsync(byte[] bytes, ulong known, CancellationToken cancel) => ask(
        new ForwardedRequest(1, "PUT", Target, [known == 0 ? new("If-None-Match", "*") : new("If-Match", TagOf(known))], bytes), cancel);

    /// <summary>Waits until this node has a copy of this revision or a later one, for a second at most.</summary>
    public async Task AwaitAsync(ulong wanted)
    {
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(1), time);
        while (Revision < wanted && !end.IsCancellationRequested)
            await Task.Delay(Tick, time, CancellationToken.None).ConfigureAwait(false);
    }

    private bool IsOlderThan(ulong document) => (rules?.Document.Number ?? 0) < document;

    private void Step()
    {
        Volatile.Write(ref steppedAt, time.GetTimestamp());
        Volatile.Write(ref steppedOn, time.GetUtcNow().UtcTicks);
    }

    private void Know(ulong at) => Volatile.Write(ref revision, at);

    private static string WarningOfForeign(IReadOnlyList<string> signers) =>
        $"this node ignores the stored users, because they were signed with another key{string.Concat(signers.Select(one => $" {one}"))}. "
        + "If the users come from a backup, restore the backup with --cluster-key and --retired-key. Otherwise add the users again";

    private static bool HasDefault(AccessDocument users) => users.Users.ContainsKey(Passwords.DefaultUser);

    private static string TagOf(ulong revision) => string.Create(CultureInfo.InvariantCulture, $"\"{revision}\"");

    private static ulong RevisionOf(ForwardedAnswer answer) =>
        ulong.TryParse(
            answer.Headers.FirstOrDefault(header => header.Key == ForwardedAnswer.RevisionHeader).Value, NumberStyles.None,
            CultureInfo.InvariantCulture, out ulong revision) ? revision : 0;

    [LoggerMessage(EventId = 411, Level = LogLevel.Warning,
        Message =
            "the shard that stores the permissions does not answer, or has no permissions stored. "
                + "This node uses the copy in its data directory, which may be out of date")]
    private static partial void LogSaved(ILogger log);

    [LoggerMessage(EventId = 417, Level = LogLevel.Warning,
        Message = "the cluster key was rotated with --force, which treats the old key as stolen. "
            + "All tokens are revoked, and the user 'anyone' has no permissions. Check gache access list, and create new tokens")]
    private static partial void LogLoginsEnded(ILogger log);

    [LoggerMessage(EventId = 412, Level = LogLevel.Error,
        Message = "could not fetch the permissions because of a bug in gache; this node will retry")]
    private static partial void LogFault(ILogger log, Exception fault);

    /// <summary>The document that a change starts from, and the revision that it replaces.</summary>
    private sealed record Found(AccessDocument Document, ulong Revision, bool IsUnsigned);

    private sealed record Written(byte[] Bytes, ulong Revision);
}

/// <summary>A copy of the rights that is still there after a restart. In production it is a file, and in tests it is in memory.</summary>
internal interface ISavedAccess
{
    /// <summary>Returns the saved document; null if there is none.</summary>
    byte[]? Read();

    /// <summary>Saves a document. Returns false if that fails; the earlier one may then still be there.</summary>
    bool TryWrite(byte[] document);
}
