using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Node.Settings;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Node.Applications;

/// <summary>Adds, changes and removes applications. Each change can be repeated. See DESIGN.md.</summary>
/// <param name="settings">The node's options.</param>
/// <param name="keeper">Stores the applications.</param>
/// <param name="log">Records each change.</param>
/// <param name="router">Finds the leaders.</param>
/// <param name="nodes">Asks all nodes.</param>
/// <param name="exchange">Brings the applications' options to the shards.</param>
/// <param name="live">Has the applications that the shards know.</param>
/// <param name="usage">Finds the ids that have keys.</param>
/// <param name="shard">Returns this node's shard, or null while the node starts.</param>
internal sealed class ApplicationChanges(
    ApiSettings settings, AccessKeeper keeper, AccessLog log, Router router, AllNodes nodes, SettingsExchange exchange, LiveSettings live,
    ApplicationUsage usage, Func<IShard?> shard)
{
    /// <summary>The answer for a name that no application has.</summary>
    public static readonly Declined Unknown =
        new(ProblemTable.UserUnknown, "there is no application with this name. Run gache app list to see all applications");

    /// <summary>A change waits this long for the shards. One request of a removal deletes keys for as long.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private static readonly Declined Unconfirmed = new(
        ProblemTable.Timeout, "the change is stored, but some shards did not confirm it in time. They apply it when they answer again");

    private readonly Lock gate = new();
    private (ulong Revision, Task<bool>? IsSpread) spreading;

    /// <summary>Returns the setting that brings the applications of a document to the shards; null if it would be too large.</summary>
    /// <param name="document">The document.</param>
    /// <param name="namesRemoved">False below <see cref="FeatureGates.RemovedApplications"/>.</param>
    public static ClusterSettings? SettingOf(AccessDocument document, bool namesRemoved)
    {
        int[] removing = [.. document.Applications.Where(static one => one.IsRemoved).Select(static one => one.Id)];
        bool hasRemoved = removing.Length > 0 || document.Applications.Count < document.LastApplicationId;
        int[] removed = namesRemoved && hasRemoved ? [document.LastApplicationId, .. removing] : [];
        IEnumerable<ApplicationOptions> all = document.Applications.Select(static one => one.Options);
        ulong version = document.Number + (namesRemoved ? ApplicationTable.FirstVersionOfLevel11 : 0);

        // An earlier version may have left no space for the removed ids.
        return ApplicationTable.SettingOf(all, version, removed) ?? ApplicationTable.SettingOf(all, version);
    }

    /// <summary>Adds an application, or gives the options to the one with this name.</summary>
    /// <param name="caller">The client.</param>
    /// <param name="name">The name.</param>
    /// <param name="password">The password, if the application has none yet.</param>
    /// <param name="configure">Sets the options.</param>
    /// <param name="spreads">True to spread its keys over the slots, and false for one slot. Null takes one slot if all shards can.</param>
    /// <param name="onlyAdds">True to refuse other options for an application that has a password.</param>
    public async Task<ChangedApplication> AddAsync(
        Operator caller, string name, string password, Func<Application, Application> configure, bool? spreads = null,
        bool onlyAdds = false)
    {
        if (WhyNoneCanBeAdded() is { } obstacle) return new(null, obstacle);

        // The shards may outlive the document. They then still know its applications, or at least have their keys.
        int lastUsedId = (await usage.OfClusterAsync().ConfigureAwait(false)).Keys.DefaultIfEmpty().Max(Databases.SerialOf);
        Application[] known = [.. live.Applications.All.Select(static one => new Application(one))];
        return await StoreAsync(caller, Add, document => document.WithLost(known, lastUsedId)).ConfigureAwait(false);

        ChangedApplication Add(AccessDocument document)
        {
            Application? present = document.FindApplication(name);
            if (present is { IsRemoved: true }) return Refuse($"'{name}' is not completely removed yet. Run gache app remove {name} first");
            if (present is null && document.Users.ContainsKey(name)) return Refuse($"a user has the name '{name}'. Choose another name");
            if (present is null && document.Applications.FirstOrDefault(IsNamesake) is { } namesake)
                return Refuse($"the application '{namesake.Name}' exists. Choose a name that differs in more than upper and lower case");
            if (present is null && document.Applications.Count >= Application.MaxCount)
                return Refuse($"a cluster can have at most {Application.MaxCount} applications");
            if (present is not null && spreads == present.Slot.HasValue)
                return Refuse($"'{name}' is {(spreads is true ? "in one slot" : "spread")}, which cannot be changed. Copy it to a new one");
            bool mayUseOneSlot = router.LowestFeatureLevel(shard()) >= FeatureGates.OneSlotApplications;
            if (present is null && spreads is false && !mayUseOneSlot)
                return Refuse("an application in one slot needs a newer feature level. Run gache cluster upgrade first");
            int? id = present?.Id
                ?? (spreads is not true && mayUseOneSlot ? ApplicationPlaces.ChooseId(document, router.Cluster)
                    : document.LastApplicationId < Databases.MaxSerial ? document.LastApplicationId + 1
                    : null);
            if (id is null) return Refuse($"this cluster has used all {Databases.MaxSerial} ids of applications");

            Application next = configure(present ?? new Application(new(id.Value, name)));
            if (next.PasswordHashes is []) next = next with { PasswordHashes = [AccessRules.HashOf(password)] };
            return !onlyAdds || present is not { PasswordHashes.Count: > 0 } || AreEqual(next, present)
                ? new(next, null)
                : new(null, new Declined(
                    ProblemTable.PreconditionFailed,
                    $"'{name}' exists with other options or another password, and nothing was changed. "
                    + $"To change them, add --update, or use gache app set {name}"));
        }

        bool IsNamesake(Application other) => other.Name.Equals(name, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Changes an application. The function may be called several times.</summary>
    public Task<ChangedApplication> ChangeAsync(Operator caller, string name, Func<Application, ChangedApplication> change) => StoreAsync(
        caller, document => document.FindApplication(name) is { IsRemoved: false } present ? change(present) : new(null, Unknown));

    /// <summary>Returns an application with a further password. The present one stays valid, so its clients can change over.</summary>
    public static ChangedApplication Rotate(Application present, string password) => present.PasswordHashes.Count >= Passwords.MaxCount
        ? Refuse($"'{present.Name}' has two passwords. When no client uses the older one, run gache app set {present.Name} --revoke-old. "
            + "If you never got the newer one, add --revoke-new to this command")
        : new(present with { PasswordHashes = [.. present.PasswordHashes, AccessRules.HashOf(password)] }, null);

    /// <summary>Ends the logins of an application, deletes its keys, and then forgets it. Call it until it is complete.</summary>
    /// <returns>Whether no trace of it is left, and why the removal has stopped, or null.</returns>
    public async Task<(bool IsComplete, Declined? Why)> RemoveAsync(Operator caller, string name)
    {
        ChangedApplication marked = await StoreAsync(caller, document => document.FindApplication(name) is { } present
            ? new(present with { IsRemoved = true, PasswordHashes = [] }, null)
            : new(null, Unknown)).ConfigureAwait(false);
        if (marked.Why is not null || marked.Application is not { Id: var id }) return (false, marked.Why);
        if (shard() is not { } own) return (false, new(ProblemTable.NotServing, "the node is starting"));

        using var late = new CancellationTokenSource(Timeout, router.Time);
        var work = new ManyWork(router, settings.ForwardTimeout);
        foreach (byte[] prefix in PrefixesOf(Scope.Of(id)))
        {
            var deletion = new PrefixDeletion(
                caller.Permit, work, router, own, prefix, ScanPosition.Start, Slot.Count - 1, hidesFailovers: true);
            while (!deletion.IsComplete)
            {
                if (late.IsCancellationRequested && deletion.Deleted > 0) return (false, null);
                if (await deletion.ContinueAsync(CancellationToken.None).ConfigureAwait(false) is { } stop) return (false, stop.Declined);
                await router.Yield(); // a lone member answers at once, and other clients need this thread
            }
        }

        (_, Declined? why) = await keeper.ChangeAsync(document => (document.WithoutApplication(id), null)).ConfigureAwait(false);
        return (why is null, why);
    }

    /// <summary>Returns the prefixes of all that the stores keep for an application.</summary>
    private static IEnumerable<byte[]> PrefixesOf(Scope scope) =>
    [
        .. Enumerable.Range(0, Databases.Count).Select(number => Databases.PrefixOf(scope.DatabaseOf(number)).ToArray()),
        Store.Migration.UnfinishedImports.PrefixOf(scope),
        CodeKeys.PrefixOf(scope),
        CatalogKeys.PrefixOf(scope),
    ];

    /// <summary>Returns true if the setting would still fit during the removal of all applications, so that none is refused.</summary>
    private static bool Fits(AccessDocument document)
    {
        int[] removed = [document.LastApplicationId, .. document.Applications.Select(static one => one.Id)];
        return ApplicationTable.SettingOf(document.Applications.Select(static one => one.Options), version: 0, removed) is not null;
    }

    private static bool AreEqual(Application one, Application other) =>
        AccessText.Write(one.Write).Span.SequenceEqual(AccessText.Write(other.Write).Span);

    private static ChangedApplication Refuse(string why) => new(null, new Declined(ProblemTable.BodyMalformed, why));

    private Declined? WhyNoneCanBeAdded() =>
        settings.Saves is not null || settings.ConfiguredUsers is not null
            ? new(ProblemTable.PathUnknown, "gache redis-server has no applications. Start the node as gache")
        : keeper.HasOpenDefault
            ? new(ProblemTable.PathUnknown,
                "applications need a cluster with a password, or any client could reach their keys. "
                + "First restart each node with --requirepass-file FILE or --cluster-key FILE")
        : settings.RequiredPasswords is { Current.IsOptional: true }
            ? new(ProblemTable.PathUnknown,
                "the password is optional, so any client could reach the keys of an application. "
                + "First remove the line 'nopass' from each node's --requirepass-file")
        : null;

    /// <summary>Stores one application. Returns when the living nodes have its passwords, and the shards its options.</summary>
    private async Task<ChangedApplication> StoreAsync(
        Operator caller, Func<AccessDocument, ChangedApplication> change, Func<AccessDocument, AccessDocument>? prepare = null)
    {
        (Application? before, Application? after) = (null, null);
        (ulong revision, Declined? why) = await keeper.ChangeAsync(document =>
        {
            if (caller.Permit.Ended.IsCancellationRequested) return (null, EndedRights.Of(caller.Permit));
            document = prepare?.Invoke(document) ?? document;
            (after, Declined? declined) = change(document);
            if (after is null) return (null, declined);
            before = document.FindApplication(after.Name);
            AccessDocument next = document.With(after);
            return !after.IsRemoved && !Fits(next)
                ? (null, new Declined(ProblemTable.ValueTooLarge, "the options of all applications together are too long"))
                : (next, null);
        }, caller.Grant).ConfigureAwait(false);
        if (why is not null) return new(null, why);
        log.Changed(caller.Grant, caller.Address, before, after!);
        return new(after, await SpreadOnceAsync(revision).ConfigureAwait(false) ? null : Unconfirmed);
    }

    /// <summary>Spreads a revision once for all changes that it has stored together.</summary>
    private Task<bool> SpreadOnceAsync(ulong revision)
    {
        lock (gate)
        {
            if (spreading.Revision != revision || spreading.IsSpread is not { IsCompleted: false })
                spreading = (revision, SpreadAsync(revision));

            // Each waiter needs a task of its own. Those of a shared task would continue on threads that nobody has handed in.
            return spreading.IsSpread!.ContinueWith(
                static done => done.Result, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }

    /// <summary>Returns false if this node or some shard does not have a revision in time.</summary>
    private async Task<bool> SpreadAsync(ulong revision)
    {
        var body = new ByteWriter();
        body.WriteUInt64(revision);
        await nodes.AskAsync(NodeQuestion.AwaitUsers, body.WrittenMemory).ConfigureAwait(false);
        long began = router.Time.GetTimestamp();
        return keeper.Revision >= revision
            && await exchange.SpreadAsync(() => Timeout - router.Time.GetElapsedTime(began)).ConfigureAwait(false);
    }
}

/// <summary>The client that changes an application.</summary>
/// <param name="Grant">Its login, for the log.</param>
/// <param name="Permit">Its right to the change.</param>
/// <param name="Address">Its address, for the log.</param>
internal sealed record Operator(Grant Grant, Permit Permit, string Address);

/// <summary>The outcome of a change.</summary>
/// <param name="Application">The application after the change; null if the change was not stored.</param>
/// <param name="Why">Why it was not stored, or why it may not be in force everywhere; else null.</param>
internal sealed record ChangedApplication(Application? Application, Declined? Why);
