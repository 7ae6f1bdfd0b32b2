using System.Net;
using System.Runtime.CompilerServices;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Primitives.Keys;
using Gache.Replication.Node;
using Gache.Store;

namespace Gache.Redis.Acl;

/// <summary>The login of a Redis client, and the checks of its rights (P13).</summary>
/// <param name="logins">Checks tokens and passwords; null if everybody may do everything.</param>
/// <param name="hasClusterKey">True if the client has shown the cluster's key.</param>
/// <param name="trust">What the port knows about the connection; null without TLS.</param>
/// <param name="address">The client's address, by which guessing is slowed down.</param>
internal sealed class RedisLogin(
    Authenticator? logins, bool hasClusterKey = false, ConnectionTrust? trust = null, IPAddress? address = null)
{
    /// <summary>The most arguments of a command that waits for keys, or has neither keys nor channels. Nothing meters its work.</summary>
    public const int MaxUnmeteredArguments = 20_384;

    private static readonly RespError TooManyArguments = new(
        ErrorKind.CommandTooLarge,
        $"ERR a blocking command, or a command without keys, can have at most {MaxUnmeteredArguments} arguments");

    private const string OnlyTls = "NOPERM this node answers only over TLS";

    /// <summary>The error of a node that has no copy of the users yet.</summary>
    public const string RightsUnknown =
        "LOADING this node has just started, and is waiting for the shard that stores the permissions. Try again";

    private static readonly string Denied = $"DENIED {Refused.Protected.Detail}";

    private Grant? login;
    private Grant? accepted; // the result of the last login; for a password of the node it differs from `login`
    private BorrowedLogin? borrowed;
    private int failures;

    // The user that the certificate names. The connection keeps this grant when it ends, and never becomes another user by that (P13).
    private Grant? certified = trust?.CertifiedName is { } name ? logins?.Keeper.Rules?.FindUser(name) : null;

    /// <summary>True if a client without a login is a <see cref="Grant.Guest"/>, whatever rights other such clients have.</summary>
    public bool AdmitsGuests { get; init; }

    /// <summary>True if so many logins have failed that the session must end.</summary>
    public bool HasFailedTooOften => failures >= ConnectionTrust.MaxFailedLogins;

    /// <summary>True if the user of an ACL password or a certificate is removed or off, or an application has lost the password.</summary>
    public bool HasLostUser =>
        Identify(out Grant grant) is not null && grant is { HasEnded: true, Token: AccessRules.UserToken or AccessRules.Certificate }
            or { HasEnded: true, Application: not 0 };

    /// <summary>The user's name, as CLIENT LIST shows it.</summary>
    public string User
    {
        get
        {
            Identify(out Grant grant); // a login that has ended still has its name
            return grant.Name.Length > 0 ? grant.Name : Passwords.DefaultUser;
        }
    }

    /// <summary>The id of the application that the client has logged in as, also after that login has ended; 0 for a user.</summary>
    public int Application => login?.Application ?? 0;

    /// <summary>The owner of the keys and channels that the client reaches, also after its login has ended.</summary>
    public Scope Scope => Scope.Of(Application);

    /// <summary>The user or the application, as a text that no other one has.</summary>
    public string Owner => Application == 0 ? User : $"{Node.Access.Application.EntryOf(Application)} {User}";

    /// <summary>Which password of the node's file, or of its application, the client has logged in with.</summary>
    public PasswordLine Password =>
        accepted?.OldPassword is not null ? PasswordLine.OldOfApplication : logins?.Required?.LineOf(accepted) ?? PasswordLine.None;

    /// <summary>Returns a task that completes when a starting node can tell what this client may do; null if it can already.</summary>
    /// <param name="sent">The login in the client's command, or null.</param>
    public Task? PendingRights((string? Name, string Secret)? sent)
    {
        if (logins?.Keeper is not { Rules: null, IsDormant: false } keeper) return null;
        bool needsUsers = !keeper.HasKey && sent is var (name, secret) && logins.NeedsUsers(name, secret);
        return needsUsers || RespError.CodeOf(Identify(out _) ?? "") is "LOADING" ? keeper.FirstRules : null;
    }

    /// <summary>Returns the error if the client lacks a role that a subcommand needs; else null.</summary>
    public string? ErrorOfRole(Rights role) =>
        Identify(out Grant grant) ?? (grant.ForCommand(role) is null ? RedisErrors.Of(Refused.OfRole(grant, role)).Text : null);

    /// <summary>Does the same for a subcommand that shows an application only its own part. An application needs no role.</summary>
    public string? ErrorOfRoleUnlessApplication(Rights role) => Application == 0 ? ErrorOfRole(role) : Identify(out _);

    /// <summary>Does the same for a subcommand that changes only the caller's scope. An application's login must be no reader.</summary>
    public string? ErrorOfRoleOrOwner(Rights role) => !Scope.IsApplication
        ? ErrorOfRole(role)
        : Identify(out Grant grant) ?? (grant.User.Rules is not null || grant.For(Rights.Write, []) is not null
            ? null // ACL rules have allowed the command before it began
            : RedisErrors.Of(Refused.OfKeys(grant, Rights.Write)).Text);

    /// <summary>Finds the present rights of the client.</summary>
    /// <returns>The error if they are not known.</returns>
    public string? Identify(out Grant grant)
    {
        if (trust?.Refusal is { } refusal)
        {
            grant = Grant.Nobody;
            return trust.IsEncrypted ? $"NOPERM {refusal.Detail}" : $"{OnlyTls}: connect with TLS (redis-cli --tls --cacert FILE)";
        }

        grant = Grant.Open;
        if (logins is null) return null;
        if (logins.Keeper.IsDormant)
        {
            grant = logins.Keeper.DormantGrant;
            return null;
        }

        if (login is { } own)
        {
            borrowed?.Check();
            grant = own.HasEnded ? logins.SuccessorOf(own) ?? own : own;
            return ErrorOf(grant);
        }

        if (hasClusterKey) grant = Grant.Administrator;
        else if (AdmitsGuests) grant = Grant.Guest;
        else if (certified is { } named) grant = named;
        else if (logins.FindWithoutLogin(trust?.CertifiedName) is { } anyone) grant = anyone;
        else return RightsUnknown;
        if (grant.Token == AccessRules.Certificate) certified = grant;
        if (!logins.KeepsOut(address)) return grant == certified ? ErrorOf(grant) : null;
        grant = Grant.Nobody;
        return Denied;

        static string? ErrorOf(Grant grant) => grant.HasEnded ? $"NOAUTH {EndedRights.OfLogin.Detail}" : null;
    }

    /// <summary>Logs in with a token or a password.</summary>
    /// <param name="name">The user's name; null if the client gave none.</param>
    /// <param name="secret">The token or the password.</param>
    /// <returns>The error, or null.</returns>
    public async ValueTask<RespError?> LogInAsync(string? name, string secret)
    {
        if (trust?.Refusal is not null)
            return trust.IsEncrypted ? Identify(out _) : $"{OnlyTls}. Your token or password was sent unencrypted, so replace it";
        if (logins?.KeepsOut(address) is true) return Denied;
        bool isNeedless = name is null && logins?.Anyone?.Name == Passwords.DefaultUser && logins.Keeper.Rules!.Find(secret) is null;
        if (logins is null || logins.Keeper.IsDormant || isNeedless)
        {
            return name is null
                ? "ERR AUTH <password> called without any password configured for the default user. "
                    + "Are you sure your configuration is correct?"
                : name == Passwords.DefaultUser ? null : "WRONGPASS invalid username-password pair or user is disabled.";
        }

        LoginResult result = await logins.CheckAsync(name, secret, address).ConfigureAwait(false);
        if (logins.KeepsOut(address)) return Denied; // the user default may have become open meanwhile
        if (result.Grant is { } grant)
        {
            LogInAs(result.OfConnection ?? grant);
            if (logins.Required is { } required && required.LineOf(accepted) != PasswordLine.None) login = required.OfConnections;
            logins.CountUse(grant, address);
        }

        if (result.Outcome == LoginOutcome.Wrong) failures++;
        return result.Outcome switch
        {
            LoginOutcome.Accepted => null,
            LoginOutcome.UsersUnknown => RightsUnknown,
            LoginOutcome.Busy => RedisErrors.Of(Refused.Busy),
            _ => $"WRONGPASS {(result.Why ?? logins.WrongLogin).Detail}",
        };
    }

    /// <summary>Takes a login that was checked already. It ends with its token or password.</summary>
    public void LogInAs(Grant grant)
    {
        EndLoan();
        login = accepted = grant;
    }

    /// <summary>Lets an administrator go on as an application, until the next login. Returns the error, or null.</summary>
    public string? Borrow(string application)
    {
        if (Identify(out Grant grant) is { } error) return error;
        grant = grant.Borrower ?? grant; // the administrator may go on to another application
        Permit own = grant.Present; // it ends if the rights shrink after the check
        if (grant.IsAnonymous) return "NOPERM only a client that has logged in may act as an application";
        if (!grant.MayActAsApplication) return "NOPERM only an administrator whom no rule restricts may act as an application";
        if (logins?.Keeper.Rules?.FindApplication(application) is not { } wanted || grant.IsOpen)
            return "ERR no application has this name (gache app list)";
        var loan = new BorrowedLogin(grant, own, wanted);
        LogInAs(loan.Grant);
        borrowed = loan;
        return null;
    }

    /// <summary>Returns true for the command of <see cref="Borrow"/>. It ends the permit of an earlier loan.</summary>
    public static bool BeginsLoan(RedisCommand command, in RespArgs args) => command.Name == "CLIENT" && args.Is(1, "APPLICATION"u8);

    /// <summary>Ends a login of <see cref="Borrow"/>. Call this when the connection ends.</summary>
    public void EndLoan()
    {
        borrowed?.Dispose();
        borrowed = null;
    }

    /// <summary>Forgets the login.</summary>
    public void LogOut()
    {
        EndLoan();
        login = accepted = null;
    }

    /// <summary>Returns the permit for a command, or the error.</summary>
    public static Permit? Authorize(Grant grant, in Invocation invocation, out RespError? error)
    {
        Permit present = grant.Present; // it ends if the user gets other rules during the checks
        bool isSmall = invocation.Args is { Count: <= MaxUnmeteredArguments, Length: <= StoreLimits.MaxLongNameBytes };
        error = grant.IsOpen && isSmall ? null : Check(grant, invocation);
        return error is null && !invocation.Row.IsForAll ? present : null;
    }

    private static RespError? Check(Grant grant, in Invocation invocation)
    {
        var command = (RedisCommand)invocation.Row;
        RespArgs args = invocation.Args;
        bool isOfApplication = grant.Scope.IsApplication && !command.IsForAll;
        RespError? why = args.Count > MaxUnmeteredArguments ? CheckManyArguments(command, args) : null;
        if (isOfApplication) why ??= CheckForApplication(grant, command, args);
        return why ?? (grant.User.Rules is { } rules && !command.IsForAll
            ? CheckRules(grant, rules, invocation)
            : CheckRights(grant, command, args, isOfApplication));
    }

    private static RespError? CheckManyArguments(RedisCommand command, in RespArgs args) =>
        (command.Run is null ? !command.IsSubscription : command.Blocking?.TimeoutOf(args) is not null) ? TooManyArguments : null;

    private static RespError? CheckForApplication(Grant grant, RedisCommand command, in RespArgs args) =>
        (grant.Borrower is not null && BeginsLoan(command, args)) || AclCommands.IsOnOwnUsers(grant, command, args)
            ? null
            : command.Applications.ErrorOf(command, args, grant.Name);

    [MethodImpl(MethodImplOptions.NoInlining)] // each command would clear its variables
    private static RespError? CheckRules(Grant grant, AclRules rules, in Invocation invocation)
    {
        (RedisCommand command, RespArgs args) = ((RedisCommand)invocation.Row, invocation.Args);
        return grant.HasEnded ? RedisErrors.Of(EndedRights.OfLogin)
            : IsRuled(command, rules) && rules.Check(command, args) is { } denial ? ErrorOf(denial, command, args, grant)
            : args.Length > StoreLimits.MaxLongNameBytes ? CheckLongKeys(invocation)
            : null;
    }

    private static RespError? CheckRights(Grant grant, RedisCommand command, in RespArgs args, bool isOfApplication)
    {
        Rights needs = command.NeedsWith(args);
        if (isOfApplication) needs &= Rights.Read | Rights.Write; // its commands show only its own part, so they need no role
        KeyIndexes keys = command.Keys.In(args);
        foreach (int i in keys)
        {
            if (CheckLongKey(command, args.LengthOf(i)) is { } tooLong) return tooLong;
            if (command.AccessByPlace is not null) needs = (Rights)command.AccessToKey(args, i);
            if (grant.For(needs, args.Span(i)) is null) return ErrorOfKey(grant, needs);
        }

        return keys.First > 0 || command.IsForAll ? null : CheckRole(grant, needs);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static RespError ErrorOfKey(Grant grant, Rights needs) =>
        grant.IsAnonymous ? RedisErrors.NoLogin : RedisErrors.Of(Refused.OfKeys(grant, needs));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static RespError? CheckRole(Grant grant, Rights needs)
    {
        bool isKnown = IsKnown(grant);
        if (isKnown && grant.For(needs & ~(Rights.Read | Rights.Write)) is not null) return null;
        return !isKnown || grant.IsAnonymous ? RedisErrors.NoLogin : RedisErrors.Of(Refused.OfRole(grant, needs));
    }

    /// <summary>Returns true if the client has logged in, or has rights without a login.</summary>
    public static bool IsKnown(Grant grant) => grant.IsOpen || !grant.IsAnonymous || grant.HasKeys || grant.User.Roles != Rights.None;

    private static bool IsRuled(RedisCommand command, AclRules rules) =>
        !command.IgnoresRules || (command.Name == "SENTINEL" && rules.Commands.NamesSentinel);

    /// <summary>A subcommand that no rule can name is unknown, and not forbidden. Libraries try such ones when they connect.</summary>
    private static RespError ErrorOf(AclDenial denial, RedisCommand command, in RespArgs args, Grant grant) =>
        args.Count > 1 && command.Acl is { Subcommands: [_, ..] } parent && parent.With(args) == parent
            ? command.UnknownSubcommand(args)
            : denial.ToError(grant.Name);

    private static RespError? CheckLongKeys(in Invocation command)
    {
        foreach (int i in command.Row.Keys.In(command.Args))
            if (CheckLongKey(command.Row, command.Args.LengthOf(i)) is { } error) return error;

        return null;
    }

    /// <summary>Some programs pass data among a script's KEYS. So the length counts only when the script uses one as a key.</summary>
    private static RespError? CheckLongKey(CommandRow command, int length) =>
        command.Script == ScriptArgument.None ? CommandErrors.OfKey(length) : null;
}
