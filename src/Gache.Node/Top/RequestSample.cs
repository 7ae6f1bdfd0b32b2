using System.Text;
using Gache.Commands;
using Gache.Store;

namespace Gache.Node.Top;

/// <summary>Counts the requests of a node during a few seconds: by key, by command and by client.</summary>
/// <param name="began">The timestamp of its start.</param>
internal sealed class RequestSample(long began)
{
    /// <summary>Only so many keys of one command are counted, because its thread serves other clients, too.</summary>
    private const int MaxKeysOfCommand = 256;

    /// <summary>The timestamp of its start.</summary>
    public long Began => began;

    /// <summary>The uses of stored keys.</summary>
    public HeavyHitters Keys { get; } = new();

    /// <summary>The requests and their time by command.</summary>
    public HeavyHitters Commands { get; } = new();

    /// <summary>The failed requests by <see cref="ErrorLabel"/>.</summary>
    public HeavyHitters Errors { get; } = new();

    /// <summary>The requests and their run time by <see cref="ClientLabel"/>.</summary>
    public HeavyHitters Clients { get; } = new();

    /// <summary>Counts the keys of a command that a script calls in a database.</summary>
    public Action<int, RespArgs> OnScriptCall => field ??= (database, args) =>
    {
        if (CommandTable.Find(args.Span(0)) is { } row) CountKeys(database, row, args);
    };

    /// <summary>Counts a request that was answered.</summary>
    /// <param name="command">A short name that does not come from the client.</param>
    /// <param name="client">The client's label.</param>
    /// <param name="microseconds">The time until the answer.</param>
    /// <param name="runMicroseconds">The part of it in which the request ran; 0 if that is not measured.</param>
    public void CountRequest(string command, byte[] client, long microseconds, long runMicroseconds = 0)
    {
        Span<byte> name = stackalloc byte[command.Length];
        Encoding.ASCII.GetBytes(command, name);
        Commands.Add(name, new TopFigures(Requests: 1, Microseconds: microseconds, MaxMicroseconds: microseconds));
        Clients.Add(client, new TopFigures(Requests: 1, Microseconds: runMicroseconds));
    }

    /// <summary>Counts an error of a request that <see cref="CountRequest"/> counts, too.</summary>
    public void CountError(ErrorLabel error) => Errors.Add(error.Encode(), new TopFigures(Requests: 1));

    /// <summary>Counts a use of a key. Long keys count by their beginning, which bounds the memory.</summary>
    public void CountKey(int database, ReadOnlyMemory<byte> name, bool isWrite)
    {
        if (Databases.ApplicationOf(database) != 0) return; // other users read the report
        if (name.Length > Databases.MaxNameBytes(database) || ReservedKeys.IsReserved(name.Span)) return;
        ReadOnlySpan<byte> key = Databases.KeyOf(database, name).Span;
        Keys.Add(key[..Math.Min(key.Length, StoreLimits.MaxKeyBytes)], new TopFigures(Requests: 1, Writes: isWrite ? 1 : 0));
    }

    /// <summary>Counts the keys of a command. A script has none: the commands that it calls are counted where it runs.</summary>
    public void CountKeys(int database, CommandRow row, in RespArgs args)
    {
        if (row.Group is CommandGroup.Scripts or CommandGroup.Channels || !row.Takes(args.Count)) return;
        int left = MaxKeysOfCommand;
        foreach (int i in row.Keys.In(args))
        {
            CountKey(database, args[i], isWrite: (row.AccessToKey(args, i) & KeyAccess.Write) != 0);
            if (--left == 0) return;
        }
    }
}
