using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Channels;

/// <summary>The number of subscribers of each topic, at all nodes together. It is no replicated state. Any thread may use it.</summary>
public sealed class SubscriberCounts
{
    private const int WorkOfTopic = 128;

    private readonly Lock gate = new();
    private readonly Dictionary<byte[], long> channels = new(ByteKeys.Instance);
    private readonly PatternIndex<long> patterns = new();
    private readonly List<KeyValuePair<byte[], long>> candidates = [];

    /// <summary>Counts that stay empty, for commands that run where no channel exists.</summary>
    internal static SubscriberCounts None { get; } = new();

    /// <summary>Returns the number of different patterns of a scope.</summary>
    internal int PatternsOf(Scope scope)
    {
        lock (gate) return patterns.CountOf(scope);
    }

    /// <summary>Adds subscribers to a topic, or removes some.</summary>
    /// <param name="topic">The topic. Do not change it after this call.</param>
    /// <param name="change">The number of subscribers; negative for those who have left.</param>
    public void Add(byte[] topic, long change)
    {
        lock (gate)
        {
            if (Topics.KindOf(topic) != TopicKind.Pattern)
            {
                if ((CollectionsMarshal.GetValueRefOrAddDefault(channels, topic, out _) += change) == 0) channels.RemoveAndShrink(topic);
                return;
            }

            long count = patterns.Find(topic) + change;
            if (count == 0) patterns.Remove(topic);
            else patterns.Set(topic, count);
        }
    }

    /// <summary>Returns the number of subscribers of a channel, without those of patterns.</summary>
    public long Of(byte[] topic)
    {
        lock (gate) return channels.GetValueOrDefault(topic);
    }

    /// <summary>Returns the number of subscriptions that get a message. The running command pays for the patterns it tries.</summary>
    internal long ReceiversOf(byte[] topic, Keyspace keys)
    {
        lock (gate)
        {
            long count = channels.GetValueOrDefault(topic);
            if (Topics.KindOf(topic) == TopicKind.Shard) return count;
            candidates.Clear();
            patterns.FindCandidates(topic, candidates);
            foreach ((byte[] pattern, long subscribers) in candidates)
                if (Glob.IsMatch(Topics.NameOf(pattern), Topics.NameOf(topic), keys)) count += subscribers;

            return count;
        }
    }

    /// <summary>Returns the topics of a scope's channels of a kind that have subscribers. The running command pays.</summary>
    internal byte[][] List(TopicKind kind, Scope scope, Keyspace keys)
    {
        lock (gate)
        {
            keys.Spend((long)channels.Count * WorkOfTopic);
            if (keys.IsRefused) return [];
            return [.. channels.Keys.Where(topic => Topics.KindOf(topic) == kind && Topics.ScopeOf(topic) == scope)];
        }
    }
}
