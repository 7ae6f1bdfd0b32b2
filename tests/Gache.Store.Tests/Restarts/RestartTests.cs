using System.Globalization;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Links;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.Tests.Items;
using Gache.Store.Time;
using Gache.Tests;
using Xunit;

namespace Gache.Store.Tests.Restarts;

/// <summary>
/// P5: a replica that restarts from a snapshot at any index behaves exactly like one that never stopped, for all commands and options.
/// </summary>
/// <remarks><c>GACHE_SEEDS</c> sets the number of seeds, and <c>GACHE_FIRST_SEED</c> the first one.</remarks>
public sealed class RestartTests
{
    private const int DefaultSeeds = 15;
    private const int EntriesOfASeed = 600;
    private const int FirstOwnSlot = 10; // the founding shard grants the lower slots

    [Fact]
    public void A_restarted_replica_behaves_like_one_that_never_stopped()
    {
        int first = Number("GACHE_FIRST_SEED") ?? 1;
        int count = Number("GACHE_SEEDS") ?? (Thorough.IsOn ? DefaultSeeds : 5);
        int restarts = 0;
        int moved = 0;
        HashSet<string> applied = [];
        for (int seed = first; seed < first + count; seed++)
        {
            try
            {
                (int Restarts, int Moved) played = Play(new Random(seed), applied);
                (restarts, moved) = (restarts + played.Restarts, moved + played.Moved);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"Seed {seed} fails. Play it alone with GACHE_FIRST_SEED={seed} GACHE_SEEDS=1.", e);
            }
        }

