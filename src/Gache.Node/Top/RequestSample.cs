using System.Text;
using Gache.Commands;
using Gache.Store;

namespace Gache.Node.Top;

/// <summary>Counts the requests of a node during a few seconds: by key, by command and by client.</summary>
/// <param name="began">The timestamp of its start.</param>
/// <param name="scope">The owner of the keys that it counts.</param>
internal sealed class RequestSample(long began, Scope scope)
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

    /// <summary>The requests and their run time by the <see cref="TopReport.NameOf">id</see> of their application.</summary>
    public HeavyHitters Applications { get; } = new();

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

    /// <summary>Counts the same request for its application, unless the sample is that application's own.</summary>
    public void CountApplication(Scope of, long runMicroseconds)
    {
        if (of == scope) return;
        ReadOnlySpan<byte> name = TopReport.NameOf(of.Application, stackalloc byte[sizeof(int)]);
        Applications.Add(name, new TopFigures(Requests: 1, Microseconds: runMicroseconds));
    }

    /// <summary>Counts an error of a request that <see cref="CountRequest"/> counts, too.</summary>
    /// <param name="error">The error. Its text may hold data, so only the sample of its own application keeps that.</param>
    /// <param name="of">The scope of the request.</param>
    public void CountError(ErrorLabel error, Scope of) =>
        Errors.Add((of == scope ? error : error with { Text = "" }).Encode(), new TopFigures(Requests: 1));

    /// <summary>Counts a use of a key. Long keys count by their beginning, which bounds the memory.</summary>
    public void CountKey(int database, ReadOnlyMemory<byte> name, bool isWrite)
    {
        if (Scope.OfDatabase(database) != scope) return; // other users read the report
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
