using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>Finds the rights that belong to a token or a password, for all protocols (P13). See DESIGN.md, "Passwords".</summary>
/// <param name="keeper">This node's copy of the users; null without the cluster's key.</param>
/// <param name="required">The passwords of <c>--requirepass</c>; null if there are none.</param>
/// <param name="time">The clock that slows down guessing.</param>
#pragma warning disable CA1001 // A semaphore without a wait handle holds nothing that must be disposed.
internal sealed class Authenticator(AccessKeeper? keeper, RequiredPasswords? required, TimeProvider time)
#pragma warning restore CA1001
{
    private readonly GuessLimit guesses = new(time);
    private readonly ConditionalWeakTable<Grant, byte[]> verifiedDigests = [];
    private readonly SemaphoreSlim hashing = new(1); // slow hashes take one processor at most
    private int slowHashes;

    /// <summary>This node's copy of the users; null without the cluster's key.</summary>
    public AccessKeeper? Keeper => keeper;

    /// <summary>The passwords of <c>--requirepass</c>; null if there are none.</summary>
    public RequiredPasswords? Required => required;

    /// <summary>The rights of a client without a login; null while a starting node does not know them.</summary>
    public Grant? Anyone => keeper is not null ? keeper.Rules?.Anyone : required?.Anyone ?? Grant.Nobody;

    /// <summary>The number of slow hashes that logins have needed.</summary>
    public int SlowHashes => Volatile.Read(ref slowHashes);

    /// <summary>Returns the rights of a client that has sent no login: those of its certificate's user, or <see cref="Anyone"/>.</summary>
    /// <param name="certifiedName">The name in the client's checked certificate; null if there is none.</param>
    public Grant? FindWithoutLogin(string? certifiedName)
    {
        Grant? anyone = Anyone;
        return anyone is null || certifiedName is null ? anyone : keeper?.Rules?.FindUser(certifiedName) ?? anyone;
    }

    /// <summary>Checks a login. A token never waits.</summary>
    /// <param name="name">The user's name; null if the client gave none.</param>
    /// <param name="secret">The token or the password.</param>
    /// <param name="address">The client's address; null if it is not known.</param>
    public async ValueTask<LoginResult> CheckAsync(string? name, string secret, IPAddress? address)
    {
        string user = name ?? Passwords.DefaultUser;
        if (Passwords.FaultOf(secret) is not null) return LoginResult.Wrong; // PBKDF2 would ignore zero bytes at the end
        AccessRules? rules = keeper?.Rules;
        if (rules?.Find(secret) is { } owner)
        {
            // Programs name Redis's default user beside a token. Unless there is such a user, it stands for the token's owner.
            bool isNamed = name is not null && (name != Passwords.DefaultUser || rules.Document.Users.ContainsKey(name));
            if (!isNamed || name == owner.Name) return LoginResult.Of(owner);
        }

        RequiredPasswords? ofNode = user == Passwords.DefaultUser ? required : null;
        (string Hash, Grant Grant)[] stored = rules?.PasswordsOf(user) ?? [];
        LoginResult result = LoginResult.Wrong;
        if (ofNode is not null || stored.Length > 0)
        {
            byte[] digest = DigestOf(secret);
            string attempt = string.Create(
                CultureInfo.InvariantCulture, $"{rules?.Document.Number} {ofNode?.Version} {user} {Convert.ToHexString(digest)}");
            result = await guesses.CheckAsync(address, attempt, late => ofNode?.Find(digest) is { } found
                ? new ValueTask<Grant?>(found)
                : FindStoredAsync(stored, secret, digest, late)).ConfigureAwait(false);
        }

        return result.Grant is { HasEnded: true } ? LoginResult.Wrong
            : result.Outcome == LoginOutcome.Wrong && keeper is not null && rules is null ? new LoginResult(LoginOutcome.UsersUnknown)
            : result;
    }

    /// <summary>Returns the form in which passwords are compared. Its length tells nothing about them.</summary>
    public static byte[] DigestOf(string password) => SHA256.HashData(Encoding.UTF8.GetBytes(password));

    private static bool AreEqual(byte[] one, byte[] other) => CryptographicOperations.FixedTimeEquals(one, other);

    /// <summary>Computes the slow hash only for stored passwords that no client has sent to this node yet.</summary>
    private async ValueTask<Grant?> FindStoredAsync(
        (string Hash, Grant Grant)[] stored, string password, byte[] digest, CancellationToken late)
    {
        bool areAllVerified = stored.All(one => IsVerified(one.Grant));
        Grant? found = FindVerified();
        if (found is not null || areAllVerified) return found;
        await hashing.WaitAsync(late).ConfigureAwait(false);
        try
        {
            if (FindVerified() is { } meanwhile) return meanwhile;
            foreach ((string hash, Grant grant) in stored.Where(one => !IsVerified(one.Grant)))
            {
                Interlocked.Increment(ref slowHashes);
                if (!await PasswordHash.MatchesAsync(password, hash).ConfigureAwait(false)) continue;
                verifiedDigests.Add(grant, digest);
                return grant;
            }

            return null;
        }
        finally
        {
            hashing.Release();
        }

        bool IsVerified(Grant one) => verifiedDigests.TryGetValue(one, out _);

        Grant? FindVerified() => stored.Select(one => one.Grant)
            .FirstOrDefault(one => verifiedDigests.TryGetValue(one, out byte[]? known) && AreEqual(known, digest));
    }
}

/// <summary>The result of a login.</summary>
/// <param name="Outcome">How it has ended.</param>
/// <param name="Grant">The client's rights if it was accepted; else null.</param>
internal sealed record LoginResult(LoginOutcome Outcome, Grant? Grant = null)
{
    /// <summary>The result for a wrong name, token or password.</summary>
    public static readonly LoginResult Wrong = new(LoginOutcome.Wrong);

    /// <summary>Returns the result of an accepted login.</summary>
    public static LoginResult Of(Grant grant) => new(LoginOutcome.Accepted, grant);
}

/// <summary>The ways in which a login ends.</summary>
internal enum LoginOutcome
{
    /// <summary>The name, the token or the password is wrong.</summary>
    Wrong,

    /// <summary>The login is valid.</summary>
    Accepted,

    /// <summary>The node is starting, and does not know the users yet.</summary>
    UsersUnknown,

    /// <summary>The password was not checked, because too many others were waiting.</summary>
    Busy,
}
