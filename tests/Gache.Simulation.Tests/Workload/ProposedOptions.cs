using System.Collections;
using System.Reflection;
using Gache.Raft.Log;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Transactions;

namespace Gache.Simulation.Tests.Workload;

/// <summary>Records the kinds and options of the commands in a cluster's logs.</summary>
/// <remarks>
/// The list of possible ones comes from the store's own types. Every value of an enum and of a boolean must be proposed, and two different
/// values of every other property. So it does not matter which value means "not set".
/// </remarks>
internal sealed class ProposedOptions
{
    private const string Flush = "DeleteRangeCommand without a prefix";

    private static readonly Type[] Described = [typeof(TxnCommand), typeof(TxnCompare), typeof(TxnOperation), typeof(CounterTerms), typeof(DeleteRangeCommand)];

    private readonly Dictionary<string, object?> firstValues = [];
    private readonly HashSet<string> seen = [];
    private readonly HashSet<CommandKind> kinds = []; // these two spare most entries the making of a name
    private readonly HashSet<WriteParts> combinations = [];

    /// <summary>Everything that a cluster could propose, as text.</summary>
    public static IEnumerable<string> All =>
        Enum.GetValues<CommandKind>().Select(Name).Concat(Enum.GetValues<WriteParts>().Select(Name))
            .Concat(Described.SelectMany(PropertiesOf).SelectMany(NamesOf))
            .Append(Flush);

    /// <summary>The items of <see cref="All"/> that were proposed.</summary>
    public IReadOnlySet<string> Seen => seen;

    /// <summary>Records an entry of a log.</summary>
    public void See(in Entry entry)
    {
        if (entry.Kind != EntryKind.Command || !Command.TryParse(entry.Payload.Span, out CommandView view)) return;
        if (kinds.Add(view.Kind)) seen.Add(Name(view.Kind));
        foreach (ReadOnlySpan<byte> write in JoinedWrites.Of(entry.Payload.Span)) See(entry with { Payload = write.ToArray() });
        if (WriteOptionsView.TryParse(view.Options, out WriteOptionsView options))
        {
            var parts = (WriteParts)BitConverter.ToUInt16(view.Options);
            if (combinations.Add(parts)) seen.UnionWith(Enum.GetValues<WriteParts>().Where(part => parts.HasFlag(part)).Select(Name));
            if (options.Counter is { } terms) See(terms);
        }
        else if (view.Kind == CommandKind.Txn && TxnView.TryParse(view.Value, out TxnView txn))
        {
            See(Read(txn));
        }
        else if (view.Kind == CommandKind.DeleteRange && DeleteRangeCommand.Parse(view.Value) is { } range)
        {
            See(range);
            if (range.Prefix.IsEmpty) seen.Add(Flush);
        }
    }

    /// <summary>Returns the parts of a write's options that appear in its encoded form.</summary>
    public static IEnumerable<string> PartsOf(WriteOptions options)
    {
        byte[] encoded = new byte[options.EncodedLength];
        options.WriteTo(encoded);
        return Enum.GetValues<WriteParts>().Where(part => ((WriteParts)BitConverter.ToUInt16(encoded)).HasFlag(part)).Select(Name);
    }

    private void See(object described)
    {
        foreach (PropertyInfo property in PropertiesOf(described.GetType()))
        {
            object? value = property.GetValue(described);
            if (value is IEnumerable some)
            {
                foreach (object one in some) See(one);
            }

            if (value is CounterTerms terms) See(terms);
            if (value is bool or Enum) seen.Add($"{Name(property)} {value}");
            else if (!firstValues.TryAdd(Name(property), value) && !Equals(firstValues[Name(property)], value)) seen.Add(Name(property));
        }
    }

    private static TxnCommand Read(in TxnView txn)
    {
        var compare = new List<TxnCompare>();
        foreach (TxnCompareAt one in txn.Compare)
            compare.Add(new TxnCompare(txn.KeyOf(one).ToArray(), one.Asks == TxnComparison.Revision ? one.Revision : null, one.Asks == TxnComparison.Exists));
        return new TxnCommand(compare, Read(txn, txn.Then), Read(txn, txn.Else), txn.Digest.ToArray());
    }

    private static List<TxnOperation> Read(in TxnView txn, TxnOperationAt[] branch)
    {
        var operations = new List<TxnOperation>();
        foreach (TxnOperationAt one in branch) operations.Add(new TxnOperation(one.Kind, txn.KeyOf(one).ToArray(), txn.ValueOf(one).ToArray(), one.Counter, one.Ttl, one.KeepsTtl));
        return operations;
    }

    private static IEnumerable<PropertyInfo> PropertiesOf(Type type) => type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(property => property.CanWrite);

    private static IEnumerable<string> NamesOf(PropertyInfo property) => property.PropertyType switch
    {
        { IsEnum: true } kinds => Enum.GetNames(kinds).Select(kind => $"{Name(property)} {kind}"),
        Type type when type == typeof(bool) => [$"{Name(property)} {true}", $"{Name(property)} {false}"],
        _ => [Name(property)],
    };

    private static string Name(PropertyInfo property) => $"{property.DeclaringType!.Name}.{property.Name}";

    private static string Name<T>(T value)
        where T : struct, Enum => $"{typeof(T).Name} {value}";
}
