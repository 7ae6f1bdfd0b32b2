namespace Gache.Commands;

/// <summary>Facts in the row of a command. Code asks for these, and compares no names.</summary>
[Flags]
public enum CommandTraits
{
    /// <summary>Redis calls the command fast.</summary>
    Fast = 1 << 0,

    /// <summary>The write may remove a key or a part of its value, and adds nothing.</summary>
    Removes = 1 << 1,

    /// <summary>The write changes only the expiry.</summary>
    SetsExpiry = 1 << 2,

    /// <summary>The command is for operators.</summary>
    Admin = 1 << 3,

    /// <summary>The command may take long or tell much.</summary>
    Dangerous = 1 << 4,

    /// <summary>The command uses a string as bits.</summary>
    Bitmap = 1 << 5,

    /// <summary>The command uses a string as a HyperLogLog.</summary>
    Cardinality = 1 << 6,

    /// <summary>The write counts as a hit or a miss, as reads do.</summary>
    Lookup = 1 << 7,

    /// <summary>The command only returns the string or the document of one key, so a plain read can answer it.</summary>
    PlainRead = 1 << 8,

    /// <summary>The command adds its keys to the watched ones.</summary>
    Watches = 1 << 9,

    /// <summary>The command executes the queued commands.</summary>
    RunsTransaction = 1 << 10,

    /// <summary>The command ends the transaction, also if it is refused.</summary>
    EndsTransaction = 1 << 11,

    /// <summary>The first argument is the database of the next commands.</summary>
    SelectsDatabase = 1 << 12,

    /// <summary>A subscriber may send the command in version 2 of the protocol.</summary>
    ForSubscribers = 1 << 13,

    /// <summary>Health checks take its reply to mean that the node can serve keys.</summary>
    HealthCheck = 1 << 14,

    /// <summary>The connection ends after the reply.</summary>
    EndsConnection = 1 << 15,

    /// <summary>The command uses the scores of a sorted set as positions.</summary>
    Geographic = 1 << 16,
}
