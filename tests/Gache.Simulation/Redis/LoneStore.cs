using Gache.Commands;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Time;

namespace Gache.Simulation.Redis;

/// <summary>A lone store that executes each command at once. Its time stands still, and no fault is planted in it.</summary>
internal sealed class LoneStore : IDisposable
{
    private static readonly Moment Now = new(1, Date: 1_900_000_000_000);

    private readonly KeyValueStore store = new();
    private readonly Rehearsal keys;

    /// <summary>Creates an empty store.</summary>
    public LoneStore()
    {
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        keys = new Rehearsal(store, maxEntryBytes: 1 << 20);
    }

    /// <summary>Executes a command, and returns its reply.</summary>
    public RedisReply Execute(Invocation command)
    {
#if DEBUG
        (PlantedFault planted, Planted.Active) = (Planted.Active, PlantedFault.None);
#endif
        var call = new CommandCall([command]) { Options = RedisProcess.Options };
        var bytes = ReplyBuffer.Unbudgeted(keys, RedisProcess.Options.MaxReplyBytes);
        keys.Begin(Now);
        keys.BeginCommand(call.Slot, outdated: null);
        call.Execute(new CommandContext(keys, bytes) { AllowsLongStrings = true });
        Invariant.Holds(keys.EndCommand(out _) == CommandEnd.Done, "the model refuses a command that a node has executed");
        foreach (byte[] entry in keys.End()) store.Apply(store.AppliedIndex + 1, entry);
#if DEBUG
        Planted.Active = planted;
#endif
        return RedisReply.Of(bytes.Written.Span);
    }

    /// <inheritdoc/>
    public void Dispose() => store.Dispose();
}
