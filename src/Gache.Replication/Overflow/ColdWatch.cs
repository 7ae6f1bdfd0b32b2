using Gache.Raft;
using Gache.Replication.Space;
using Gache.Store;
using Gache.Store.Overflow;

namespace Gache.Replication.Overflow;

/// <summary>Keeps the cold values of a replica within its memory, and acts when one cannot be read. Owned by the step.</summary>
internal sealed class ColdWatch
{
    private const int MaxNameBytes = 256;

    private readonly StepState state;
    private readonly SpaceWatch space;
    private readonly KeyValueStore store;
    private ColdValueException? known;

    public ColdWatch(StepState state, SpaceWatch space, TimeProvider time)
    {
        (this.state, this.space, store) = (state, space, state.Store);
        (store.Cold.Time, store.Cold.Background) = (time, state.Background.Run);
        store.Cold.MaxCachedBytes = state.Options.MaxCachedValueBytes;
        store.Cold.Loaded = () => state.Post(static () => { });
    }

    /// <summary>The alarm of a lone voter that cannot read a value; else null.</summary>
    public Alarm? Alarm { get; private set; }

    /// <summary>Returns the answer to a request that needs a value that cannot be read.</summary>
    public static Refusal RefusalOf(ColdValueException failure) =>
        new(RefusalCode.NotServing, $"{failure.Message}. The node's log and /readyz say what to do");

    /// <summary>Returns the end of a node that needs a value that cannot be read.</summary>
    public static NodeEnd EndOf(ColdValueException failure) => new(
        NodeEndReason.DiskFailed,
        $"{failure.Message}. Check the disk, then start the node again: it recovers from its older files or from the other members. "
        + "If the start fails with a read error, replace the node");

    /// <summary>Gives a store this node's limit and option. It needs them already while it loads a snapshot.</summary>
    public static void Follow(KeyValueStore store, long limitBytes, LiveSettings? settings, RaftCore core)
    {
        store.Cold.LimitBytes = limitBytes;
        store.FollowOverflowOption(settings?.Values.Overflow, isAlone: core.Configuration.Members.Length == 1);
    }

    /// <summary>Follows the options, and drops the values that this step has loaded. Call this at the end of a step.</summary>
    public void Look()
    {
        if (state.IsLoading) return;
        Follow(store, space.OwnLimitBytes, state.Settings, state.Core);
        store.TrimColdValues();
        ColdValueException? failure = store.Cold.Failure;
        if (failure == known) return;

        // Other voters have the value. A lone one goes on, because its memory may have the last intact copy of other keys.
        if (failure is not null && state.HasOtherVoters) state.End(EndOf(failure));
        else if (failure is null) Alarm = null;
        else if (!failure.IsOfSameValue(known)) Alarm = Describe(failure);
        known = failure;
    }

    private Alarm Describe(ColdValueException failure) => new(
        AlarmCode.ValueUnreadable,
        $"{failure.Message}. Commands that need this value fail, and so do snapshots and backups. "
        + "If the file is a snapshot, a restart recovers the value from older files, as long as these are intact. "
        + "Otherwise the value is lost: delete its key or trim its queue, and wait for the end of this alarm before you restart the node")
    {
        KeyDetail = store.KeyOf(failure) is { } key ? $"The value belongs to the key {NameOf(key)}" : "",
    };

    /// <summary>Quotes a key as redis-cli does, so that an operator can paste it, and it cannot forge a line of the log.</summary>
    /// <remarks>The name of an application's key stays hidden, because other users read the alarm (P13).</remarks>
    private static string NameOf(byte[] key)
    {
        if (Databases.ApplicationOf(key) is > 0 and var id) return FormattableString.Invariant($"of the application with the id {id}");
        IEnumerable<string> characters = Databases.NameOf(key).ToArray().Take(MaxNameBytes)
            .Select(static one => (char)one is >= ' ' and <= '~' and not ('"' or '\\') ? $"{(char)one}" : $"\\x{one:x2}");
        return FormattableString.Invariant($"\"{string.Concat(characters)}\" in database {Databases.Of(key)}");
    }
}
