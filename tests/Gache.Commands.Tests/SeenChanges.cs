using System.Text;
using Gache.Store;
using Gache.Store.Changes;

namespace Gache.Commands.Tests;

/// <summary>Lists the kinds of a store's changes, and the names of its keyspace notifications.</summary>
internal sealed class SeenChanges : IChangeObserver
{
    public List<string> Names { get; } = [];

    public void KeyChanged(in KeyChange change) => Names.Add(
        change.Kind == KeyChangeKind.Message && EventTopic.TryRead(change.Key[ReservedKeys.Messages.Length..], out _, out var name)
            ? Encoding.ASCII.GetString(name)
            : $"{change.Kind}");
}
