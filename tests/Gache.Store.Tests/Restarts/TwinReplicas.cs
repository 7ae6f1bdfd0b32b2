using Gache.Primitives;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Snapshots;
using Xunit;

namespace Gache.Store.Tests.Restarts;

/// <summary>
/// Two replicas of a shard. One runs on, and the other restarts from snapshots of the first. After every entry, their answers and states
/// must be equal (P5).
/// </summary>
internal sealed class TwinReplicas : IDisposable
{
    private readonly KeyValueStore running = new();
    private readonly KeyValueStore restarted = new();
    private readonly List<byte[]> chunks = [];
    private readonly List<byte[]> sinceSnapshot = [];
    private readonly ToldChanges toldByRunning = new();
    private readonly ToldChanges toldByRestarted = new();
    private SnapshotCapture? capture;

    public TwinReplicas()
    {
        running.Observe(toldByRunning);
        restarted.Observe(toldByRestarted);
    }

    /// <summary>The replica that never stopped. Change it only through <see cref="Apply"/>.</summary>
    public KeyValueStore Running => running;

    /// <summary>The shard's store time, which each command carries.</summary>
    public ulong TimeMilliseconds { get; set; }

    /// <summary>Whether expired keys or answers still wait for their deletion.</summary>
    public bool HasBacklog => running.NextDueMilliseconds <= TimeMilliseconds;

    public int Restarts { get; private set; }

    /// <summary>The kinds of applied commands, and the options that they had, as text.</summary>
    public HashSet<string> Applied { get; } = [];

    /// <summary>Applies a command to both replicas.</summary>
    public ApplyResult Apply(byte[] command)
    {
        Command.StampTime(command, TimeMilliseconds);
        Note(command);
        if (capture is not null) sinceSnapshot.Add([.. command]);
        toldByRunning.Changes.Clear();
        toldByRestarted.Changes.Clear();
        ApplyResult answer = running.Apply(running.AppliedIndex + 1, command);
        ApplyResult other = restarted.Apply(restarted.AppliedIndex + 1, command);
        bool isSameAnswer = answer with { Body = null } == other with { Body = null } && answer.Body.AsSpan().SequenceEqual(other.Body);
        if (!isSameAnswer) Assert.Fail($"{(CommandKind)command[0]} is answered with {answer} and, after a restart, with {other}");
        if (!toldByRunning.Changes.SequenceEqual(toldByRestarted.Changes)) Assert.Equal(toldByRunning.Changes, toldByRestarted.Changes);
        AssertAlike();
        return answer;
    }

    /// <summary>Restarts the second replica from a snapshot of the present state.</summary>
    public void Restart()
    {
        BeginSnapshot();
        while (capture is not null) WriteSnapshot();
    }

    /// <summary>Begins a snapshot. Does nothing while another one is being written.</summary>
    public void BeginSnapshot()
    {
        if (capture is not null) return;
        capture = running.BeginSnapshot();
        chunks.Clear();
        sinceSnapshot.Clear();
    }

    /// <summary>
    /// Writes the next chunk of the snapshot, if there is one. After the last chunk, the second replica restarts from it and replays the
    /// entries since.
    /// </summary>
    public void WriteSnapshot()
    {
        if (capture is null) return;
        byte[] buffer = new byte[SnapshotCapture.MinChunkBytes];
        int length = capture.Fill(buffer);
        if (length > 0) chunks.Add(buffer[..length]);
        if (!capture.IsComplete) return;

        var head = new ByteWriter();
        capture.Head.WriteTo(head);
        var reader = new ByteReader(head.Written);
        restarted.Restore(SnapshotHead.ReadFrom(ref reader), chunks);
        foreach (byte[] command in sinceSnapshot) restarted.Apply(restarted.AppliedIndex + 1, command);
        capture = null;
        Restarts++;
        AssertAlike();
    }

    public void Dispose()
    {
        running.Dispose();
        restarted.Dispose();
    }

    private void Note(byte[] command)
    {
        Applied.Add($"{(CommandKind)command[0]}");
        if (!Command.TryParse(command, out CommandView view) || view.Options.IsEmpty) return;
        var parts = (WriteParts)BitConverter.ToUInt16(view.Options);
        Applied.UnionWith(Enum.GetValues<WriteParts>().Where(part => parts.HasFlag(part)).Select(part => $"{part}"));
    }

    private void AssertAlike()
    {
        if (StateOf(running) != StateOf(restarted)) Assert.Fail($"the state is {StateOf(running)} and, after a restart, {StateOf(restarted)}");
        if (!running.DatabaseSizes().SequenceEqual(restarted.DatabaseSizes())) Assert.Fail("a restart changes the sizes of the databases");
    }

    private static (ulong Index, ulong Revision, ulong Time, (ulong, ulong) NextDue, long Keys, long Answers, UInt128 Checksum) StateOf(
        KeyValueStore store) =>
        (store.AppliedIndex, store.Revision, store.StoreTimeMilliseconds, (store.NextDueMilliseconds, store.NextDate), store.KeyCount,
            store.IdempotencyCount, store.Checksum);

    /// <summary>Records the changes of one entry that watches would get.</summary>
    private sealed class ToldChanges : IChangeObserver
    {
        public List<(KeyChangeKind Kind, ulong Revision, string Key)> Changes { get; } = [];

        public void KeyChanged(in KeyChange change) => Changes.Add((change.Kind, change.Revision, System.Text.Encoding.Latin1.GetString(change.Key)));
    }
}
