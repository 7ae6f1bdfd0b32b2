namespace Gache.RedisLibraries;

/// <summary>Turns a URL into a connection string of StackExchange.Redis.</summary>
internal static class ConnectionString
{
    /// <summary>The timeouts are long, because a busy machine may pause a node.</summary>
    public static string Of(string url)
    {
        var parts = new Uri(url);
        string login = parts.UserInfo.Split(':') is [string user, string password] ? $",user={user},password={password}" : "";
        return $"{parts.Authority}{login},connectTimeout=30000,syncTimeout=30000,asyncTimeout=30000";
    }
}
