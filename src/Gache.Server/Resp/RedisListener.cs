using System.Buffers;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Redis;
using Gache.Server.Hosting.Clients;
using Microsoft.AspNetCore.Connections;

namespace Gache.Server.Resp;

/// <summary>Takes the connections of one port, and gives each a session of the port's host.</summary>
internal sealed class RedisListener(RedisHost host, SlowClients clients) : IDisposable
{
    /// <summary>Creates the listener of the API port, with its host.</summary>
    public RedisListener(ApiSettings settings, ServerParts node)
        : this(
            new RedisHost(settings, node, node.Runtime.Random)
            {
                MaxClients = () => node.Connections.Limit, DisconnectSlowClients = budget => node.Clients.MakeRoom(budget),
                TakeDumpPlace = tryTake => node.Clients.TakePlaceAsync(Scarce.Dumps, tryTake),
                TakeMemory = node.Clients.TakeAsync,
            },
            node.Clients)
    {
    }

    /// <summary>Executes the commands.</summary>
    public RedisHost Host => host;

    /// <summary>The slow clients that hold a part of a budget.</summary>
    public SlowClients Clients => clients;

    /// <summary>Limits the memory of commands that are still arriving.</summary>
    public MemoryQueue Arriving { get; } = new(host.Settings.Memory.Part(MemoryBudgets.ArrivingCommands), host.Answers, clients);

    /// <summary>Hands out <see cref="RedisHost.Running"/>.</summary>
    public MemoryQueue Running { get; } = new(host.Running, host.Answers, clients);

    /// <summary>Has the arrays into which pipelines are read ahead. It keeps about 4 MiB for each 64 MiB of the budget.</summary>
    public ArrayPool<byte> ReadAheadArrays { get; } = ArrayPool<byte>.Create(
        2 * ManyLimits.BytesAtOnce, maxArraysPerBucket: (int)Math.Clamp(host.Settings.RedisBudgetBytes >> 26, 1, 4));

    /// <summary>Limits the memory of commands that wait until their client reads earlier replies.</summary>
    public ByteBudget Unread { get; } = host.Settings.Memory.Part(MemoryBudgets.UnreadCommands);

    /// <summary>Refuses a connection, because the node has too many.</summary>
    public async Task RefuseAsync(ConnectionContext connection)
    {
        host.Counters.CountRefusedConnection();
        await connection.Transport.Output.WriteAsync("-ERR max number of clients reached\r\n"u8.ToArray()).ConfigureAwait(false);
    }

    /// <summary>Serves a connection until it ends.</summary>
    public Task ServeAsync(ConnectionContext connection) => ServeAsync(connection, prepare: null);

    /// <summary>Serves a connection whose session the caller prepares before the first command.</summary>
    public async Task ServeAsync(ConnectionContext connection, Action<RedisSession>? prepare)
    {
        var client = new RedisConnection(connection, this);
        prepare?.Invoke(client.Session);
        host.Sessions[client.Session.Id] = client.Session;
        try
        {
            using (client) await client.RunAsync().ConfigureAwait(false);
            await client.FinishSendingAsync().ConfigureAwait(false);
        }
        finally
        {
            host.Sessions.TryRemove(client.Session.Id, out _);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => host.Dispose();
}
