using Gache.Transfer.Files;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Follow;

/// <summary>Something that a primary has sent.</summary>
internal abstract record SourceEvent
{
    /// <summary>A snapshot begins. All earlier keys of the primary are void.</summary>
    public sealed record SnapshotBegins : SourceEvent;

    /// <summary>A part of a key in a snapshot, and the commands that write it.</summary>
    public sealed record SnapshotPart(KeyPart Part, List<SourceCommand> Commands) : SourceEvent;

    /// <summary>A key in a snapshot that gache cannot store. Some of its parts may have come before.</summary>
    public sealed record SnapshotLoss(SourceCommand Loss) : SourceEvent;

    /// <summary>The source's search indexes may have changed. The texts include the name of each new alias.</summary>
    public sealed record IndexesChanged(IReadOnlyList<byte[]> Texts) : SourceEvent;

    /// <summary>Commands that take effect together, and the position after them. The first one of a history ends its snapshot.</summary>
    public sealed record Change(List<SourceCommand> Commands, SourcePosition Position) : SourceEvent;
}

/// <summary>Turns the bytes of a primary into events.</summary>
/// <param name="selection">The keys of the snapshot that are wanted.</param>
/// <param name="limits">Finds the keys that gache cannot store.</param>
/// <param name="deliver">Gets the events in their order, some at a time. It may block.</param>
internal sealed class ChangeReader(KeySelection selection, TargetLimits limits, Action<List<SourceEvent>> deliver)
{
    private const int BytesOfEvent = 64;

    private List<SourceEvent> events = [];
    private long bytes;

    /// <summary>Reads a history until that is disposed.</summary>
    /// <exception cref="TransferException">It is damaged.</exception>
    public void Read(SourceHistory history)
    {
        try
        {
            Add(new SourceEvent.Change(history.Snapshot is null ? [] : ReadSnapshot(history.Snapshot), history.Start), 0);
            ReadChanges(history);
        }
        catch (OperationCanceledException)
        {
            // A new snapshot follows, or the import has ended.
        }
        catch (IOException failure)
        {
            throw new TransferException($"the changes of the source cannot be read: {failure.Message}. {TargetShard.StartAnew}");
        }
    }

    private void Lose(SourceKey key, string reason) =>
        Add(new SourceEvent.SnapshotLoss(SourceCommand.Removal(key.Database, key.Name, reason)), key.Name.Length);

    /// <summary>Delivers the keys, and returns the commands that load the functions.</summary>
    private List<SourceCommand> ReadSnapshot(Spool snapshot)
    {
        Add(new SourceEvent.SnapshotBegins(), KeyPart.MaxBytes);
        var file = new RdbKeys(snapshot, "the snapshot of the source");
        IEnumerable<SourceKey> keys = file.ReadAll().Where(selection.Has).Select(limits.Check);
        foreach (KeyPart part in keys.SelectMany(key => KeyPart.Split(key, Lose)))
            Add(new SourceEvent.SnapshotPart(part, [.. SourceCommand.Writing(part)]), part.Bytes);

        Add(new SourceEvent.IndexesChanged(file.Indexes?.Texts ?? []), 0);
        return [.. file.Libraries.Select(static code => new SourceCommand(0, "FUNCTION"u8.ToArray(), "LOAD"u8.ToArray(), code))];
    }

    private void ReadChanges(SourceHistory history)
    {
        history.Changes.BeforeWait = Deliver;
        using var input = new RespLink(history.Changes);
        var reader = new TransactionReader(input, history.Start.Database);
        while (true)
        {
            List<SourceCommand> commands = reader.Read();
            foreach (SourceCommand one in commands)
                if (one.ChangesOnlyIndexes || one.IsFlush) Add(new SourceEvent.IndexesChanged([.. one.Arguments.Take(1..2)]), 0);

            SourcePosition start = history.Start;
            var position = new SourcePosition(start.Id, start.Offset + input.ReadBytes, reader.Database);
            Add(new SourceEvent.Change(commands, position), reader.Bytes);
        }
    }

    private void Add(SourceEvent next, long size)
    {
        events.Add(next);
        bytes += BytesOfEvent + size;
        if (bytes >= KeyPart.MaxBytes) Deliver();
    }

    private void Deliver()
    {
        if (events.Count > 0) deliver(events);
        (events, bytes) = ([], 0);
    }
}