        Assert.True(restarts > 10 * count, $"only {restarts} restarts");
        Assert.True(moved > count, $"only {moved} slots moved");
        if (count < DefaultSeeds) return; // with so few seeds, some commands may be missing
        Assert.Empty(Enum.GetNames<CommandKind>().Concat(Enum.GetNames<WriteParts>()).Except(applied));
    }

    private static (int Restarts, int Moved) Play(Random dice, HashSet<string> applied)
    {
        using var one = new TwinReplicas { TimeMilliseconds = 1_000 };
        using var other = new TwinReplicas { TimeMilliseconds = 700_000 };
        TwinReplicas[] shards = [one, other];
        var commands = new RandomCommands(dice);
        var mover = new RandomMove(dice, shards);
        IEnumerator<int>? move = null;
        bool isCluster = dice.Next(4) > 0; // without a cluster, the logs contain no slot commands
        if (isCluster)
        {
            one.Apply(new SlotsCommand(CommandKind.Found, default, true, SlotSet.Of(FirstOwnSlot, Slot.Count - 1)).Encode());
            other.Apply(new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode());
        }

        for (int i = 0; i < EntriesOfASeed; i++)
        {
            TwinReplicas shard = shards[dice.Next(2)];
            if (dice.Next(shard.HasBacklog ? 2 : 100) == 0) shard.BeginSnapshot();
            for (int chunks = dice.Next(4); chunks > 0; chunks--) shard.WriteSnapshot();
            if (isCluster && dice.Next(3) == 0)
            {
                move ??= (dice.Next(6) == 0 ? mover.StepsOfLoss(commands.NextSlot()) : mover.StepsOf(commands.NextSlot())).GetEnumerator();
                if (!move.MoveNext()) move = null;
            }

            if (dice.Next(40) == 0) LetManyExpire(shard, commands, dice);
            if (dice.Next(4) == 0) shard.TimeMilliseconds += (ulong)dice.Next(dice.Next(60) == 0 ? 900_000 : 100);
            shard.Apply(dice.Next(100) == 0 ? OfOperators(dice) : commands.Next(shard.Running, shard.TimeMilliseconds));
            if (i > EntriesOfASeed / 2 && dice.Next(20) == 0) ApplyGroup(shard, commands);
            if (i > EntriesOfASeed / 2 && i % 50 == 0) ApplySettings(shard, i);
            if (i > EntriesOfASeed / 2 && dice.Next(30) == 0) ApplyLinks(shard, commands, dice);
            if (i > EntriesOfASeed / 2 && i % 70 == 0) shard.Apply(StoreCalendar.EncodeCommand(0, 1_800_000_000_000 + (ulong)i));
            if (i > EntriesOfASeed / 3 && i % 20 == 0) ApplyDowntime(shards, shard, (ulong)dice.Next(300));
            if (i > EntriesOfASeed / 2 && i % 10 == 0) shard.Apply(commands.NextJoined(shard.Running));
            if (i > EntriesOfASeed * 3 / 4 && i % 5 == 0) ApplyDocument(shard, commands);
            if (i > EntriesOfASeed * 3 / 4) shard.Apply(commands.NextRevision(shard.Running, shard.TimeMilliseconds));
            if (commands.NextSlot() is var slot && shard.Running.IsServed(slot)) shard.Running.AssertWhole(slot);
        }

        foreach (TwinReplicas shard in shards) applied.UnionWith(shard.Applied);
        return (one.Restarts + other.Restarts, mover.Moved);
    }

    private static void ApplyGroup(TwinReplicas shard, RandomCommands commands)
    {
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Oldest));
        foreach (byte[] entry in commands.NextEffects(shard.Running, shard.TimeMilliseconds, isLarge: true)) shard.Apply(entry);
    }

    private static void ApplyDowntime(TwinReplicas[] shards, TwinReplicas shard, ulong milliseconds)
    {
        foreach (TwinReplicas each in shards) each.Apply(FeatureLevels.Encode(FeatureGates.RunningTtls));
        shard.Apply(new ShardDowntime(shard.Running.Downtime.Milliseconds + milliseconds, Term: 1, CountedTtls.OfRedis).EncodeCommand());
    }

    private static void ApplyDocument(TwinReplicas shard, RandomCommands commands)
    {
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Oldest));
        shard.Apply(commands.NextDocument());
    }

    /// <summary>Turns notifications on by the option, and off and on by a setting.</summary>
    private static void ApplySettings(TwinReplicas shard, int step)
    {
        ClusterSettings set = ClusterSettings.None.With(SettingId.Events, step % 150 == 0 ? 0 : null, date: (ulong)step);
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Oldest));
        shard.Apply(new ShardSettings(set, KeyEvents.Misses - 1).EncodeCommand());
    }

    private static void ApplyLinks(TwinReplicas shard, RandomCommands commands, Random dice)
    {
        LinkKind kind = dice.GetItems(Enum.GetValues<LinkKind>(), 1)[0];
        LinkExample? example = dice.Next(2) == 0 ? new LinkExample("EVAL", $"job{dice.Next(3)}:", "queue:") : null;
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Oldest));
        shard.Apply(SlotLink.EncodeCommand([new SlotLink(kind, commands.NextSlot(), dice.Next(Slot.Count), example)]));
    }

    /// <summary>Lets more keys expire at once than one entry deletes.</summary>
    private static void LetManyExpire(TwinReplicas shard, RandomCommands commands, Random dice)
    {
        for (int i = dice.Next(40, 120); i > 0; i--) shard.Apply(commands.NextShortLived());
        shard.TimeMilliseconds += 400;
    }

    private static byte[] OfOperators(Random dice) => dice.Next(5) switch
    {
        0 => RecoverCommand.Encode(new RecoveryRaise(1_000, RecoveryRaise.LeastEpochs, 0)),
        1 => FeatureLevels.Encode(FeatureLevels.Latest),
        _ => new SlotsCommand(CommandKind.Grant, new ShardId((ulong)dice.Next(1, 5)), false, SlotSet.Of(dice.Next(5), dice.Next(5, 12))).Encode(),
    };

    private static int? Number(string name) => int.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out int value) ? value : null;
}
