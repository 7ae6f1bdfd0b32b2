namespace Gache.Rdb;

/// <summary>The first byte of a record: the encoding of a value, or from 241 on something else.</summary>
internal enum RdbCode : byte
{
    String = 0,
    List = 1,
    Set = 2,
    SortedSetWithTextScores = 3,
    Hash = 4,
    SortedSet = 5,
    Module = 7,
    HashZipmap = 9,
    ListZiplist = 10,
    SetOfIntegers = 11,
    SortedSetZiplist = 12,
    HashZiplist = 13,
    ListOfZiplists = 14,
    Stream = 15,
    HashListpack = 16,
    SortedSetListpack = 17,
    ListOfListpacks = 18,
    StreamWithCounters = 19,
    SetListpack = 20,
    StreamWithActiveDates = 21,

    /// <summary>Valkey and the release candidates of Redis 7.4 have different layouts for this.</summary>
    HashWithWholeDates = 22,

    /// <summary>In Valkey, a path hash. Valkey has no later encoding.</summary>
    EarlyHashListpackWithDates = 23,
    HashWithDates = 24,
    HashListpackWithDates = 25,
    StreamWithProducers = 26,
    StreamWithReleases = 27,
    Array = 28,
    HashListpackWithTemplate = 29,
    HashListpackOfTemplate = 30,
    HashWithTemplate = 31,
    HashOfTemplate = 32,
    Bitmap = 33,
    SetListpackWithDates = 34,
    SetWithDates = 35,
    RateLimiter = 36,

    /// <summary>Redis must not evict the next key. The record has no further bytes.</summary>
    NoEviction = 241,

    /// <summary>In Redis, the names of fields that hashes share. In Valkey, a command that ran while a replica got the file.</summary>
    Template = 242,

    /// <summary>In Redis, data that modules have attached to the next key. In Valkey, slots that are being imported.</summary>
    Attachment = 243,
    SlotSizes = 244,
    Library = 245,
    ModuleState = 247,
    IdleTime = 248,
    Frequency = 249,
    Note = 250,
    TableSizes = 251,
    Expiry = 252,
    ExpiryInSeconds = 253,
    Database = 254,
    End = 255,
}

/// <summary>The versions of the format.</summary>
internal static class RdbVersions
{
    /// <summary>The first version whose files end with a checksum.</summary>
    public const int WithChecksum = 5;

    /// <summary>Every server since Redis 5 loads this version.</summary>
    public const int Common = 9;

    /// <summary>Redis 7.0 adds functions, and counters to streams.</summary>
    public const int WithFunctions = 10;

    /// <summary>Redis 7.4 adds the expiry of fields. Valkey refuses this version and the later ones of Redis.</summary>
    public const int WithFieldExpiry = 12;

    /// <summary>The version of Redis 8.12.</summary>
    public const int LatestOfRedis = 17;

    /// <summary>The versions of Valkey 9.0 and 9.2.</summary>
    public const int FirstOfValkey = 80, LatestOfValkey = 81;

    /// <summary>Returns true for a known version of Valkey.</summary>
    public static bool IsOfValkey(int version) => version is >= FirstOfValkey and <= LatestOfValkey;
}
