using Gache.Simulation.Workload;

namespace Gache.Simulation.Checker;

/// <summary>The part of a history that concerns one key. Each value is traced back to its write.</summary>
public sealed class KeyHistory
{
    private KeyHistory(string key) => Key = key;

    /// <summary>The key.</summary>
    public string Key { get; }

    /// <summary>The writes that surely took effect.</summary>
    public List<Effect> Writes { get; } = [];

    /// <summary>The linearizable reads that were answered.</summary>
    public List<ClientOperation> Reads { get; } = [];

    /// <summary>The writes that were declined. Each tells the revision at its place, as a read does.</summary>
    public List<ClientOperation> Declined { get; } = [];

    /// <summary>
    /// The positions of the deletes with an unknown outcome, and of the sets whose keys may have come and expired; in order.
    /// </summary>
    public List<long> OpenDeletes { get; } = [];

    /// <summary>The positions of the sets and puts whose outcome is unknown and whose value nobody saw; in order.</summary>
    public List<long> OpenSets { get; } = [];

    /// <summary>Traces the values in one key's operations.</summary>
    /// <returns>A violation if a read returned a value that cannot have been there.</returns>
    public static Violation? From(IGrouping<string, ClientOperation> operations, out KeyHistory key)
    {
        key = new KeyHistory(operations.Key);
        var effects = operations.Where(o => o.IsWrite).Select(o => new Effect(o)).ToList();
        var byValue = effects.Where(e => e.Operation.WritesValue).ToDictionary(e => e.Operation.Value);
        foreach (ClientOperation read in operations.Where(o => !o.IsWrite && o.Outcome == Outcome.Done))
        {
            if (read.IsFound)
            {
                if (!byValue.TryGetValue(read.Value, out Effect? source))
                    return new("a value was read that nobody wrote to that key", $"{read}");
                if (source.SeenBy(read) is Violation seen) return seen;
            }

            if (read.Kind == OperationKind.Read) key.Reads.Add(read);
        }

        foreach (Effect effect in effects.OrderBy(e => e.Operation.Invoked))
        {
            if (effect.IsCertain) key.Writes.Add(effect);
            else if (effect.Operation.Outcome == Outcome.Declined) key.Declined.Add(effect.Operation);
            else if (effect.Operation.Outcome == Outcome.NotApplied) continue; // it had no effect, so the order must be found without it
            else if (effect.Operation.Kind == OperationKind.Delete) key.OpenDeletes.Add(effect.Operation.Invoked);
            else
            {
                key.OpenSets.Add(effect.Operation.Invoked);

                // The key may have been set and have expired.
                if (effect.Operation.Ttl > TimeSpan.Zero) key.OpenDeletes.Add(effect.Operation.Invoked);
            }
        }

        return null;
    }
}
