using Gache.Primitives;
using Gache.Replication.Node.Founding;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>Asks all nodes in a list of addresses what their folders hold, at the same time.</summary>
internal sealed class ListedNodes(IJoinClient client, string ownAddress)
{
    /// <summary>
    /// The most addresses that a name may have. A name with more counts as unknown, because no shard has so many members.
    /// </summary>
    public const int MaxAddressesOfAName = 32;

    /// <summary>Resolves the names and asks each node once. Changes nothing there.</summary>
    public Task<IReadOnlyList<ListedEntry>> AskAsync(IEnumerable<string> entries, CancellationToken cancel) =>
        AskAllAsync(entries, NameFallback.WhileNameExists, (_, address) => client.ReportAsync(address, cancel), cancel);

    /// <summary>Does the same with fresh answers of DNS. A bootstrap must not take another node for the one that has a name now.</summary>
    public Task<IReadOnlyList<ListedEntry>> AskFreshAsync(IEnumerable<string> entries, CancellationToken cancel) =>
        AskAllAsync(entries, NameFallback.None, (_, address) => client.ReportAsync(address, cancel), cancel);

    /// <summary>
    /// Resolves the names anew, and asks each node once for its consent. The founder's own address is only asked for a report, to see who
    /// answers there.
    /// </summary>
    public Task<IReadOnlyList<ListedEntry>> AskConsentAsync(
        IEnumerable<string> entries, FoundingConsent wanted, CancellationToken cancel) =>
        AskAllAsync(
            entries, NameFallback.None, (entry, address) => string.Equals(entry, wanted.ApiAddress, StringComparison.OrdinalIgnoreCase)
                ? client.ReportAsync(address, cancel) : client.AskConsentAsync(address, wanted, cancel), cancel);

    private async Task<IReadOnlyList<ListedEntry>> AskAllAsync(
        IEnumerable<string> entries, NameFallback fallback, Func<string, string, Task<FolderReport?>> ask, CancellationToken cancel) =>
        await Task.WhenAll(entries.Select(entry => AskEntryAsync(entry, fallback, ask, cancel))).ConfigureAwait(false);

    private async Task<ListedEntry> AskEntryAsync(
        string entry, NameFallback fallback, Func<string, string, Task<FolderReport?>> ask, CancellationToken cancel)
    {
        IReadOnlyList<string> addresses = await client.ResolveAsync(entry, fallback, cancel).ConfigureAwait(false);
        if (addresses.Count > MaxAddressesOfAName) addresses = [];
        ListedAnswer[] answers = await Task.WhenAll(addresses.Select(async address =>
            new ListedAnswer(address, await ask(entry, address).ConfigureAwait(false)))).ConfigureAwait(false);
        return new ListedEntry(entry, answers).WithoutUnusedAddresses(isOwn: BootstrapRule.Same(entry, ownAddress));
    }
}
