using Gache.Primitives;
using Gache.Store;

namespace Gache.Commands.Channels;

/// <summary>Maps patterns to values, and finds the patterns that a channel must be compared with. The caller must lock it.</summary>
/// <remarks>
/// It is a radix tree of the patterns' literal prefixes. A channel can match only the patterns on one path from the root. So the cost
/// of a message is the weight of that path, however many other patterns exist. Each scope has a tree of its own (P13).
/// </remarks>
/// <typeparam name="T">The value of a pattern.</typeparam>
public sealed class PatternIndex<T>
{
    private const int WeightOfPattern = 32;
    private const int WeightOfBacktracking = 64; // for each byte of a pattern that goes on after a star

    private readonly Dictionary<Scope, Node> roots = []; // only those with patterns

    /// <summary>The number of patterns.</summary>
    public int Count { get; private set; }

    /// <summary>The values of all patterns.</summary>
    public IEnumerable<T> Values
    {
        get
        {
            for (Stack<Node> open = new(roots.Values); open.TryPop(out Node? node);)
            {
                foreach (Node child in node.Children) open.Push(child);
                if (node.Patterns is null) continue;
                foreach (T value in node.Patterns.Values) yield return value;
            }
        }
    }

    /// <summary>Returns the number of a scope's patterns.</summary>
    public int CountOf(Scope scope) => roots.GetValueOrDefault(scope)?.Count ?? 0;

    /// <summary>Returns the highest cost of a scope's patterns for one channel. Long or backtracking ones weigh more.</summary>
    public long HeaviestPathOf(Scope scope) => roots.GetValueOrDefault(scope)?.HeaviestPath ?? 0;

    /// <summary>Returns the value of a pattern's topic; the default if it is missing.</summary>
    public T? Find(byte[] topic) => Descend(topic, out _)?.Patterns is { } patterns ? patterns.GetValueOrDefault(topic) : default;

    /// <summary>Adds a pattern's topic, or replaces its value. Do not change the array after this call.</summary>
    public void Set(byte[] topic, T value)
    {
        if (!roots.ContainsKey(Topics.ScopeOf(topic))) roots.Add(Topics.ScopeOf(topic), new Node([], parent: null));
        Node node = Descend(topic, out ReadOnlySpan<byte> rest)!;
        if (node.ChildAt(rest) is { } diverging)
        {
            node = diverging.SplitAfter(rest.CommonPrefixLength(diverging.Label));
            rest = rest[node.Label.Length..];
        }

        if (!rest.IsEmpty) node = node.AddChild(rest.ToArray());
        node.Patterns ??= new(ByteKeys.Instance);
        if (node.Patterns.TryAdd(topic, value)) Weigh(node, topic, change: 1);
        else node.Patterns[topic] = value;
    }

    /// <summary>Removes a pattern's topic, if it is there.</summary>
    public void Remove(byte[] topic)
    {
        Node? node = Descend(topic, out _);
        if (node?.Patterns?.RemoveAndShrink(topic) is not true) return;
        Weigh(node, topic, change: -1);
        if (node.Patterns.Count == 0) node.Patterns = null;
        for (; node is { Patterns: null, Children.Length: < 2, Parent: { } parent }; node = parent) node.Dissolve();
        if (CountOf(Topics.ScopeOf(topic)) == 0) roots.Remove(Topics.ScopeOf(topic));
    }

    /// <summary>Adds the patterns whose literal prefix the name of a channel's topic has to a list. No other pattern can match.</summary>
    public void FindCandidates(ReadOnlySpan<byte> topic, ICollection<KeyValuePair<byte[], T>> found)
    {
        ReadOnlySpan<byte> channel = Topics.NameOf(topic);
        Node? root = roots.GetValueOrDefault(Topics.ScopeOf(topic));
        for (Node? node = root; node is not null && channel.StartsWith(node.Label); node = node.ChildAt(channel))
        {
            channel = channel[node.Label.Length..];
            if (node.Patterns is null) continue;
            foreach (KeyValuePair<byte[], T> pattern in node.Patterns) found.Add(pattern);
        }
    }

