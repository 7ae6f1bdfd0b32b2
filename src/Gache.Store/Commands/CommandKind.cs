namespace Gache.Store.Commands;

/// <summary>
/// The kinds of commands. A kind that earlier versions do not know is proposed only after all members know its feature level (<see cref="FeatureLevels"/>).
/// </summary>
public enum CommandKind : byte
{
    /// <summary>Sets a key's value (POST).</summary>
    Set = 1,

    /// <summary>Sets a key's value. The caller learns whether the key existed (PUT).</summary>
    Put = 2,

    /// <summary>Removes a key (DELETE).</summary>
    Delete = 3,

    /// <summary>Only moves the store time forward.</summary>
    Time = 4,

    /// <summary>Founds the shard with these slots. This is its first command.</summary>
    Found = 5,

    /// <summary>Grants slots to a new shard. This is a command of the founding shard.</summary>
    Grant = 6,

    /// <summary>Marks slots that move to another shard. They are served here until they are handed over.</summary>
    Leave = 7,

    /// <summary>Starts an import at the target of a move.</summary>
    BeginImport = 8,

    /// <summary>Imports records of the slot at the target.</summary>
    Import = 9,

    /// <summary>Hands the slot over at the source. This is the only commit point of a move.</summary>
    Hand = 10,

    /// <summary>Lets the target own the slot, if its records equal those that were handed over.</summary>
    TakeOver = 11,

    /// <summary>Lets the source keep a slot that it has not handed over.</summary>
    Keep = 12,

    /// <summary>Drops an import at the target, because the source kept the slot.</summary>
    DropImport = 13,

    /// <summary>Ends a Keep at the source, after the target was informed.</summary>
    EndKeep = 14,

    /// <summary>Deletes some records of a slot that this shard does not own any more, or of an import that starts again.</summary>
    Release = 15,

    /// <summary>Lets a shard that lost its majority for good continue with the state of one member (see <see cref="RecoverCommand"/>).</summary>
    Recover = 16,

    /// <summary>Adds to the number that a key holds (POST with <c>add</c>).</summary>
    Add = 17,

    /// <summary>Changes only the time at which a key expires (POST with <c>touch</c>).</summary>
    Touch = 18,

    /// <summary>Compares keys of one slot and changes all or none of them (POST /txn).</summary>
    Txn = 19,

    /// <summary>Removes the next keys that have a prefix (DELETE /keys).</summary>
    DeleteRange = 20,

    /// <summary>Allows commands that members of earlier versions cannot apply (see <see cref="FeatureLevels"/>).</summary>
    Level = 21,

    /// <summary>Takes over slots of a shard that is lost for good (see <see cref="AdoptCommand"/>).</summary>
    Adopt = 22,

    /// <summary>Carries out the changes that a leader found in a rehearsal (see <see cref="Effects.EffectsEntry"/>).</summary>
    Effects = 23,

    /// <summary>Has effects of a large command. It counts only together with the following entries, up to one of the kind above.</summary>
    EffectsPart = 24,

    /// <summary>Changes the settings that the shard keeps (see <see cref="Store.Settings.ShardSettings"/>).</summary>
    Settings = 25,

    /// <summary>Notes slots that clients use together (see <see cref="Store.Links.SlotLink"/>).</summary>
    Links = 26,

    /// <summary>Has several commands of moves (see <see cref="BundleCommand"/>).</summary>
    Bundle = 27,

    /// <summary>Says which date the store time has (see <see cref="Store.Time.StoreCalendar"/>).</summary>
    Calendar = 28,

    /// <summary>Sets the whole text of a JSON document, unless the key has another type. It keeps the expiry, and has no options.</summary>
    SetDocument = 29,

    /// <summary>States for how long the store time has stood still (see <see cref="Store.Time.ShardDowntime"/>).</summary>
    Downtime = 30,

    /// <summary>Has several small commands on one key each (see <see cref="Commands.JoinedWrites"/>).</summary>
    JoinedWrites = 31,
}

/// <summary>Groups of command kinds.</summary>
internal static class CommandKinds
{
    /// <summary>Returns true if the command is about slots, and not about keys or the time.</summary>
    public static bool IsOfSlots(this CommandKind kind) => kind is (>= CommandKind.Found and <= CommandKind.Recover) or CommandKind.Adopt;

    /// <summary>Returns true if a command of this kind can have no options. An addition needs them for the number to add, and a touch for the time to live.</summary>
    public static bool IsPlain(this CommandKind kind) =>
        kind is (>= CommandKind.Set and <= CommandKind.Recover) or (>= CommandKind.Txn and <= CommandKind.JoinedWrites);

    /// <summary>Returns true if the command changes one key. Only such a command can have options.</summary>
    public static bool IsOfKey(this CommandKind kind) =>
        kind is CommandKind.Set or CommandKind.Put or CommandKind.Delete or CommandKind.Add or CommandKind.Touch or CommandKind.SetDocument;

    /// <summary>Returns true if the body of the command names its keys.</summary>
    public static bool IsOfKeys(this CommandKind kind) => kind is CommandKind.Txn or CommandKind.DeleteRange;

    /// <summary>Returns true if a value follows the key.</summary>
    public static bool HasValue(this CommandKind kind) => kind is CommandKind.Set or CommandKind.Put or CommandKind.SetDocument;
}
