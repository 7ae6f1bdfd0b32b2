using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts.Functions;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Redis.Keyspace;
using Gache.Redis.Scripts;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Redis.Dumps;

/// <summary>Reads the functions and the keys of one scope from all shards into a file. Each key is of one moment.</summary>
internal sealed class DumpReader(RedisSession session, Scope scope, Permit permit, IShard own, DumpFile file)
{
    private const int KeysAtOnce = 256;
    private const int ShownKeyBytes = 200;
    private const int KeepaliveMilliseconds = 1_000;

    private static readonly byte[] ExpiryCommand = "PEXPIRETIME"u8.ToArray(), DumpCommand = "DUMP"u8.ToArray();

    private long lastKeepalive = session.Host.NowMilliseconds;

    /// <summary>Fills the file. Returns the error, or null if the file is complete.</summary>
    public async Task<RespError?> ReadAsync()
    {
        session.IsStandalone = true; // a job that asks one node must not take one shard for the whole
        RespError? error = await ReadLibrariesAsync().ConfigureAwait(false);
        for (int database = 0; database < Databases.Count && session.Sync == SyncRequest.WholeDump; database++)
        {
            session.Database = scope.DatabaseOf(database);
            error ??= await ReadDatabaseAsync().ConfigureAwait(false);
        }

        return error ?? file.Error;
    }

    private async Task<RespError?> ReadLibrariesAsync()
    {
        if (ScriptLookup.WithOwnCode.ErrorOfLevel(session, FunctionCommand.Row) is { } tooLow)
            return tooLow.IsTemporary ? tooLow : null; // an application has no libraries at that level

        Invocation reading = StoredLibraries.Reading(scope, withTexts: true);
        CommandOperation read = await ScriptLookup.RunAsync(session, reading).ConfigureAwait(false);
        await session.Host.Router.Yield(); // the thread that ran the step must not write files
        if (read.Error is not null) return read.Error;
        RespArgs stored = Replies.ToArgs(read.Result.Value);
        for (int i = 1; i < stored.Count; i++) file.Records.AddLibrary(stored.Span(i));
        return null;
    }

    private async Task<RespError?> ReadDatabaseAsync()
    {
        var listing = new KeyListing(session, "*"u8.ToArray());
        RespError? error = null;
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd && error is null;)
        {
            session.Deadline.Start();
            (at, error) = await listing.ReadAsync(at, KeysAtOnce).ConfigureAwait(false);
            List<CommandOperation> open = [.. listing.Found.Select(OperationOf)];
            listing.Found.Clear();
            while (open.Count > 0 && error is null)
                error = await ReadSomeAsync(open).ConfigureAwait(false) ?? file.Error ?? await KeepAliveAsync().ConfigureAwait(false);
        }

        return error;
    }

    private CommandOperation OperationOf(ReadOnlyMemory<byte> key)
    {
        var call = new CommandCall([Of(ExpiryCommand), Of(DumpCommand)]) { IsTransaction = true, Options = session.Options };
        return new CommandOperation { Deadline = session.Deadline }.Begin(permit, call);

        Invocation Of(byte[] name) => new(CommandTable.Find(name)!, RespArgs.Of([name, key])) { Database = session.Database };
    }

    /// <summary>Runs operations until their replies fill a batch (P10), and moves those keys from the list to the file.</summary>
    private async Task<RespError?> ReadSomeAsync(List<CommandOperation> open)
    {
        long HeldBytes() => open.Sum(static one => (long)one.CopiedBytes);
        bool MayGoOn() => session.Deadline.MayStart() && HeldBytes() < ManyLimits.BytesAtOnce;

        session.Deadline.Start();
        using (CancellationTokenSource calls = session.Deadline.LimitCalls())
            await session.Host.Runner.RunAsync(own, open, new(MayGoOn) { Until = calls.Token }).ConfigureAwait(false);

        session.ReplyMemory.Become(HeldBytes());
        await session.Host.Router.Yield();
        if (!open.Exists(static one => one.IsDone)) open[0].FailAsLate();
        foreach (CommandOperation done in open.Where(static one => one.IsDone))
        {
            ReadOnlySpan<byte> key = done.Call!.Commands[0].Args.Span(1);
            if ((done.Error ?? Add(key, done.Result.Value.Span)) is not { } error) continue;
            string shown = Encoding.UTF8.GetString(key[..Math.Min(key.Length, ShownKeyBytes)]);
            return error.IsTemporary ? error : error.FollowedBy($"; the dump stopped at the key '{shown}': use gache export instead");
        }

        open.RemoveAll(static one => one.IsDone);
        session.ReplyMemory.Become(0);
        return null;
    }

    /// <summary>Adds a key unless it has gone since it was listed. Returns the error among its replies, or null.</summary>
    private RespError? Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> replies)
    {
        Replies.TakeHead(ref replies);
        long date = Replies.TakeHead(ref replies);
        if (Replies.ErrorOf(replies) is { } error) return error;
        if (Replies.IsNull(replies)) return null;
        int length = (int)Replies.TakeHead(ref replies);
        file.Records.AddKey(Databases.NumberOf(session.Database), key, date < 0 ? null : date, replies[..length]);
        return null;
    }

    /// <summary>Sends an empty line now and then, as Redis does. So no proxy ends the connection, and a lost client is noticed.</summary>
    private async Task<RespError?> KeepAliveAsync()
    {
        if (session.Host.NowMilliseconds - lastKeepalive < KeepaliveMilliseconds) return null;
        lastKeepalive = session.Host.NowMilliseconds;
        session.Reply.Raw("\n"u8);
        await session.Connection.FlushAsync().ConfigureAwait(false);
        return file.IsAbandoned ? "ERR the dump was aborted, because the connection is being closed: ask another node" : null;
    }
}
