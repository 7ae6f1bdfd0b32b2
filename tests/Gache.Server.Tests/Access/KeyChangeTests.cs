using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives.Keys;
using Gache.Server.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Access;

/// <summary>Which logins outlive a change of the cluster's key (P13).</summary>
public sealed class KeyChangeTests : IAsyncDisposable
{
    private static readonly AccessDocument Users = SecuredNode.With(("ann", AccessUser.Nobody));

    private readonly Lock gate = new();
    private readonly ClusterKey old = ClusterKey.Create();
    private readonly AccessKeeper keeper;
    private volatile ClusterKey key;
    private volatile bool isDown;
    private byte[] stored = [];
    private int revision;

    public KeyChangeTests()
    {
        key = old;
        keeper = new AccessKeeper(new AccessOptions(() => key), TimeProvider.System, NullLogger.Instance);
        Store(Users.Write(old));
        keeper.Start(AskAsync, null);
    }

    private bool IsAnnIn => keeper.Rules?.Find(SecuredNode.TokenOf("ann")) is not null;

    public ValueTask DisposeAsync() => keeper.DisposeAsync();

    [Fact]
    public async Task Tokens_stay_through_both_steps_of_a_rotation()
    {
        await UntilAsync(() => IsAnnIn);
        Grant ann = keeper.Rules!.Find(SecuredNode.TokenOf("ann"))!;
        key = old.WithNewPair();
        ClusterKey next = key.WithLastPairOnly();
        await UntilAsync(() => Stored(next) is not null);

        key = next;

        Assert.Null((await keeper.ChangeAsync(static document => (document.With("bob", AccessUser.Nobody), null))).Why);
        Assert.False(ann.HasEnded);
        Assert.Single(Stored(next)!.Users["ann"].Tokens);
    }

    [Fact]
    public async Task After_a_theft_tokens_end_even_while_the_shard_with_the_rights_is_down()
    {
        await UntilAsync(() => IsAnnIn);
        isDown = true;
        Store(Users.With("eve", AccessUser.Nobody).Write(old)); // this node never sees the thief's last change

        key = ClusterKey.Create();

        await UntilAsync(() => !IsAnnIn);
        isDown = false;
        await UntilAsync(() => Stored(key) is not null);
        Assert.Empty(Assert.Single(Stored(key)!.Users).Value.Tokens);
    }

    [Fact]
    public async Task A_change_at_the_moment_of_the_new_key_carries_no_token_over()
    {
        await UntilAsync(() => IsAnnIn);

        key = ClusterKey.Create();
        await keeper.ChangeAsync(static document => (document.With("bob", AccessUser.Nobody), null));

        Assert.Empty(Stored(key)!.Users["ann"].Tokens);
    }

    /// <summary>Such as a node that only routes: <c>key rotate</c> does not ask it.</summary>
    [Fact]
    public async Task A_node_that_missed_the_first_step_of_a_rotation_ends_no_token_of_the_cluster()
    {
        await UntilAsync(() => IsAnnIn);
        ClusterKey next = old.WithNewPair().WithLastPairOnly();
        isDown = true;
        Store(Users.Write(next));

        key = next;

        await UntilAsync(() => !IsAnnIn);
        isDown = false;
        await UntilAsync(() => IsAnnIn);
        Assert.Single(Stored(next)!.Users["ann"].Tokens);
    }

    private async Task<ForwardedAnswer?> AskAsync(ForwardedRequest request, CancellationToken cancel)
    {
        await Task.Yield();
        lock (gate)
        {
            if (isDown) return null;
            bool Names(string header) => request.Headers.Any(one => one.Key == header && one.Value == $"\"{revision}\"");
            bool isPut = request.Method == "PUT";
            int status = isPut ? Names("If-Match") ? 200 : 412 : Names("If-None-Match") ? 304 : 200;
            if (isPut && status == 200) Store(request.Body.ToArray());
            return new ForwardedAnswer(status, [new(Headers.Revision, $"{revision}")], stored);
        }
    }

    private void Store(byte[] document)
    {
        lock (gate) (stored, revision) = (document, revision + 1);
    }

    private AccessDocument? Stored(ClusterKey signer)
    {
        lock (gate) return AccessDocument.Read(stored, signer, out _);
    }
}