    /// <summary>Returns the deepest node on the path of a pattern's literal prefix, and the part of that prefix below it.</summary>
    private Node? Descend(byte[] topic, out ReadOnlySpan<byte> rest)
    {
        Node? node = roots.GetValueOrDefault(Topics.ScopeOf(topic));
        rest = Glob.BeginningOf(Topics.NameOf(topic));
        while (node?.ChildAt(rest) is { } child && rest.StartsWith(child.Label))
        {
            node = child;
            rest = rest[child.Label.Length..];
        }

        return node;
    }

    private void Weigh(Node changed, byte[] topic, int change)
    {
        bool backtracks = topic.AsSpan().TrimEnd((byte)'*').Contains((byte)'*');
        Count += change;
        roots[Topics.ScopeOf(topic)].Count += change;
        changed.Weight += change * (WeightOfPattern + (topic.Length * (backtracks ? WeightOfBacktracking : 1)));
        for (Node? node = changed; node is not null; node = node.Parent)
        {
            long below = 0;
            foreach (Node child in node.Children) below = Math.Max(below, child.HeaviestPath);
            if (node.HeaviestPath == node.Weight + below) return;
            node.HeaviestPath = node.Weight + below;
        }
    }

    /// <summary>One literal prefix. Each node but the root has patterns or two children, so a pattern needs at most two nodes.</summary>
    private sealed class Node(byte[] label, Node? parent)
    {
        private byte[] initials = []; // the first byte of each child's label, so that a search reads no other child

        /// <summary>The bytes that follow the parent's prefix.</summary>
        public byte[] Label { get; private set; } = label;

        public Node? Parent { get; private set; } = parent;

        public Node[] Children { get; private set; } = [];

        /// <summary>The patterns with exactly this prefix; null for none.</summary>
        public Dictionary<byte[], T>? Patterns { get; set; }

        /// <summary>The number of patterns in the whole tree. Only a root has it.</summary>
        public int Count { get; set; }

        /// <summary>The weight of these patterns.</summary>
        public long Weight { get; set; }

        /// <summary>The highest sum of weights from this node down to a leaf.</summary>
        public long HeaviestPath { get; set; }

        private int Position => Parent!.initials.AsSpan().IndexOf(Label[0]);

        /// <summary>Returns the child whose label begins with the first byte of a text, or null.</summary>
        public Node? ChildAt(ReadOnlySpan<byte> text) =>
            !text.IsEmpty && initials.AsSpan().IndexOf(text[0]) is >= 0 and var at ? Children[at] : null;

        public Node AddChild(byte[] rest)
        {
            initials = [.. initials, rest[0]];
            Children = [.. Children, new Node(rest, this)];
            return Children[^1];
        }

        /// <summary>Moves the first bytes of the label into a new parent, and returns that.</summary>
        public Node SplitAfter(int bytes)
        {
            var upper = new Node(Label[..bytes], Parent) { initials = [Label[bytes]], Children = [this], HeaviestPath = HeaviestPath };
            Parent!.Children[Position] = upper;
            (Label, Parent) = (Label[bytes..], upper);
            return upper;
        }

        /// <summary>Takes this node out of the tree. If it has a child, that one takes its place.</summary>
        public void Dissolve()
        {
            (Node upper, int at) = (Parent!, Position);
            if (Children is [var only])
            {
                only.Label = [.. Label, .. only.Label];
                (only.Parent, upper.Children[at]) = (upper, only);
                return;
            }

            upper.initials = [.. upper.initials.AsSpan(0, at), .. upper.initials.AsSpan(at + 1)];
            upper.Children = [.. upper.Children.AsSpan(0, at), .. upper.Children.AsSpan(at + 1)];
        }
    }
}
