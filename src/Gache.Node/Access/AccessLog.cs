using System.Net;
using Gache.Commands.Acl;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Access;

/// <summary>
/// Counts refusals, and writes a log line for each change of rights, for each request of an operator, and for refusals. It never shows a
/// token.
/// </summary>
internal sealed partial class AccessLog(ILogger log, LoggedKeys keys, TimeProvider time)
{
    /// <summary>The most lines about refusals in one second. The others are only counted (P10).</summary>
    public const int MaxLinesASecond = 5;

    private readonly Lock gate = new();
    private long logins;
    private long forbidden;
    private long anonymous;
    private long second;
    private int lines;

    /// <summary>The number of requests that were refused because of a missing or wrong login.</summary>
    public long Logins => Interlocked.Read(ref logins);

    /// <summary>The number of requests that were refused because of a missing right.</summary>
    public long Forbidden => Interlocked.Read(ref forbidden);

    /// <summary>The number of requests without a login.</summary>
    public long Anonymous => Interlocked.Read(ref anonymous);

    /// <summary>The last refusals of Redis commands.</summary>
    public RefusalHistory History { get; } = new(time);

    /// <summary>Counts a request without a login.</summary>
    public void CountAnonymous() => Interlocked.Increment(ref anonymous);

    /// <summary>Records a refused command of the Redis protocol.</summary>
    /// <param name="grant">The rights of the client.</param>
    /// <param name="tried">The user whose login has failed; null if this was no login.</param>
    /// <param name="address">The client's address.</param>
    /// <param name="command">The name of the command.</param>
    /// <param name="key">Its first key; empty if it has none.</param>
    /// <param name="status">The status that HTTP would have: 401 or 403.</param>
    public void Refused(Grant grant, string? tried, string address, string command, ReadOnlySpan<byte> key, int status)
    {
        if (!CountRefusal(status)) return;
        Write(grant, address, command, key.IsEmpty ? "-" : KeyNames.Of(key, keys), status, isRefused: true, tried);
    }

    /// <summary>Writes a line for each user that a change has made, changed or removed.</summary>
    public void Changed(Grant grant, string address, AccessDocument from, AccessDocument to)
    {
        string by = NameOf(grant);
        (string had, string has) = ((from.PasswordRules ?? AclRules.All).Text, (to.PasswordRules ?? AclRules.All).Text);
        if (had != has) LogChanged(log, by, address, Passwords.DefaultUser, had, has);
        foreach (string name in from.Users.Keys.Union(to.Users.Keys))
        {
            (AccessUser? last, AccessUser? next) = (from.Users.GetValueOrDefault(name), to.Users.GetValueOrDefault(name));
            if (ReferenceEquals(last, next)) continue;
            (string before, string after) = (AccessText.Describe(last, from), AccessText.Describe(next, to));
            if (before != after) LogChanged(log, by, address, name, before, after);
        }
    }

    /// <summary>Writes a line for an application that a change has made, changed or begun to remove.</summary>
    public void Changed(Grant grant, string address, Application? from, Application to)
    {
        (string by, string before, string after) = (NameOf(grant), Describe(from), Describe(to));
        bool hasNewPassword = from is not null && to.PasswordHashes.Except(from.PasswordHashes).Any();
        if (hasNewPassword && from!.PasswordHashes.Count == to.PasswordHashes.Count) after += ", a new password";
        if (before != after) LogApplication(log, by, address, to.Name, before, after);

        static string Describe(Application? one) =>
            one is null ? "none"
            : one.IsRemoved ? "removed"
            : $"memory {one.Options.MaxBytes}, evict {one.Options.Evict?.ToString() ?? "none"}, connections {one.MaxConnections}, "
                + $"notifications '{Store.KeyEventLetters.Of(one.Options.Events)}', passwords {one.PasswordHashes.Count}"
                + (one.Forbidden.Count > 0 ? $", forbid {string.Join(',', one.Forbidden)}" : "") + (one.IsSuspended ? ", suspended" : "");
    }

    /// <summary>Counts a refusal with the status 401 or 403.</summary>
    /// <returns>True if a line about it may be written.</returns>
    public bool CountRefusal(int status)
    {
        Interlocked.Increment(ref status == (int)HttpStatusCode.Unauthorized ? ref logins : ref forbidden);
        return MayWrite();
    }

    /// <summary>Writes the line about a refusal, or about a request that is always logged.</summary>
    public void Write(Grant? grant, string address, string method, string target, int status, bool isRefused, string? tried = null)
    {
        (string user, string token) = tried is null ? (NameOf(grant), grant?.Token ?? "") : (tried, "");
        if (isRefused) LogRefused(log, user, token, address, method, target, status);
        else LogDone(log, user, token, address, method, target, status);
    }

    /// <summary>Returns the name of a client, for log lines.</summary>
    public static string NameOf(Grant? grant) =>
        grant is null ? "unknown" : grant.IsOpen ? $"({AccessDocument.Anyone})" : grant.Token.Length > 0 ? grant.Name : $"({grant.Name})";

    private bool MayWrite()
    {
        lock (gate)
        {
            long now = time.GetUtcNow().ToUnixTimeSeconds();
            if (now != second) (second, lines) = (now, 0);
            return ++lines <= MaxLinesASecond;
        }
    }

    [LoggerMessage(EventId = 413, Level = LogLevel.Information,
        Message = "access: {User} (token '{Token}', from {Address}): {Method} {Target} {Status}")]
    private static partial void LogDone(ILogger log, string user, string token, string address, string method, string target, int status);

    [LoggerMessage(EventId = 470, Level = LogLevel.Information,
        Message = "access: {User} (from {Address}) changed the application {Name} from [{Before}] to [{After}]")]
    private static partial void LogApplication(ILogger log, string user, string address, string name, string before, string after);

    [LoggerMessage(EventId = 425, Level = LogLevel.Information,
        Message = "access: {User} (from {Address}) changed the user {Name} from [{Before}] to [{After}]")]
    private static partial void LogChanged(ILogger log, string user, string address, string name, string before, string after);

    [LoggerMessage(EventId = 414, Level = LogLevel.Warning,
        Message = "access refused: {User} (token '{Token}', from {Address}): {Method} {Target} {Status}")]
    private static partial void LogRefused(
        ILogger log, string user, string token, string address, string method, string target, int status);
}
