using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>Finds the rights that belong to a token or a password, for all protocols (P13). See DESIGN.md, "Passwords".</summary>
/// <param name="keeper">This node's copy of the users.</param>
/// <param name="required">The passwords of <c>--requirepass</c>; null if there are none.</param>
/// <param name="time">The clock that slows down guessing.</param>
#pragma warning disable CA1001 // A semaphore without a wait handle holds nothing that must be disposed.
internal sealed class Authenticator(AccessKeeper keeper, RequiredPasswords? required, TimeProvider time)
#pragma warning restore CA1001
{
    private readonly GuessLimit guesses = new(time);
    private readonly ConditionalWeakTable<Grant, byte[]> verifiedDigests = [];
    private readonly SemaphoreSlim hashing = new(1); // slow hashes take one processor at most
    private int slowHashes;

    /// <summary>This node's copy of the users.</summary>
    public AccessKeeper Keeper => keeper;

    /// <summary>The passwords of <c>--requirepass</c>; null if there are none, or after <see cref="UseStoredDefault"/>.</summary>
    public RequiredPasswords? Required => keeper.HasPassword ? required : null;

    /// <summary>Returns the rights that a connection has in place of a grant that ended in <see cref="UseStoredDefault"/>.</summary>
    public Grant? SuccessorOf(Grant ended) => ended == required?.OfConnections ? required.Successor : null;

    /// <summary>Lets the user <c>default</c> of this node's copy take the place of the password, until the next start.</summary>
    public void UseStoredDefault()
    {
        AccessRules rules = keeper.Rules!;
        bool isOn = rules.Document.Users.GetValueOrDefault(Passwords.DefaultUser) is { IsOff: false };
        keeper.HasPassword = false;
        required!.Yield(isOn ? rules.FindForConnection(Passwords.DefaultUser) : null);
    }

    /// <summary>The rights of a client without a login; null while a starting node does not know them.</summary>
    /// <remarks>At a node without the key the password decides, so that such a node never waits for the shard with the rights.</remarks>
    public Grant? Anyone
    {
        get
        {
            AccessRules? rules = keeper.Rules;
            if (keeper.HasOpenDefault) return rules?.FindWithoutPassword(Passwords.DefaultUser) ?? rules?.Anyone;
            if (keeper.HasKey || required is null) return rules?.Anyone;
            bool isStored = !required.Current.IsOptional && rules?.Document.Users.ContainsKey(AccessDocument.Anyone) is true;
            return isStored ? rules!.Anyone : required.Anyone;
        }
    }

    /// <summary>The answer to a wrong login.</summary>
    public Declined WrongLogin => keeper.HasKey ? EndedRights.OfLogin : Required is null ? Refused.WrongPair : Refused.WrongPassword;

    /// <summary>The number of slow hashes that logins have needed.</summary>
    public int SlowHashes => Volatile.Read(ref slowHashes);

    /// <summary>True in Redis's protected mode: only local clients get in while the user <c>default</c> needs no password.</summary>
    public bool IsProtected { get; init; }

    /// <summary>Returns true if protected mode keeps a client out at present.</summary>
    /// <remarks>Call it after finding the client's rights. Otherwise <c>default</c> could become open between the two.</remarks>
    /// <param name="address">The client's address; null for a Unix socket.</param>
    public bool KeepsOut(IPAddress? address)
    {
        if (!IsProtected || address is null) return false;
        bool isOpen = Required?.Current.IsOptional ?? (keeper.Rules?.FindWithoutPassword(Passwords.DefaultUser) is not null);
        return isOpen && !IPAddress.IsLoopback(address.Unmapped());
    }

    /// <summary>Returns the rights of a client that has sent no login: those of its certificate's user, or <see cref="Anyone"/>.</summary>
    /// <param name="certifiedName">The name in the client's checked certificate; null if there is none.</param>
    public Grant? FindWithoutLogin(string? certifiedName) =>
        certifiedName is null ? Anyone : keeper.Rules is { } rules ? rules.FindUser(certifiedName) ?? Anyone : null;

    /// <summary>Checks a login. A token never waits.</summary>
    /// <param name="name">The user's name; null if the client gave none.</param>
    /// <param name="secret">The token or the password.</param>
    /// <param name="address">The client's address; null if it is not known.</param>
    public async ValueTask<LoginResult> CheckAsync(string? name, string secret, IPAddress? address)
    {
        string user = name ?? Passwords.DefaultUser;
        AccessRules? rules = keeper.Rules;
        if (rules?.Find(secret) is { } owner)
        {
            // Programs name Redis's default user beside a token. Unless gache access has made that user, it is the token's owner.
            bool isNamed = name is not null
                && (name != Passwords.DefaultUser || rules.Document.Users.GetValueOrDefault(name) is { Rules: null });
            if (!isNamed || name == owner.Name) return LoginResult.Of(owner);
            if (owner.Application != 0) return name == Passwords.DefaultUser ? LoginResult.Of(owner) : LoginResult.Wrong;
        }

        if (rules?.IsSuspended(secret) is true) return LoginResult.Wrong with { Why = Refused.Suspended };

        // The open default user of a lone node must not outlast the day on which that node gets a password or a key.
        bool mayLackPassword = user != Passwords.DefaultUser || keeper.HasOpenDefault;
        if (mayLackPassword && rules?.FindWithoutPassword(user) is { } open) return WithUser(LoginResult.Of(open), rules);
        if (Passwords.FaultOf(secret) is not null) return LoginResult.Wrong; // PBKDF2 would ignore zero bytes at the end
        RequiredPasswords? ofNode = user == Passwords.DefaultUser ? Required : null;
        (string Hash, Grant Grant)[]? suspended = rules?.SuspendedPasswordsOf(user); // only the right password learns of that
        (string Hash, Grant Grant)[] stored = suspended ?? rules?.PasswordsOf(user) ?? [];
        if (ofNode is not null) stored = [.. stored.Where(static one => PasswordHash.Is(one.Hash))]; // the option replaces ACL rules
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

        return result.Grant is { HasEnded: true } ? LoginResult.Wrong with { Why = suspended is null ? null : Refused.Suspended }
            : result.Outcome == LoginOutcome.Wrong && rules is null && NeedsUsers(name, secret) ? new LoginResult(LoginOutcome.UsersUnknown)
            : stored.Any(one => one.Grant == result.Grant && one.Grant.Ends is null && !PasswordHash.Is(one.Hash))
                ? WithUser(result, rules!)
            : result;
    }

    /// <summary>Returns false if <c>--requirepass</c> alone decides about a login.</summary>
    public bool NeedsUsers(string? name, string secret) => keeper.HasKey || required is null || name is not (null or Passwords.DefaultUser)
        || secret.StartsWith(AccessToken.Prefix, StringComparison.Ordinal)
        || (secret.Length >= ApplicationLogins.MinPasswordLength && required.Find(DigestOf(secret)) is null);

    /// <summary>Counts a login or an HTTP request, if it has a password that is about to be replaced.</summary>
    public void CountUse(Grant grant, IPAddress? address)
    {
        Required?.CountUse(grant);
        grant.OldPassword?.Add(address, time.GetTimestamp());
    }

    /// <summary>Returns true if this node has a password, or a user has it as a slow hash. The document shows all other ones.</summary>
    public async Task<bool> IsHiddenPasswordAsync(string password)
    {
        if (required?.Find(DigestOf(password)) is not null) return true;
        foreach (AccessToken token in keeper.Rules?.Document.Users.Values.SelectMany(static user => user.Tokens.Values) ?? [])
            if (PasswordHash.Is(token.Hash) && await PasswordHash.MatchesAsync(password, token.Hash).ConfigureAwait(false)) return true;

        return false;
    }

    /// <summary>Names the user of a failed login for logs. An unknown name is not shown, because it may be a misplaced password.</summary>
    public string NameInLog(string? name) => name is null or Passwords.DefaultUser ? Passwords.DefaultUser
        : keeper.Rules?.Document is { } known && (known.Users.ContainsKey(name) || known.FindApplication(name) is not null) ? name
        : "(unknown)";

    /// <summary>Returns the form in which passwords are compared. Its length tells nothing about them.</summary>
    public static byte[] DigestOf(string password) => SHA256.HashData(Encoding.UTF8.GetBytes(password));

    private static LoginResult WithUser(LoginResult result, AccessRules rules) =>
        result with { OfConnection = rules.FindForConnection(result.Grant!.Name) };

    private static bool AreEqual(byte[] one, byte[] other) => CryptographicOperations.FixedTimeEquals(one, other);

    /// <summary>Computes the slow hash only for stored passwords that no client has sent to this node yet.</summary>
    private async ValueTask<Grant?> FindStoredAsync(
        (string Hash, Grant Grant)[] stored, string password, byte[] digest, CancellationToken late)
    {
        byte[] ofRedis = Encoding.UTF8.GetBytes(AccessToken.OfRedis(Convert.ToHexStringLower(digest)).Hash);
        if (Array.Find(stored, one => AreEqual(Encoding.UTF8.GetBytes(one.Hash), ofRedis)).Grant is { } quick) return quick;
        stored = [.. stored.Where(static one => PasswordHash.Is(one.Hash))];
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

    /// <summary>The rights of a Redis connection, if it outlives this password as it does in Redis; else null.</summary>
    public Grant? OfConnection { get; init; }

    /// <summary>Why a right secret is refused; null for a wrong one.</summary>
    public Declined? Why { get; init; }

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
